/* margins: evaluates each envelope's stages against the set of lost nodes. */
#include "node/operator/margins.h"
#include "common/admission/rules.h"
#include "common/base/cleanup.h"
#include "common/documents/envelope_layout.h"
#include "common/documents/repair.h"
#include "common/documents/shelf_archive.h"
#include "node/documents/envelope_summary.h"
#include "node/documents/layout_index.h"
#include "node/documents/record_store.h"
#include "node/operator/envelope_scan.h"
#include <stdlib.h>
#include <string.h>

#define VERDICTS_MAX 4096u
#define PROBES_MAX 8u /* places in that table at which a layout may be */

struct verdict { /* Envelopes with the same layout have the same margin, so it is cached. */
    uint8_t layout[HASH_LEN];
    bool is_asked_for;
    struct tolerance tolerance;
    name_text operation, lost[MARGINS_NAMED];
    size_t lost_count;
};

struct margins_context {
    struct tolerance *least;
    struct margins *all;
    size_t best; /* the index of the largest margin in `all`, once that is full */
    uint64_t now_ms;
    struct document *roster, *status;
    const struct shelf *shelf;                     /* set while its envelopes are evaluated */
    struct document *policies[SHELF_POLICIES_MAX]; /* those in force, for a scan, which cannot use the shelf */
    size_t policy_count;
    bool reads_store;                   /* false if the shelf holds all envelopes */
    uint8_t without_seal[EC_POINT_LEN]; /* MarginsGet.seal; else zero */
    struct verdict *verdicts[VERDICTS_MAX];
    struct impact_node nodes[]; /* indexed like the roster's */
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

static int new_context(const struct node *n, const struct mesh *mesh, const struct msg_margins_get *question,
                       struct margins *all, struct tolerance *least, struct margins_context **ret)
{
    struct document *roster = shelf_roster(n->shelf), *status = shelf_status(n->shelf);
    if (roster == NULL || status == NULL)
        return ERR_DOCUMENTS;

    struct margins_context *context = calloc(1, sizeof(*context) + roster->roster.count * sizeof(struct impact_node));
    if (context == NULL)
        return ERR_NOMEM;

    context->least = least;
    context->all = all;
    if (question != NULL && question->seal.len == EC_POINT_LEN)
        memcpy(context->without_seal, question->seal.p, EC_POINT_LEN);
    context->now_ms = clock_now_ms(&n->clock);
    context->roster = document_ref(roster);
    context->status = document_ref(status);

    for (size_t i = 0; i < roster->roster.count; i++)
        context->nodes[i].serves = !is_lost(status, mesh, question, roster->roster.nodes[i].name);
    if (all != NULL)
        all->message.margins.margins.at = all->at;
    *ret = context;
    return 0;
}

int margins_context_new(const struct node *n, const struct mesh *mesh, const struct msg_margins_get *question,
                        struct margins *all, struct tolerance *least, struct margins_context **ret)
{
    TRY(new_context(n, mesh, question, all, least, ret));
    struct margins_context *context = *ret;
    context->reads_store = shelf_is_partial(n->shelf, DOCUMENT_ENVELOPE);

