/* margins: judged by the documents in force and by who is connected. */
#include "node/operator/margins.h"
#include "common/admission/rules.h"
#include "common/documents/shelf_archive.h"
#include "node/documents/outline.h"
#include <stdlib.h>
#include <string.h>

struct outlook {
    const struct node *node;
    const struct mesh *mesh;
    struct msg_margins_get question;
    struct losses *least;
    struct margins *all;
    size_t best; /* of all, once it is full */
    uint64_t now_ms;
    const struct document *roster, *status;
    const struct envelope *envelope; /* that is being judged */
};

static bool is_sealed_to(const struct envelope *e, const struct roster_node *n)
{
    for (const struct envelope_stage *s = e->stages; s < e->stages + e->stage_count; s++)
        for (const struct envelope_member *m = s->members; m < s->members + s->count; m++)
            if (m->profile == n->profile && memcmp(m->seal, n->seal, EC_POINT_LEN) == 0)
                return true;
    return false;
}

/* As far as this node knows: of who takes no part in gossip, nothing bad. */
static bool is_there(const void *arg, const char *node)
{
    const struct outlook *o = arg;
    const struct roster_node *n = roster_find(o->roster, bytes_str(node));
    for (size_t i = 0; i < o->question.lost.count; i++)
        if (bytes_is(o->question.lost.at[i].text, node))
            return false;
    return n != NULL && is_sealed_to(o->envelope, n) && rules_in_service(o->status, "", node, NULL) == 0 &&
           (o->mesh == NULL || !mesh_misses(o->mesh, node));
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

static bool is_wanted(const struct outlook *o, int its_rank)
{
    if (o->all == NULL)
        return o->least->why[0] == '\0' || its_rank < rank(o->least->bears, true);
    return o->all->message.margins.margins.count < MARGINS_MAX || its_rank < rank_of(&o->all->at[o->best]);
}

static size_t name_lost(const struct outlook *o, name_text ret[MARGINS_NAMED])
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
static void add_margin(struct outlook *o, const struct card *c, int bears)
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

static void judge(struct outlook *o, const struct document *d, const struct card *c)
{
    struct losses own = {0};
    o->envelope = &d->envelope;
    losses_envelope(o->all != NULL ? &own : o->least, d, is_there, o);
    if (o->all != NULL)
        add_margin(o, c, own.bears);
}

static void judge_held(void *arg, struct document *d)
{
    struct outlook *o = arg;
    if (d->type != DOCUMENT_ENVELOPE || d->expires_ms <= o->now_ms ||
        d != shelf_find_envelope(o->node->shelf, d->envelope.owner, d->envelope.id))
        return;
    struct card c = card_of(d);
    judge(o, d, &c);
}

/* ---- more than the shelf holds: by their cards, and once for all that were sealed alike */

#define VERDICTS 4096u

struct census {
    struct outlook *outlook;
    struct store_txn *txn;
    struct outline outline;
    struct verdict {
        bool is_set;
        uint8_t outline[HASH_LEN];
        int rank;
    } verdicts[VERDICTS];
};

static bool read_outline(struct census *s, const struct card *c)
{
    struct bytes text;
    if (archive_outline(s->txn, c, &text) != 0 || outline_read(text, &s->outline) != 0)
        return false;
    memcpy(s->outline.document.envelope.operation, c->operation, sizeof(name_text));
    s->outlook->envelope = &s->outline.document.envelope;
    return true;
}

static bool is_withdrawn(const struct status *s, const struct card *c)
{
    for (const struct withdrawal *w = s->withdrawals; w < s->withdrawals + s->withdrawal_count; w++)
        if (memcmp(w->envelope, c->id, ENVELOPE_ID_LEN) == 0 && memcmp(w->owner, c->owner, ED25519_PUBLIC_LEN) == 0)
            return c->generation < w->least_generation;
    return false;
}

static void judge_stored(void *arg, const struct card *c)
{
    struct census *s = arg;
    struct outlook *o = s->outlook;
    struct verdict *v = &s->verdicts[((unsigned)c->outline[0] << 8 | c->outline[1]) % VERDICTS];
    if (c->expires_ms <= o->now_ms)
        return;
    if (!v->is_set || memcmp(v->outline, c->outline, HASH_LEN) != 0) {
        struct losses own = {0};
        name_text lost[MARGINS_NAMED];
        if (!read_outline(s, c))
            return;
        losses_envelope(&own, &s->outline.document, is_there, o);
        *v = (struct verdict){.is_set = true, .rank = rank(own.bears, name_lost(o, lost) > 0)};
        memcpy(v->outline, c->outline, HASH_LEN);
    }
    if (is_wanted(o, v->rank) && !is_withdrawn(&o->status->status, c) && read_outline(s, c))
        judge(o, &s->outline.document, c);
}

static bool take_census(struct outlook *o)
{
    struct census *s = calloc(1, sizeof(*s));
    bool can = s != NULL && store_begin(o->node->store, false, &s->txn, NULL) == 0;
    if (can) {
        s->outlook = o;
        (void)!archive_each(s->txn, judge_stored, s); /* a store that fails is named by health */
        store_abort(s->txn);
    }
    free(s);
    return can;
}

static void judge_all(struct outlook o)
{
    const struct node *n = o.node;
    o.roster = shelf_find(n->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    o.status = shelf_find(n->shelf, DOCUMENT_STATUS, BYTES_NONE);
    o.now_ms = n->clock.now_ms(n->clock.arg);
    if (o.roster != NULL && o.status != NULL && !(shelf_is_partial(n->shelf, DOCUMENT_ENVELOPE) && take_census(&o)))
        shelf_each(n->shelf, judge_held, &o);
}

void margins_fill(const struct node *n, const struct mesh *mesh, const struct msg_margins_get *question,
                  struct margins *ret)
{
    ret->message.type = MESSAGE_MARGINS;
    ret->message.margins.margins.at = ret->at;
    judge_all((struct outlook){.node = n, .mesh = mesh, .question = *question, .all = ret});
}

void margins_limit(const struct node *n, const struct mesh *mesh, struct losses *l)
{
    judge_all((struct outlook){.node = n, .mesh = mesh, .least = l});
}
