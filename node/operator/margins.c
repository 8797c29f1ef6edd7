/* margins: evaluates each envelope's stages against the set of lost nodes. */
#include "node/operator/margins.h"
#include "common/admission/rules.h"
#include "common/documents/roster_keys.h"
#include "common/documents/shelf_archive.h"
#include "node/documents/envelope_layout.h"
#include "node/documents/envelope_summary.h"
#include "node/documents/record_store.h"
#include "node/operator/envelope_scan.h"
#include <stdlib.h>
#include <string.h>

#define CACHE_SLOTS 4096u

struct layout_cache { /* Envelopes with the same layout have the same margin, so it is cached. */
    struct envelope_layout layout;
    struct cached_score {
        bool is_set;
        uint8_t layout[HASH_LEN];
        int score;
    } scores[CACHE_SLOTS];
};

struct margins_context {
    struct tolerance *least;
    struct margins *all;
    size_t best; /* the index of the largest margin in `all`, once that is full */
    uint64_t now_ms;
    struct document *roster;
    const struct shelf *shelf;          /* set while its envelopes are evaluated */
    const struct envelope *envelope;    /* the one that is being evaluated */
    struct layout_cache *cache;         /* NULL if the shelf holds all envelopes */
    uint8_t without_seal[EC_POINT_LEN]; /* MarginsGet.seal; else zero */
    bool is_lost[];                     /* indexed like the roster's nodes */
};

/* A node that takes no part in gossip is assumed to be running. */
static bool is_lost(const struct document *status, const struct mesh *mesh, const struct msg_margins_get *question,
                    const char *node)
{
    if (question != NULL)
        for (size_t i = 0; i < question->lost.count; i++)
            if (bytes_is(question->lost.at[i].text, node))
                return true;
    return rules_in_service(status, "", node, NULL) != 0 || (mesh != NULL && mesh_is_peer_down(mesh, node));
}

int margins_context_new(const struct node *n, const struct mesh *mesh, const struct msg_margins_get *question,
                        struct margins *all, struct tolerance *least, struct margins_context **ret)
{
    struct document *roster = shelf_roster(n->shelf);
    const struct document *status = shelf_status(n->shelf);
    if (roster == NULL || status == NULL)
        return ERR_DOCUMENTS;

    struct margins_context *context = calloc(1, sizeof(*context) + roster->roster.count * sizeof(bool));
    if (context == NULL)
        return ERR_NOMEM;
    bool is_partial = shelf_is_partial(n->shelf, DOCUMENT_ENVELOPE);
    if (is_partial)
        context->cache = calloc(1, sizeof(*context->cache));
    if (is_partial && context->cache == NULL) {
        free(context);
        return ERR_NOMEM;
    }

    context->least = least;
    context->all = all;
    if (question != NULL && question->seal.len == EC_POINT_LEN)
        memcpy(context->without_seal, question->seal.p, EC_POINT_LEN);
    context->now_ms = clock_now_ms(&n->clock);
    context->roster = document_ref(roster);

    for (size_t i = 0; i < roster->roster.count; i++)
        context->is_lost[i] = is_lost(status, mesh, question, roster->roster.nodes[i].name);
    if (all != NULL)
        all->message.margins.margins.at = all->at;
    *ret = context;
    return 0;
}

void margins_context_free(struct margins_context *context)
{
    if (context == NULL)
        return;
    document_unref(context->roster);
    free(context->cache);
    free(context);
}

static bool is_sealed_to(const struct margins_context *context, const struct roster_node *n)
{
    const struct envelope *e = context->envelope;
    for (const struct envelope_stage *s = e->stages; s < e->stages + e->stage_count; s++)
        for (const struct envelope_member *m = s->members; m < s->members + s->count; m++)
            if (m->profile == n->profile && roster_keys_has_seal(n, m->seal) &&
                memcmp(m->seal, context->without_seal, EC_POINT_LEN) != 0)
                return true;
    return false;
}