    const struct status *status = &context->status->status;
    for (size_t i = 0; context->reads_store && i < status->document_count; i++) {
        struct document *policy = shelf_policy_of_entry(n->shelf, &status->documents[i]);
        if (policy != NULL && context->policy_count < SHELF_POLICIES_MAX)
            context->policies[context->policy_count++] = document_ref(policy);
    }
    return 0;
}

void margins_context_free(struct margins_context *context)
{
    if (context == NULL)
        return;

    for (size_t i = 0; i < context->policy_count; i++)
        document_unref(context->policies[i]);
    for (size_t i = 0; i < VERDICTS_MAX; i++)
        free(context->verdicts[i]);
    document_unref(context->roster);
    document_unref(context->status);
    free(context);
}

/* ---- one layout */

static const struct document *find_policy(const struct margins_context *context, const char *name)
{
    if (context->shelf != NULL)
        return shelf_policy_in_force(context->shelf, bytes_str(name));

    for (size_t i = 0; i < context->policy_count; i++)
        if (str_equal(context->policies[i]->name, name))
            return context->policies[i];
    return NULL;
}

/* With MarginsGet.seal, only the envelopes that have a share under that key are reported, and that share is lost. */
static bool exclude_seal(const struct margins_context *context, const struct envelope *e, uint16_t *excluded)
{
    bool is_asked_for = context->without_seal[0] == 0;
    for (size_t s = 0; s < e->stage_count; s++)
        for (size_t i = 0; i < e->stages[s].count; i++)
            if (memcmp(e->stages[s].members[i].seal, context->without_seal, EC_POINT_LEN) == 0) {
                excluded[s] |= (uint16_t)(1u << i);
                is_asked_for = true;
            }
    return is_asked_for;
}

/* A node knows only the mirrors of its own log, which health.c adds. */
static void evaluate(const struct margins_context *context, const struct document *d, struct verdict *v)
{
    const struct envelope *e = &d->envelope;
    uint16_t excluded[STAGES_ALL_MAX] = {0};
    v->is_asked_for = exclude_seal(context, e, excluded);
    memcpy(v->operation, e->operation, sizeof(name_text));

    const struct tolerance_question q = {.network = {context->roster, context->status, context->nodes},
                                         .policy = find_policy(context, e->policy_name),
                                         .envelope = d,
                                         .ignores_mirrors = true,
                                         .excluded = excluded};
    struct tolerance_members members;
    v->tolerance = tolerance_of_envelope(&q, &members);

    v->lost_count = 0;
    for (size_t s = 0; s < e->stage_count; s++)
        for (size_t i = 0; i < e->stages[s].count && v->lost_count < MARGINS_NAMED; i++)
            if ((members.lost[s] & 1u << i) != 0)
                memcpy(v->lost[v->lost_count++], e->stages[s].members[i].node, sizeof(name_text));
}

/* Returns this layout's verdict, or else one for it to overwrite. NULL if memory is short. */
static struct verdict *find_verdict(struct margins_context *context, const uint8_t layout[HASH_LEN])
{
    struct verdict **place = NULL;
    for (unsigned i = 0; i < PROBES_MAX; i++) {
        place = &context->verdicts[(((unsigned)layout[0] << 8 | layout[1]) + i) % VERDICTS_MAX];
        if (*place == NULL || hash_equal((*place)->layout, layout))
            break;
    }

