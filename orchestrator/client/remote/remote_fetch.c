/* remote_fetch: asks a few of a document's holders at once, so that one of them can neither withhold nor delay it. */
#include "orchestrator/client/remote/remote_fetch.h"
#include "common/base/cleanup.h"
#include "common/dial/fetch.h"
#include "common/documents/parts_files.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/client/empty_stage.h"
#include "orchestrator/client/remote/remote_cache.h"
#include "orchestrator/client/remote/remote_connection.h"
#include "orchestrator/client/remote/remote_roots.h"
#include "orchestrator/documents/depot.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SOURCES_MAX 3u /* nodes that are asked for one document in one round */
#define ROUNDS_MAX 40u /* enough for the longest View */
#define DELIVERED_MAX ((size_t)4096 * HASH_LEN)
#define ANSWER_NOTES_MAX (FETCH_WANTS_MAX + ROOT_PAGE_ROOTS)
#define PROGRESS_MS 2000u

struct request {
    struct message question;
    struct msg_document_want wants[FETCH_WANTS_MAX];
    size_t listed_count; /* the wants that come from the node's View */
};

struct fetching {
    struct remote *remote;
    uint64_t root_version_max;
    name_text root_page;
    struct request *requests; /* one for each node */
    const struct message **questions;
    struct buf assigned; /* a hash for each want of this round */
};

static size_t count_hash(const struct buf *hashes, const uint8_t hash[HASH_LEN])
{
    size_t count = 0;
    for (size_t at = 0; at < hashes->len; at += HASH_LEN)
        count += hash_equal(hashes->p + at, hash);
    return count;
}

static bool is_held(const struct remote *r, enum document_type type, const uint8_t hash[HASH_LEN])
{
    if (type == DOCUMENT_STATUS)
        for (size_t i = 0; i < r->status_count; i++)
            if (hash_equal(r->statuses[i]->hash, hash))
                return true;
    return shelf_find_hash(r->shelf, type, hash) != NULL;
}

static bool is_missing(const struct remote *r, const struct remote_node *n, const struct msg_document_version *e)
{
    enum document_type type = document_type_from(e->type);
    if (e->hash.len != HASH_LEN || !document_type_info(type)->is_of_network || type == DOCUMENT_REMOVAL)
        return false;
    if (type == DOCUMENT_ROOT && e->version < shelf_root(r->shelf)->version)
        return false;
    return !is_held(r, type, e->hash.p) && count_hash(&n->connection->delivered, e->hash.p) == 0;
}

bool remote_fetch_is_complete(const struct remote *r, const struct remote_node *n)
{
    if (n->view == NULL)
        return false;

    for (size_t i = 0; i < n->view->view.documents.count; i++)
        if (is_missing(r, n, &n->view->view.documents.at[i]))
            return false;
    return true;
}

/* ---- choosing what to ask for */

static void add_want(struct request *q, enum document_type type, struct bytes name, struct bytes hash)
{
    size_t *count = &q->question.get_documents.wants.count;
    q->wants[(*count)++] = (struct msg_document_want){bytes_str(document_type_name(type)), name, hash};
}

static bool assign(struct fetching *f, const struct request *q, const uint8_t hash[HASH_LEN])
{
    if (q->question.get_documents.wants.count + 2 > FETCH_WANTS_MAX || count_hash(&f->assigned, hash) >= SOURCES_MAX)
        return false;
    buf_put(&f->assigned, BYTES(hash, HASH_LEN));
    return true;
}

/* A root needs all roots before it, and a status or an inventory may need the last one that the root role signed. */
static void want_listed(struct fetching *f, const struct remote_node *n, bool policies, struct request *q)
{
    for (size_t i = 0; i < n->view->view.documents.count; i++) {
        const struct msg_document_version *e = &n->view->view.documents.at[i];
        enum document_type type = document_type_from(e->type);
        bool is_too_new = type == DOCUMENT_ROOT && f->root_version_max != 0 && e->version > f->root_version_max;
        if ((type == DOCUMENT_POLICY) != policies || is_too_new || !is_missing(f->remote, n, e))
            continue;
        if (!assign(f, q, e->hash.p))
            continue;

        if (type == DOCUMENT_ROOT)
            add_want(q, type, bytes_str(f->root_page), BYTES_NONE);
        else
            add_want(q, type, BYTES_NONE, e->hash);
        if (type == DOCUMENT_STATUS || type == DOCUMENT_INVENTORY)
            add_want(q, type, bytes_str(SHELF_BASELINE), BYTES_NONE);
        q->listed_count++;
    }
}

