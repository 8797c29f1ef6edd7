/* margins: judged by the documents in force and by who is connected. */
#include "node/operator/margins.h"
#include "common/admission/rules.h"
#include "common/documents/shelf_archive.h"
#include "node/documents/envelope_layout.h"
#include "node/documents/envelope_summary.h"
#include <stdlib.h>
#include <string.h>

#define VERDICTS 4096u

struct stored { /* for cards: each outline is judged once for all that were sealed alike */
    struct envelope_layout layout;
    struct verdict {
        bool is_set;
        uint8_t layout[HASH_LEN];
        int rank;
    } verdicts[VERDICTS];
};

struct margins_context {
    struct tolerance *least;
    struct margins *all;
    size_t best; /* of all, once it is full */
    uint64_t now_ms;
    struct document *roster;
    const struct shelf *shelf;       /* while its envelopes are judged */
    const struct envelope *envelope; /* that is being judged */
    struct stored *stored;           /* NULL: the shelf holds all */
    bool is_lost[];                  /* as the roster has them */
};

/* As far as this node knows: of who takes no part in gossip, nothing bad. */
static bool is_lost(const struct document *status, const struct mesh *mesh, const struct msg_margins_get *question,
                    const char *node)
{
    for (size_t i = 0; question != NULL && i < question->lost.count; i++)
        if (bytes_is(question->lost.at[i].text, node))
            return true;
    return rules_in_service(status, "", node, NULL) != 0 || (mesh != NULL && mesh_is_peer_down(mesh, node));
}

