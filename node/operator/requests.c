/* requests: checks a caller's rights, and calls the handler of its request. */
#include "node/operator/requests.h"
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/dial/want_hints.h"
#include "common/evidence/build_statement.h"
#include "common/evidence/issuer_keys.h"
#include "common/net/identity.h"
#include "node/base/refusals.h"
#include "node/collateral/collateral_reply.h"
#include "node/coordination/coordination.h"
#include "node/documents/set_aside.h"
#include "node/operator/attestation_reply.h"
#include "node/operator/deltas.h"
#include "node/operator/exposures.h"
#include "node/operator/health.h"
#include "node/operator/history_query.h"
#include "node/operator/import_aside.h"
#include "node/operator/margins.h"
#include "node/operator/publish.h"
#include "node/operator/records_query.h"
#include "node/operator/status_query.h"
#include "node/operator/view.h"
#include "node/payloads/payloads.h"
#include "node/repair/repair_request.h"
#include "node/replication/mesh.h"
#include "node/sync/sync.h"
#include <stdlib.h>

#define ENTRIES_MAX 1024u
#define ENDINGS_MAX 2048u
#define DOCUMENTS_LEN_MAX ((size_t)3 << 20)

struct call {
    const struct request_context *context;
    struct node *node;
    struct mesh *mesh; /* may be NULL */
    const struct caller *who;
    const struct message *m;
    caller_reply reply;
    void *arg;
};

static int answer(const struct call *c, const struct message *m)
{
    c->reply(c->arg, m, NULL);
    return 0;
}

/* ---- logging in */

static int on_introduce(const struct call *c)
{
    const struct msg_document_want wants[] = {{.type = bytes_str("root")},
                                              {.type = bytes_str("root"), .hash = c->m->introduce.root_hash},
                                              {.type = bytes_str("roster")}};
    struct msg_note notes[PAPERS_REPLY_MAX];
    struct message m = {.type = MESSAGE_DOCUMENTS, .documents.notes.at = notes};
    papers_find(c->node->shelf, false, wants, COUNT_OF(wants), notes, &m.documents.notes.count);
    return answer(c, &m);
}

static int on_login(const struct call *c)
{
    return answer(c, &(struct message){.type = MESSAGE_LOGGED_IN, .logged_in = {c->who->rights & CALLER_LOGIN_RIGHTS}});
}

static int on_login_get(const struct call *c)
{
    const struct leaf *leaf = *c->context->leaf;
    struct bytes key_hash = c->m->login_get.key_hash;
    uint8_t signature[IDENTITY_SIGNATURE_MAX];
    char storage[LOGIN_TEXT_MAX];
    if (key_hash.len != HASH_LEN)
        return ERR_FORMAT;
    if (leaf == NULL || leaf_key(leaf) == NULL)
        return ERR_UNAVAILABLE;

    struct msg_login login = {.expires_ms = node_believed_ms(c->node) + LOGIN_LIFETIME_MS_MAX,
                              .signature.p = signature,
                              .leaf = leaf_der(leaf)};
    struct bytes text = login_text(c->node->config->network, key_hash.p, login.expires_ms, storage);
    TRY(identity_sign(leaf_key(leaf), text, signature, &login.signature.len));
    return answer(c, &(struct message){.type = MESSAGE_LOGIN, .login = login});
}

/* ---- documents */

static int on_view(const struct call *c)
{
    return view_answer(c->node, c->who, &c->m->view_get, c->reply, c->arg);
}

static bool is_public_want(const struct msg_document_want *w)
{
    uint64_t from = 0;
    if (w->hash.len > 0)
        return bytes_is(w->type, WANT_HELD);
    return bytes_is(w->type, "root") ? root_pages_parse_name(w->name, &from) : bytes_is(w->type, "roster");
}

/* An invitation is enough for roots and the current roster. The answer to Introduce has them too, but it may lack the
 * middle of a long chain, and it repeats what the caller has. */
static bool asks_for_public(const struct msg_get_documents *g)
{
    for (size_t i = 0; i < g->wants.count; i++)
        if (!is_public_want(&g->wants.at[i]))
            return false;
    return g->wants.count > 0;
}

static void add_set_aside(struct store_txn *t, const struct msg_get_documents *g, struct msg_documents *m)
{
    size_t len = 0;
    for (size_t i = 0; i < m->notes.count; i++)
        len += m->notes.at[i].text.len;

    for (size_t i = 0; i < g->wants.count && m->notes.count < PAPERS_REPLY_MAX; i++) {
        struct bytes note;
        if (g->wants.at[i].hash.len != HASH_LEN || set_aside_note(t, g->wants.at[i].hash.p, &note) != 0)
            continue;

        len += note.len;
        if (len <= DOCUMENTS_LEN_MAX)
            m->notes.at[m->notes.count++].text = note;
    }
}