/* With MarginsGet.seal, only the envelopes that have a share under that key are reported. */
static bool is_asked_for(const struct margins_context *context)
{
    const struct envelope *e = context->envelope;
    if (context->without_seal[0] == 0)
        return true;

    for (size_t i = 0; i < e->stage_count; i++)
        for (size_t k = 0; k < e->stages[i].count; k++)
            if (memcmp(e->stages[i].members[k].seal, context->without_seal, EC_POINT_LEN) == 0)
                return true;
    return false;
}

static bool is_available(const void *arg, const char *node)
{
    const struct margins_context *context = arg;
    const struct roster_node *n = roster_find(context->roster, bytes_str(node));
    return n != NULL && !context->is_lost[n - context->roster->roster.nodes] && is_sealed_to(context, n);
}

/* ---- collecting the smallest margins */

/* A lower score is worse. Of two equal margins, the one with a lost member is worse. */
static int score(int margin, bool lacks_member)
{
    return 2 * margin - lacks_member;
}

static int score_of(const struct msg_margin *m)
{
    return score((int)m->bears - (int)m->lacks, m->lost.count > 0);
}

static bool is_wanted(const struct margins_context *context, int its_score)
{
    if (context->all == NULL)
        return context->least->why[0] == '\0' || its_score < score(context->least->margin, true);
    return context->all->message.margins.margins.count < MARGINS_MAX ||
           its_score < score_of(&context->all->at[context->best]);
}

static size_t name_lost(const struct margins_context *context, name_text ret[MARGINS_NAMED])
{
    const struct envelope *e = context->envelope;
    size_t count = 0;
    for (const struct envelope_stage *s = e->stages; s < e->stages + e->stage_count; s++)
        for (size_t i = 0; i < s->count && count < MARGINS_NAMED; i++)
            if (!is_available(context, s->members[i].node))
                memcpy(ret[count++], s->members[i].node, sizeof(name_text));
    return count;
}

/* When the answer is full, this replaces the entry with the largest margin. */
static void add_margin(struct margins_context *context, const struct envelope_record *c, int margin)
{
    size_t *count = &context->all->message.margins.margins.count;
    size_t index = context->best;
    if (*count < MARGINS_MAX)
        index = (*count)++;
    struct margin_storage *w = &context->all->storage[index];
    struct msg_margin *m = &context->all->at[index];

    w->record = *c;
    memcpy(w->record.operation, context->envelope->operation, sizeof(name_text));
    *m = (struct msg_margin){.owner = BYTES_OF(w->record.owner),
                             .id = BYTES_OF(w->record.id),
                             .generation = c->generation,
                             .operation = bytes_str(w->record.operation),
                             .bears = margin > 0 ? (uint64_t)margin : 0,
                             .lacks = margin < 0 ? (uint64_t)-margin : 0,
                             .lost = {w->lost, name_lost(context, w->names)}};
    for (size_t i = 0; i < m->lost.count; i++)
        w->lost[i].text = bytes_str(w->names[i]);

    if (*count != MARGINS_MAX)
        return;

    for (size_t i = 0; i < MARGINS_MAX; i++)
        if (score_of(&context->all->at[i]) > score_of(&context->all->at[context->best]))
            context->best = i;
}

static void evaluate(struct margins_context *context, const struct document *d, const struct envelope_record *c)
{
    struct tolerance own = {0};
    context->envelope = &d->envelope;
    if (!is_asked_for(context))
        return;

    tolerance_add_envelope(context->all != NULL ? &own : context->least, &(struct chain_world){.envelope = d},
                           is_available, context);
    if (context->all != NULL)
        add_margin(context, c, own.margin);
}

static void evaluate_if_newest(void *arg, struct document *d)
{
    struct margins_context *context = arg;
    if (d->type != DOCUMENT_ENVELOPE || d->expires_ms <= context->now_ms || !shelf_is_current(context->shelf, d))
        return;
    struct envelope_record c = envelope_record_of(d);
    evaluate(context, d, &c);
}

static void add_shelf(struct margins_context *context, const struct shelf *s)
{
    context->shelf = s;
    shelf_each(s, evaluate_if_newest, context);
}

/* ---- envelopes that are only in the store */