int margins_context_new(const struct node *n, const struct mesh *mesh, const struct msg_margins_get *question,
                        struct margins *all, struct tolerance *least, struct margins_context **ret)
{
    struct document *roster = shelf_find(n->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    const struct document *status = shelf_find(n->shelf, DOCUMENT_STATUS, BYTES_NONE);
    if (roster == NULL || status == NULL)
        return ERR_DOCUMENTS;
    struct margins_context *o = calloc(1, sizeof(*o) + roster->roster.count * sizeof(bool));
    bool is_partial = shelf_is_partial(n->shelf, DOCUMENT_ENVELOPE);
    if (o == NULL || (is_partial && (o->stored = calloc(1, sizeof(*o->stored))) == NULL)) {
        free(o);
        return ERR_NOMEM;
    }
    o->least = least;
    o->all = all;
    o->now_ms = n->clock.now_ms(n->clock.arg);
    o->roster = document_ref(roster);
    for (size_t i = 0; i < roster->roster.count; i++)
        o->is_lost[i] = is_lost(status, mesh, question, roster->roster.nodes[i].name);
    if (all != NULL)
        all->message.margins.margins.at = all->at;
    *ret = o;
    return 0;
}

void margins_context_free(struct margins_context *j)
{
    if (j == NULL)
        return;
    document_unref(j->roster);
    free(j->stored);
    free(j);
}

static bool is_sealed_to(const struct envelope *e, const struct roster_node *n)
{
    for (const struct envelope_stage *s = e->stages; s < e->stages + e->stage_count; s++)
        for (const struct envelope_member *m = s->members; m < s->members + s->count; m++)
            if (m->profile == n->profile && memcmp(m->seal, n->seal, EC_POINT_LEN) == 0)
                return true;
    return false;
}

static bool is_there(const void *arg, const char *node)
{
    const struct margins_context *o = arg;
    const struct roster_node *n = roster_find(o->roster, bytes_str(node));
    return n != NULL && !o->is_lost[n - o->roster->roster.nodes] && is_sealed_to(o->envelope, n);
}

/* ---- the worst */

/* Lower is worse. */
static int rank(int bears, bool lacks_member)
{
    return 2 * bears - lacks_member;
}

static int rank_of(const struct msg_margin *m)
{
    return rank((int)m->bears - (int)m->lacks, m->lost.count > 0);
}

static bool is_wanted(const struct margins_context *o, int its_rank)
{
    if (o->all == NULL)
        return o->least->why[0] == '\0' || its_rank < rank(o->least->bears, true);
    return o->all->message.margins.margins.count < MARGINS_MAX || its_rank < rank_of(&o->all->at[o->best]);
}

static size_t name_lost(const struct margins_context *o, name_text ret[MARGINS_NAMED])
{
    const struct envelope *e = o->envelope;
    size_t count = 0;
    for (const struct envelope_stage *s = e->stages; s < e->stages + e->stage_count; s++)
        for (size_t i = 0; i < s->count && count < MARGINS_NAMED; i++)
            if (!is_there(o, s->members[i].node))
                memcpy(ret[count++], s->members[i].node, sizeof(name_text));
    return count;
}

/* Where the answer is full, in the place of its best. */
static void add_margin(struct margins_context *o, const struct envelope_record *c, int bears)
{
    size_t *count = &o->all->message.margins.margins.count, index = *count < MARGINS_MAX ? (*count)++ : o->best;
    struct margin_words *w = &o->all->words[index];
    struct msg_margin *m = &o->all->at[index];
    w->card = *c;
    memcpy(w->card.operation, o->envelope->operation, sizeof(name_text));
    *m = (struct msg_margin){.owner = BYTES_OF(w->card.owner),
                             .id = BYTES_OF(w->card.id),
                             .generation = c->generation,
                             .operation = bytes_str(w->card.operation),
                             .bears = bears > 0 ? (uint64_t)bears : 0,
                             .lacks = bears < 0 ? (uint64_t)-bears : 0,
                             .lost = {w->lost, name_lost(o, w->names)}};
    for (size_t i = 0; i < m->lost.count; i++)
        w->lost[i].text = bytes_str(w->names[i]);
    for (size_t i = 0; *count == MARGINS_MAX && i < MARGINS_MAX; i++)
        if (rank_of(&o->all->at[i]) > rank_of(&o->all->at[o->best]))
            o->best = i;
}

static void judge(struct margins_context *o, const struct document *d, const struct envelope_record *c)
{
    struct tolerance own = {0};
    o->envelope = &d->envelope;
    tolerance_add_envelope(o->all != NULL ? &own : o->least, d, is_there, o);
    if (o->all != NULL)
        add_margin(o, c, own.bears);
}

static void judge_held(void *arg, struct document *d)
{
    struct margins_context *o = arg;
    if (d->type != DOCUMENT_ENVELOPE || d->expires_ms <= o->now_ms ||
        d != shelf_find_envelope(o->shelf, d->envelope.owner, d->envelope.id))
        return;
    struct envelope_record c = envelope_record_of(d);
    judge(o, d, &c);
}

void margins_add_shelf(struct margins_context *j, const struct shelf *s)
{
    j->shelf = s;
    shelf_each(s, judge_held, j);
}

/* ---- more than the shelf holds */

static bool read_outline(struct margins_context *j, struct store_txn *t, const struct envelope_record *c)
{
    struct envelope_layout *layout = &j->stored->layout;
    struct bytes text;
    if (envelope_store_layout(t, c, &text) != 0 || envelope_layout_read(text, layout) != 0)
        return false;
    memcpy(layout->document.envelope.operation, c->operation, sizeof(name_text));
    j->envelope = &layout->document.envelope;
    return true;
}

void margins_add_record(struct margins_context *j, struct store_txn *t, const struct envelope_record *newest)
{
    if (j->stored == NULL || newest->expires_ms <= j->now_ms)
        return;
    const struct document *sealed = &j->stored->layout.document;
    struct verdict *v = &j->stored->verdicts[((unsigned)newest->layout[0] << 8 | newest->layout[1]) % VERDICTS];
    if (!v->is_set || memcmp(v->layout, newest->layout, HASH_LEN) != 0) {
        struct tolerance own = {0};
        name_text lost[MARGINS_NAMED];
        if (!read_outline(j, t, newest))
            return;
        tolerance_add_envelope(&own, sealed, is_there, j);
        *v = (struct verdict){.is_set = true, .rank = rank(own.bears, name_lost(j, lost) > 0)};
        memcpy(v->layout, newest->layout, HASH_LEN);
    }
    if (is_wanted(j, v->rank) && read_outline(j, t, newest))
        judge(j, sealed, newest);
}

void margins_limit(const struct node *n, const struct mesh *mesh, struct tolerance *l)
{
    const struct tolerance *stored = n->envelope_summary != NULL ? &n->envelope_summary->least : NULL;
    struct margins_context *j = NULL;
    if (stored != NULL && stored->why[0] != '\0' && (l->why[0] == '\0' || stored->bears < l->bears))
        *l = *stored;
    if (stored == NULL && margins_context_new(n, mesh, NULL, NULL, l, &j) == 0)
        margins_add_shelf(j, n->shelf);
    margins_context_free(j);
}