static int on_get_documents(const struct call *c)
{
    const struct msg_get_documents *g = &c->m->get_documents;
    struct msg_note notes[PAPERS_REPLY_MAX];
    struct message m = {.type = MESSAGE_DOCUMENTS, .documents.notes.at = notes};
    CLEANUP(buf_done) struct buf attestation;
    if (attestation_reply_find(c->node, g, &attestation))
        notes[m.documents.notes.count++] = (struct msg_note){buf_view(&attestation)};
    else
        papers_find(c->node->shelf, false, g->wants.at, g->wants.count, notes, &m.documents.notes.count);

    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    if ((c->who->rights & LOGIN_READ) != 0 && store_begin(c->node->store, false, &t, NULL) == 0)
        add_set_aside(t, g, &m.documents);

    return answer(c, &m);
}

static int on_publish(const struct call *c)
{
    if (import_aside_is_requested(c->who, &c->m->publish))
        return import_aside_start(c->node, &c->m->publish, c->reply, c->arg);
    return publish_start(c->context->host, &c->m->publish, c->who, c->reply, c->arg);
}

static int on_repair(const struct call *c)
{
    const struct session_host *host = c->context->host;
    return repair_request_start(host->visits, host->loop, c->who, &c->m->repair_ask, c->reply, c->arg);
}

/* ---- the node's state */

static int on_status(const struct call *c)
{
    return status_query_start(c->context->host->visits, c->context->sweep, &c->m->status_get, c->reply, c->arg);
}

static int on_users(const struct call *c)
{
    if ((c->who->rights & (LOGIN_AUDIT | LOGIN_ROLE | LOGIN_OWNER | LOGIN_PUBLISH)) == 0)
        return ERR_REFUSED;

    CLEANUP(buf_done) struct buf rows;
    refusals_write_users(c->node, c->m->health_get.users_of, &rows);
    if (!buf_ok(&rows))
        return ERR_NOMEM;
    return answer(c, &(struct message){.type = MESSAGE_HEALTH, .health.users = buf_view(&rows)});
}

static int on_issuers(const struct call *c)
{
    if ((c->who->rights & (LOGIN_AUDIT | LOGIN_ROLE)) == 0)
        return ERR_REFUSED;

    CLEANUP(buf_done) struct buf rows;
    refusals_write_issuers(c->node, &rows);
    if (!buf_ok(&rows))
        return ERR_NOMEM;
    return answer(c, &(struct message){.type = MESSAGE_HEALTH, .health.issuers = buf_view(&rows)});
}

static int on_health(const struct call *c)
{
    if (c->m->health_get.users_of.len > 0)
        return on_users(c);
    if (c->m->health_get.only_issuers != 0)
        return on_issuers(c);

    struct health *h = calloc(1, sizeof(*h));
    if (h == NULL)
        return ERR_NOMEM;

    health_fill(c->context->host->papers, c->mesh, c->who, h);
    c->reply(c->arg, &h->message, NULL);
    free(h);
    return 0;
}

static int on_margins(const struct call *c)
{
    return margins_query(c->node, c->mesh, &c->m->margins_get, c->reply, c->arg);
}

static int on_exposures(const struct call *c)
{
    return exposures_find(c->node, c->reply, c->arg);
}

struct ending_list {
    struct msg_ending at[ENDINGS_MAX];
    char names[ENDINGS_MAX][NAME_MAX_LEN + 1];
    size_t count;
};

static void add_ending(void *arg, const struct expiry_item *i, enum expiry_step)
{
    struct ending_list *l = arg;
    if (l->count == ENDINGS_MAX)
        return;

    WORDS_COPY(l->names[l->count], i->name);
    l->at[l->count] = (struct msg_ending){bytes_str(i->type), bytes_str(l->names[l->count]), i->version, i->expires_ms};
    l->count++;
}

static int on_endings(const struct call *c)
{
    struct ending_list *l = calloc(1, sizeof(*l));
    if (l == NULL)
        return ERR_NOMEM;

    expiry_monitor_each(c->context->host->expiry_monitor, c->node, add_ending, l);
    c->reply(c->arg, &(struct message){.type = MESSAGE_ENDINGS, .endings = {.endings = {l->at, l->count}}}, NULL);
    free(l);
    return 0;
}

/* ---- logs */

static int read_log(const struct call *c, struct bytes author, uint64_t from, uint64_t count)
{
    count = min_u64(count, ENTRIES_MAX);
    if (author.len == 0 || bytes_is(author, c->node->config->name))
        return c->node->log != NULL ? node_log_read(c->node->log, from, count, c->reply, c->arg) : ERR_NOT_FOUND;
    return c->mesh != NULL ? mesh_read(c->mesh, author, from, count, c->reply, c->arg) : ERR_NOT_FOUND;
}