static bool read_layout(struct margins_context *context, struct store_txn *t, const struct envelope_record *c)
{
    struct envelope_layout *layout = &context->cache->layout;
    struct bytes text;
    if (envelope_store_layout(t, c, &text) != 0 || envelope_layout_read(text, layout) != 0)
        return false;

    memcpy(layout->document.envelope.operation, c->operation, sizeof(name_text));
    context->envelope = &layout->document.envelope;
    return true;
}

void margins_add_record(struct margins_context *context, struct store_txn *t, const struct envelope_record *newest)
{
    if (context->cache == NULL || newest->expires_ms <= context->now_ms)
        return;

    const struct document *sealed = &context->cache->layout.document;
    struct cached_score *v =
        &context->cache->scores[((unsigned)newest->layout[0] << 8 | newest->layout[1]) % CACHE_SLOTS];
    if (!v->is_set || !hash_equal(v->layout, newest->layout)) {
        struct tolerance own = {0};
        name_text lost[MARGINS_NAMED];
        if (!read_layout(context, t, newest))
            return;
        tolerance_add_envelope(&own, &(struct chain_world){.envelope = sealed}, is_available, context);
        *v = (struct cached_score){.is_set = true, .score = score(own.margin, name_lost(context, lost) > 0)};
        memcpy(v->layout, newest->layout, HASH_LEN);
    }

    if (is_wanted(context, v->score) && read_layout(context, t, newest))
        evaluate(context, sealed, newest);
}

void margins_limit(const struct node *n, const struct mesh *mesh, struct tolerance *l)
{
    const struct tolerance *cache = n->envelope_summary != NULL ? &n->envelope_summary->least : NULL;
    struct margins_context *context = NULL;
    const bool has_result = cache != NULL && cache->why[0] != '\0';
    if (has_result && (l->why[0] == '\0' || cache->margin < l->margin))
        *l = *cache;

    /* The shelf has the envelopes that arrived after the last scan. */
    if (margins_context_new(n, mesh, NULL, NULL, l, &context) == 0)
        add_shelf(context, n->shelf);
    margins_context_free(context);
}

/* ---- the operator's query */

struct query {
    struct envelope_scan scan;
    struct document *status;
    struct margins_context *context;
    struct margins result;
    margins_done done;
    void *arg;
};

static void query_free(struct query *q)
{
    margins_context_free(q->context);
    document_unref(q->status);
    free(q);
}

static enum envelope_scan_action on_record(void *arg, struct store_txn *t, const struct envelope_record *record,
                                           enum envelope_rank rank)
{
    struct query *q = arg;
    if (rank != ENVELOPE_RANK_RENEWED && record_store_is_current(t, q->status, record))
        margins_add_record(q->context, t, record);
    return ENVELOPE_SCAN_CONTINUE;
}

static void on_scanned(void *arg, const struct err *err)
{
    struct query *q = arg;
    q->done(q->arg, err == NULL ? &q->result.message : NULL, err);
    query_free(q);
}

int margins_query(const struct node *n, const struct mesh *mesh, const struct msg_margins_get *question,
                  margins_done done, void *arg)
{
    struct query *q = calloc(1, sizeof(*q));
    if (q == NULL)
        return ERR_NOMEM;

    q->scan = (struct envelope_scan){.node = n, .portion = ENVELOPE_SCAN_PORTION, .done = on_scanned, .arg = q};
    q->result.message.type = MESSAGE_MARGINS;
    q->done = done;
    q->arg = arg;

    int rc = margins_context_new(n, mesh, question, &q->result, NULL, &q->context);
    if (rc == 0 && shelf_is_partial(n->shelf, DOCUMENT_ENVELOPE)) {
        q->status = document_ref(shelf_status(n->shelf));
        q->scan.visit = on_record;
    } else if (rc == 0) {
        add_shelf(q->context, n->shelf);
    }

    /* Without a roster or a status the list is empty, which must not be taken to mean that a key is unused. */
    if (rc == 0 || (rc == ERR_DOCUMENTS && question->seal.len == 0))
        rc = envelope_scan_start(&q->scan);
    if (rc != 0)
        query_free(q);
    return rc;
}