/* The root names the lists of its removals. A sync succeeds without them, so that a command can publish one. */
static void want_removals(struct fetching *f, struct request *q)
{
    size_t position = 0;
    for (const struct team_line *line; (line = shelf_team_next_missing(f->remote->shelf, &position)) != NULL;) {
        if (!assign(f, q, line->list_hash))
            continue;
        add_want(q, DOCUMENT_REMOVAL, BYTES_NONE, BYTES_OF(line->list_hash));
        q->listed_count++;
    }
}

/* A sole owner may sign a policy without workloads late. An administrator who is in another team of the same key may
 * have signed it, but that does not count for the new prefix. */
static bool may_gain_signature(const struct document *policy)
{
    const bool lacks_first_key = !policy_owners_first_key_has_signed(policy, policy->policy.owners->public);
    return policy_owners_lacks_signature(policy) ||
           (lacks_first_key &&
            memmem(policy->text.p, policy->text.len, EMPTY_STAGE_OTHER_NAME, strlen(EMPTY_STAGE_OTHER_NAME)) != NULL);
}

/* An owner's signature does not change a policy's hash, so a View does not show that one was added. */
static void want_signatures(struct fetching *f, const struct remote_node *n, struct request *q)
{
    const struct shelf *s = f->remote->shelf;
    for (size_t i = 0; i < n->view->view.documents.count; i++) {
        const struct msg_document_version *e = &n->view->view.documents.at[i];
        const struct document *d = e->hash.len == HASH_LEN ? shelf_find_hash(s, DOCUMENT_POLICY, e->hash.p) : NULL;
        if (d != NULL && may_gain_signature(d) && assign(f, q, d->hash))
            add_want(q, DOCUMENT_POLICY, BYTES_NONE, e->hash);
    }
}

/* Returns the round. It may end without one of the nodes, if a majority remains without that one. */
static struct remote_round plan_round(struct fetching *f, bool is_first, size_t *ret_asked)
{
    const struct remote *r = f->remote;
    size_t asked = 0, usable = 0, listed = 0;
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *n = r->nodes[i];
        struct request *q = &f->requests[i];
        if (n->view == NULL || n->connection->is_useless)
            continue;
        usable += n->view->view.is_catching_up == 0;

        q->question = (struct message){.type = MESSAGE_GET_DOCUMENTS, .get_documents.wants.at = q->wants};
        want_listed(f, n, false, q);
        want_listed(f, n, true, q);
        want_removals(f, q);
        if (is_first)
            want_signatures(f, n, q);

        f->questions[i] = q->question.get_documents.wants.count > 0 ? &q->question : NULL;
        asked += f->questions[i] != NULL;
        listed += q->listed_count;
    }

    *ret_asked = asked;
    const bool may_skip_one = asked > 0 && (usable > r->majority || listed == 0);
    return (struct remote_round){.questions = f->questions,
                                 .expected = MESSAGE_DOCUMENTS,
                                 .need = may_skip_one ? asked - 1 : asked,
                                 .waits_for_all = true,
                                 .grace_ms = asked == 1 ? REMOTE_FETCH_GRACE_MS : 0,
                                 .limit_ms = REMOTE_TRANSFER_MS};
}

/* ---- parts */

static size_t take_parts(struct parts *p, const struct message *answer)
{
    size_t taken = 0;
    for (size_t i = 0; i < answer->documents.notes.count; i++)
        taken += parts_add(p, answer->documents.notes.at[i].text, "the network", NULL) == 0;
    return taken;
}