static int on_entries(const struct call *c)
{
    return read_log(c, BYTES_NONE, c->m->entries_get.from, c->m->entries_get.count);
}

static int on_subtrees(const struct call *c)
{
    return c->mesh != NULL ? mesh_subtrees(c->mesh, &c->m->subtrees_get, c->reply, c->arg) : ERR_NOT_FOUND;
}

static int on_log_get(const struct call *c)
{
    return read_log(c, c->m->log_get.author, c->m->log_get.from, c->m->log_get.count);
}

static int on_heads(const struct call *c)
{
    return records_query_start(c->node, c->m, NULL, c->reply, c->arg);
}

static int on_records(const struct call *c)
{
    const bool sees_all = (c->who->rights & LOGIN_AUDIT) != 0;
    if (!sees_all && !c->who->has_key)
        return ERR_REFUSED;
    return records_query_start(c->node, c->m, sees_all ? NULL : c->who->key, c->reply, c->arg);
}

static int on_audit(const struct call *c)
{
    struct message m = {.type = MESSAGE_AUDIT};
    if (c->mesh == NULL)
        return ERR_NOT_FOUND;

    mesh_audit(c->mesh, &m.audit);
    return answer(c, &m);
}

static int on_forks(const struct call *c)
{
    return c->mesh != NULL ? mesh_forks(c->mesh, c->reply, c->arg) : ERR_NOT_FOUND;
}

static int on_history(const struct call *c)
{
    return history_query_start(c->node, &c->m->history_get, c->reply, c->arg);
}

/* ---- collateral */

static int on_collateral_get(const struct call *c)
{
    struct collateral_reply found;
    collateral_reply_with_missing(c->node, c->m, &found);
    return answer(c, &found.message);
}

static void on_imported(void *arg, const struct msg_collateral_taken *taken)
{
    struct call *c = arg;
    size_t count = 0;
    for (size_t i = 0; i < taken->outcomes.count; i++)
        count += taken->outcomes.at[i].is_new;

    if (count > 0)
        log_info("%zu new items of collateral were imported", count);

    c->reply(c->arg, &(struct message){.type = MESSAGE_COLLATERAL_TAKEN, .collateral_taken = *taken}, NULL);
    free(c);
}

/* A node keeps an item at least until it expires, and anybody can make items under a root of their own (snp_keys.c). So
 * a signer may send only the kinds of items whose number is limited for each signer, and an owner has a quota. */
static bool may_import(const struct call *c)
{
    const struct msg_collateral *m = &c->m->collateral;
    if ((c->who->rights & (LOGIN_PUBLISH | CALLER_LOCAL)) != 0)
        return true;

    for (size_t i = 0; i < m->items.count; i++)
        if (!bytes_is(m->items.at[i].format, BUILD_ITEM_FORMAT) && !bytes_is(m->items.at[i].format, ISSUER_KEYS_FORMAT))
            return false;
    return true;
}

static int on_import(const struct call *c)
{
    if (!may_import(c))
        return ERR_REFUSED;

    struct call *kept = malloc(sizeof(*kept));
    if (kept == NULL)
        return ERR_NOMEM;
    *kept = *c;

    const uint8_t *owner = (c->who->rights & (LOGIN_ROLE | CALLER_LOCAL)) == 0 ? c->who->key : NULL;
    int rc = collateral_batch_start(c->context->collateral_batches, &c->m->collateral, owner, on_imported, kept);
    if (rc != 0)
        free(kept);
    return rc;
}

/* ---- the table */

#define READS_DOCUMENTS (LOGIN_READ | LOGIN_INVITED | CALLER_MEMBER)