    if (*place == NULL)
        *place = calloc(1, sizeof(**place));
    return *place;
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

/* When the answer is full, this replaces the entry with the largest margin. */
static void add_margin(struct margins_context *context, const struct envelope_record *c, const struct verdict *v)
{
    const int margin = v->tolerance.margin;
    size_t *count = &context->all->message.margins.margins.count;
    size_t index = context->best;
    if (*count < MARGINS_MAX)
        index = (*count)++;
    else if (score(margin, v->lost_count > 0) >= score_of(&context->all->at[index]))
        return;

    struct margin_storage *w = &context->all->storage[index];
    struct msg_margin *m = &context->all->at[index];

    w->record = *c;
    memcpy(w->record.operation, v->operation, sizeof(name_text));
    memcpy(w->names, v->lost, v->lost_count * sizeof(name_text));
    *m = (struct msg_margin){.owner = BYTES_OF(w->record.owner),
                             .id = BYTES_OF(w->record.id),
                             .generation = c->generation,
                             .operation = bytes_str(w->record.operation),
                             .bears = margin > 0 ? (uint64_t)margin : 0,
                             .lacks = margin < 0 ? (uint64_t)-margin : 0,
                             .lost = {w->lost, v->lost_count}};
    for (size_t i = 0; i < m->lost.count; i++)
        w->lost[i].text = bytes_str(w->names[i]);

    if (*count != MARGINS_MAX)
        return;

    for (size_t i = 0; i < MARGINS_MAX; i++)
        if (score_of(&context->all->at[i]) > score_of(&context->all->at[context->best]))
            context->best = i;
}

static void add_verdict(struct margins_context *context, const struct envelope_record *c, const struct verdict *v)
{
    if (context->all == NULL)
        tolerance_add(context->least, &v->tolerance);
    else if (v->is_asked_for)
        add_margin(context, c, v);
}

static void add_current(void *arg, struct document *d)
{
    struct margins_context *context = arg;
    uint8_t layout[HASH_LEN];
    if (d->expires_ms <= context->now_ms || envelope_layout_digest(d, layout) != 0)
        return;

    struct verdict *v = find_verdict(context, layout);
    if (v == NULL)
        return;
    if (!hash_equal(v->layout, layout))
        evaluate(context, d, v);
    memcpy(v->layout, layout, HASH_LEN);

    const struct envelope_record c = envelope_record_of(d);
    add_verdict(context, &c, v);
}

static void add_shelf(struct margins_context *context, const struct shelf *s)
{
    context->shelf = s;
    shelf_each_current(s, add_current, context);
}

/* ---- envelopes that are only in the store */

static int evaluate_stored(const struct margins_context *context, struct store_txn *t, const uint8_t hash[HASH_LEN],
                           struct verdict *v)
{
    struct bytes note;
    CLEANUP_POINTER(document_unref) struct document *stored = NULL, *effective = NULL;
    TRY(envelope_store_note(t, hash, &note));
    TRY(document_parse_note(note, "store", &stored, NULL));
    TRY(repair_apply(stored, context->roster, context->status, &effective));

    evaluate(context, effective, v);
    return 0;
}

void margins_add_record(struct margins_context *context, struct store_txn *t, const struct envelope_record *newest)
{
    struct layout_position at;
    if (!context->reads_store || newest->expires_ms <= context->now_ms || layout_index_find(t, newest->hash, &at) != 0)
        return;

    struct verdict *v = find_verdict(context, at.layout);
    if (v == NULL)
        return;
    if (!hash_equal(v->layout, at.layout) && evaluate_stored(context, t, newest->hash, v) != 0)
        return;
    memcpy(v->layout, at.layout, HASH_LEN);

    add_verdict(context, newest, v);
}

void margins_limit(const struct node *n, const struct mesh *mesh, struct tolerance *l)
{
    if (n->envelope_summary != NULL && n->envelope_summary->least.why[0] != '\0')
        tolerance_add(l, &n->envelope_summary->least);

    /* The shelf has the envelopes that arrived after the last scan. */
    struct margins_context *context = NULL;
    if (new_context(n, mesh, NULL, NULL, l, &context) == 0)
        add_shelf(context, n->shelf);
    margins_context_free(context);
}

/* ---- the operator's query */

struct query {
    struct envelope_scan scan;
    struct margins_context *context;
    struct margins result;
    margins_done done;
    void *arg;
};

static void query_free(struct query *q)
{
    margins_context_free(q->context);
    free(q);
}

static enum envelope_scan_action on_record(void *arg, struct store_txn *t, const struct envelope_record *record,
                                           enum envelope_rank rank)
{
    struct query *q = arg;
    if (rank != ENVELOPE_RANK_RENEWED && record_store_is_current(t, q->context->status, record))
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
    if (rc == 0 && q->context->reads_store)
        q->scan.visit = on_record;
    else if (rc == 0)
        add_shelf(q->context, n->shelf);

    /* Without a roster or a status the list is empty, which must not be taken to mean that a key is unused. */
    if (rc == 0 || (rc == ERR_DOCUMENTS && question->seal.len == 0))
        rc = envelope_scan_start(&q->scan);
    if (rc != 0)
        query_free(q);
    return rc;
}