static bool is_cached(const struct remote *r, const uint8_t hash[HASH_LEN])
{
    CLEANUP(buf_done) struct buf path = {0};
    return r->config != NULL && parts_path(r->config->documents, hash, &path, NULL) == 0 &&
           access(buf_cstr(&path), R_OK) == 0;
}

/* The cache has most parts from the previous version. Those are read and verified only when they are needed. */
static size_t list_missing(const struct remote *r, struct parts *p, const uint8_t *ret[FETCH_WANTS_MAX])
{
    if (parts_load_index(p, NULL) != 0)
        return parts_missing(p, ret, FETCH_WANTS_MAX);

    size_t count = 0;
    for (unsigned i = 0; i < p->count && count < FETCH_WANTS_MAX; i++)
        if (p->at[i] == NULL && !is_cached(r, p->hashes[i]))
            ret[count++] = p->hashes[i];
    return count;
}

static void fetch_parts_from(struct remote *r, struct remote_node *n, const struct document *d)
{
    uint64_t progress_ms = loop_now_ms(r->private->loop) + PROGRESS_MS;
    for (size_t taken = 1; taken > 0;) {
        const uint8_t *missing[FETCH_WANTS_MAX];
        struct request q = {.question = {.type = MESSAGE_GET_DOCUMENTS}};
        CLEANUP_POINTER(message_free) struct message *answer = NULL;
        const size_t count = list_missing(r, d->parts, missing);
        if (count == 0)
            return;

        q.question.get_documents.wants.at = q.wants;
        for (size_t i = 0; i < count; i++)
            add_want(&q, d->type, bytes_str(PARTS_WANT), BYTES(missing[i], HASH_LEN));

        taken = 0;
        if (remote_ask(r, n, &q.question, MESSAGE_DOCUMENTS, &answer, NULL) == 0)
            taken = take_parts(d->parts, answer);

        if (r->private->is_quiet || loop_now_ms(r->private->loop) < progress_ms)
            continue;
        progress_ms = loop_now_ms(r->private->loop) + PROGRESS_MS;
        (void)fprintf(stderr, "enfilade: fetched %zu of %u parts of the %s\n", d->parts->held, d->parts->count,
                      document_type_name(d->type));
    }
}

/* The nodes that list the document are asked first. A baseline is in no View. */
static int complete_parts(void *remote, const struct shelf *next, const struct document *d)
{
    struct remote *r = remote;
    for (unsigned pass = 0; pass < 2; pass++)
        for (size_t i = 0; i < r->count; i++)
            if (r->nodes[i]->view != NULL && remote_view_lists(r->nodes[i], d->hash) == (pass == 0))
                fetch_parts_from(r, r->nodes[i], d);

    if (r->config == NULL) /* there is no cache */
        return parts_is_complete(d->parts) ? 0 : ERR_DOCUMENTS;
    return remote_cache_save_parts(r, next, d->parts);
}

/* The user may have deleted a damaged part. If no node sends it, the command that needs it reports that. */
static void refetch_lost_parts(void *remote, struct document *d)
{
    struct remote *r = remote;
    const uint8_t *missing[FETCH_WANTS_MAX];
    if (d->parts != NULL && list_missing(r, d->parts, missing) > 0)
        (void)complete_parts(r, r->shelf, d);
}

/* ---- taking the answers */

static bool is_same_note(const struct remote *r, const struct remote_candidate *c)
{
    const struct document *held = shelf_find_hash(r->shelf, c->claim.type, c->hash);
    return held != NULL && bytes_equal(held->note, c->note);
}

static void remember_delivery(struct remote_connection *c, const uint8_t hash[HASH_LEN])
{
    if (c->delivered.max == 0 || c->delivered.len == DELIVERED_MAX) {
        buf_done(&c->delivered);
        buf_init(&c->delivered, DELIVERED_MAX);
    }
    buf_put(&c->delivered, BYTES(hash, HASH_LEN));
}