static const struct row {
    enum message_type type;
    unsigned rights;                  /* the caller needs one of them */
    int (*own)(const struct call *c); /* a handler in this file, or */
    caller_handler other;             /* one in another directory */
} table[] = {
    {MESSAGE_INTRODUCE, CALLER_INTRODUCED, on_introduce, NULL},
    {MESSAGE_LOGIN, CALLER_INTRODUCED, on_login, NULL},
    {MESSAGE_LOGIN_GET, CALLER_LOCAL, on_login_get, NULL},
    {MESSAGE_VIEW_GET, READS_DOCUMENTS, on_view, NULL},
    {MESSAGE_GET_DOCUMENTS, READS_DOCUMENTS, on_get_documents, NULL},
    {MESSAGE_SECRETS_GET, LOGIN_READ | CALLER_MEMBER, NULL, sync_answer_secrets},
    {MESSAGE_FEED_GET, CALLER_MEMBER, NULL, sync_answer_feed},
    /* A key that replaces a lost status key is only invited until it has published the root that names it. */
    {MESSAGE_PUBLISH, LOGIN_PUBLISH | LOGIN_OWNER | LOGIN_INVITED | CALLER_LOCAL, on_publish, NULL},
    /* node/coordination checks the rights for each number and topic. */
    {MESSAGE_RESERVE, CALLER_INTRODUCED, NULL, coordination_handle},
    {MESSAGE_LEASE, CALLER_INTRODUCED, NULL, coordination_handle},
    {MESSAGE_ITEM_PUT, CALLER_INTRODUCED, NULL, coordination_handle},
    {MESSAGE_ITEMS_GET, CALLER_INTRODUCED | CALLER_LOCAL, NULL, coordination_handle},
    {MESSAGE_ITEM_DELETE, CALLER_INTRODUCED, NULL, coordination_handle},
    {MESSAGE_PAYLOAD_PUT, LOGIN_OWNER, NULL, payloads_put},
    {MESSAGE_PAYLOAD_GET, LOGIN_READ | CALLER_WORKLOAD | CALLER_MEMBER, NULL, payloads_get},
    {MESSAGE_PAYLOADS_GET, LOGIN_READ, NULL, payloads_list},
    {MESSAGE_REPAIR_ASK, LOGIN_READ, on_repair, NULL}, /* every action but CHECK needs the right to publish */
    {MESSAGE_STATUS_GET, LOGIN_READ, on_status, NULL},
    {MESSAGE_HEALTH_GET, LOGIN_READ, on_health, NULL},
    {MESSAGE_MARGINS_GET, LOGIN_READ, on_margins, NULL},
    {MESSAGE_EXPOSURES_GET, LOGIN_READ, on_exposures, NULL},
    {MESSAGE_ENDINGS_GET, LOGIN_READ, on_endings, NULL},
    {MESSAGE_ENTRIES_GET, LOGIN_READ, on_entries, NULL},
    {MESSAGE_LOG_GET, LOGIN_READ, on_log_get, NULL},
    {MESSAGE_SUBTREES_GET, LOGIN_READ, on_subtrees, NULL},
    {MESSAGE_HEADS_GET, LOGIN_READ, on_heads, NULL},
    {MESSAGE_AUDIT_GET, LOGIN_READ, on_audit, NULL},
    {MESSAGE_FORKS_GET, LOGIN_READ, on_forks, NULL},
    {MESSAGE_HISTORY_GET, LOGIN_READ, on_history, NULL},
    {MESSAGE_EXPLAIN_GET, LOGIN_AUDIT | LOGIN_OWNER, on_records, NULL},
    {MESSAGE_SALTS_GET, LOGIN_AUDIT | LOGIN_OWNER, on_records, NULL},
    {MESSAGE_DENIALS_GET, LOGIN_AUDIT | LOGIN_OWNER, on_records, NULL},
    {MESSAGE_COLLATERAL_LIST_GET, LOGIN_READ | CALLER_MEMBER, on_collateral_get, NULL},
    {MESSAGE_COLLATERAL_GET, LOGIN_READ | CALLER_MEMBER, on_collateral_get, NULL},
    {MESSAGE_COLLATERAL, LOGIN_PUBLISH | LOGIN_BUILDS | CALLER_LOCAL, on_import, NULL},
};

static const struct row *find_row(enum message_type type)
{
    for (size_t i = 0; i < COUNT_OF(table); i++)
        if (table[i].type == type)
            return &table[i];
    return NULL;
}

unsigned requests_rights(enum message_type type)
{
    const struct row *row = find_row(type);
    return row != NULL ? row->rights : 0;
}

static int start_handler(const struct row *row, const struct call *c)
{
    if (row->other != NULL)
        return row->other(c->node, c->who, c->m, c->reply, c->arg);
    return row->own(c);
}

static int start_with_deltas(const struct row *row, struct call c)
{
    struct deltas_call *decoded = NULL;
    TRY(deltas_begin(c.node, c.m, c.reply, c.arg, &decoded));
    c.m = &decoded->request;
    c.reply = deltas_reply;
    c.arg = decoded;

    const int rc = start_handler(row, &c);
    if (rc != 0)
        deltas_free(decoded);
    return rc;
}

int requests_start(const struct request_context *x, const struct caller *who, const struct message *m,
                   caller_reply reply, void *arg)
{
    const struct row *row = find_row(m->type);
    if (row == NULL)
        return ERR_ORDER;

    const bool is_public = m->type == MESSAGE_GET_DOCUMENTS && asks_for_public(&m->get_documents);
    const unsigned sufficient = row->rights | (is_public ? CALLER_INTRODUCED : 0);
    if ((who->rights & sufficient) == 0 && !mutant("REQUEST_RIGHTS"))
        return ERR_REFUSED;

    const struct call c = {x, x->node, x->host->visits->mesh, who, m, reply, arg};
    if (deltas_are_used(who, m))
        return start_with_deltas(row, c);
    return start_handler(row, &c);
}