/* Returns whether anything differs from what the remote holds. */
static bool take_answer(const struct fetching *f, size_t index, struct remote_candidates *candidates)
{
    const struct remote_node *n = f->remote->nodes[index];
    const size_t count = n->answer != NULL ? n->answer->documents.notes.count : 0;
    bool is_useful = f->requests[index].listed_count == 0, has_news = false;
    for (size_t i = 0; i < count && i < ANSWER_NOTES_MAX; i++) {
        const struct remote_candidate *c =
            remote_candidates_add(candidates, n->answer->documents.notes.at[i].text, true);
        if (c == NULL || is_same_note(f->remote, c))
            continue;
        has_news = true;

        bool is_too_new =
            c->claim.type == DOCUMENT_ROOT && f->root_version_max != 0 && c->claim.version > f->root_version_max;
        const bool is_wanted = remote_view_lists(n, c->hash) || team_names_list(shelf_root(f->remote->shelf), c->hash);
        if (is_too_new || !is_wanted || count_hash(&n->connection->delivered, c->hash) > 0)
            continue;
        remember_delivery(n->connection, c->hash);
        is_useful = true;
    }

    n->connection->is_useless = !is_useful;
    return has_news;
}

static int take_answers(struct fetching *f, struct err *err)
{
    struct remote *r = f->remote;
    CLEANUP(remote_candidates_done) struct remote_candidates candidates = {.count = 0};
    const struct remote_state_rules rules = {
        .root_version_max = f->root_version_max, .complete = complete_parts, .arg = r};
    const uint64_t root_version = shelf_root(r->shelf)->version;
    bool has_news = false;

    for (size_t i = 0; i < r->count; i++)
        if (f->questions[i] != NULL && take_answer(f, i, &candidates))
            has_news = true;
    for (size_t i = 0; i < r->count; i++)
        if (f->questions[i] != NULL)
            remote_roots_add_missing(r, r->nodes[i], &candidates);

    int rc = has_news ? remote_cache_update(r, &candidates, rules, err) : 0;

    /* What was useless under the previous root may verify now. */
    if (rc != 0 || shelf_root(r->shelf)->version != root_version)
        for (size_t i = 0; i < r->count; i++)
            r->nodes[i]->connection->delivered.len = 0;
    return rc;
}

static int fetch_once(struct fetching *f, bool is_first, size_t *ret_asked, struct err *err)
{
    int rc = 0;
    if (f->remote->count == 0)
        return err_set(err, ERR_UNAVAILABLE, "the roster has no nodes");

    root_pages_name(f->remote->shelf, f->root_page);
    f->requests = calloc(f->remote->count, sizeof(*f->requests));
    f->questions = calloc(f->remote->count, sizeof(*f->questions));
    buf_init(&f->assigned, f->remote->count * FETCH_WANTS_MAX * HASH_LEN);
    if (f->requests == NULL || f->questions == NULL) {
        rc = err_nomem(err);
    } else {
        const struct remote_round round = plan_round(f, is_first, ret_asked);
        if (*ret_asked > 0) {
            (void)remote_round_run(f->remote, &round);
            rc = take_answers(f, err);
        }
    }

    free(f->requests);
    free(f->questions);
    buf_done(&f->assigned);
    return rc;
}

int remote_fetch_listed(struct remote *r, uint64_t root_version_max, struct err *err)
{
    struct fetching f = {.remote = r, .root_version_max = root_version_max};
    size_t asked = 1;
    for (size_t i = 0; i < r->count; i++)
        r->nodes[i]->connection->is_useless = false;

    const struct remote_state held = remote_cache_state(r);
    remote_state_each(&held, refetch_lost_parts, r);
    for (unsigned round = 0; round < ROUNDS_MAX && asked > 0; round++)
        TRY(fetch_once(&f, round == 0, &asked, err));

    if (r->status_count < 2)
        return 0;

    /* The new Views decide which of the statuses is the current one. */
    CLEANUP(remote_candidates_done) struct remote_candidates none = {.count = 0};
    return remote_cache_update(r, &none, (struct remote_state_rules){.arg = NULL}, err);
}
