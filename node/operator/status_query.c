/* status_query: tries a write on the store's thread, and then builds the Status message. */
#include "node/operator/status_query.h"
#include "common/base/macros.h"
#include "node/base/backup_state.h"
#include "node/coordination/coordination.h"
#include "node/coordination/reservation.h"
#include "node/operator/health.h"
#include "node/release/visit_approvals.h"
#include "node/replication/mesh.h"
#include "node/replication/scrub.h"
#include "proto/status_get.h"
#include <stdio.h>
#include <stdlib.h>

#define VERSIONS_MAX 2048u

struct query {
    struct worker_job job;
    const struct visits *visits;
    struct err disk; /* code 0: the store accepts writes */
    struct msg_document_version versions[VERSIONS_MAX];
    size_t version_count;
    bool lists_secrets, lists_policies;
    uint64_t most_secrets;
    caller_reply reply;
    void *arg;
};

static void add_version(void *arg, struct document *d)
{
    struct query *q = arg;
    const bool is_of_secret = document_type_info(d->type)->is_of_secret;
    if ((is_of_secret && !q->lists_secrets) || (d->type == DOCUMENT_POLICY && !q->lists_policies))
        return;

    if (q->version_count < VERSIONS_MAX - 1 || d->type == DOCUMENT_STATUS) /* the last place is kept for it */
        q->versions[q->version_count++] = (struct msg_document_version){
            bytes_str(document_type_name(d->type)), bytes_str(d->name), d->version, BYTES_OF(d->hash)};
}

static const char *describe_ledger(const struct mesh *m, char ret[ERR_TEXT_MAX + 16])
{
    char words[ERR_TEXT_MAX] = "";
    if (m != NULL)
        mesh_words(m, words);
    (void)snprintf(ret, ERR_TEXT_MAX + 16, "%s%s%s", m != NULL ? mesh_state(m) : "", words[0] != '\0' ? ": " : "",
                   words);
    return ret;
}

static void finish(struct query *q)
{
    struct node *n = q->visits->node;
    struct mesh *mesh = q->visits->mesh;
    const struct document *status = shelf_status(n->shelf);

    struct backup_state backups;
    backup_state_read(n->config, &backups);
    struct msg_counter counters[] = {
#define NODE_COUNTER(name) {bytes_str(#name), n->counters.name},
        NODE_COUNTERS(NODE_COUNTER)
#undef NODE_COUNTER
            {bytes_str("unverified"), scrub_left(mesh)},
        {bytes_str("clock_jumped"), node_clock_has_jumped(n)},
        {bytes_str("clock_reset_index"), n->log != NULL ? node_log_order(n->log).reset_index : 0},
        {bytes_str("approvals_waiting"), visit_approvals_count_waiting(q->visits)},
        {bytes_str("closed_secrets"), n->closed_count},
        {bytes_str("owner_names_percent"), 100 * q->most_secrets / RESERVATION_SECRETS_MAX},
        {bytes_str("join_requests_percent"), coordination_join_percent(n)},
        {bytes_str("believed_time_ms"), node_believed_ms(n)},
        {bytes_str("backup_time_ms"), backups.data_ms},
        {bytes_str("backup_fault_ms"), backups.fault_ms},
        {bytes_str("keys_unsaved"), backup_state_keys(&backups, n) == BACKUP_KEYS_UNSAVED},
        {bytes_str("keys_left_to_vendor"), backup_state_lacks_token(&backups)},
        {bytes_str("counts_fault"), n->counts_fault},
        {bytes_str("store_fault"), health_store_fault(n, &q->disk, NULL) != 0},
    };

    uint8_t root[HASH_LEN] = {0};
    char ledger[ERR_TEXT_MAX + 16];
    shelf_each(n->shelf, add_version, q);
    struct message m = {.type = MESSAGE_STATUS,
                        .status = {.network = bytes_str(n->config->network),
                                   .node = bytes_str(n->config->name),
                                   .role = bytes_str(n->config->hsm ? "hsm" : "config"),
                                   .version = bytes_str(ENFILADE_VERSION),
                                   .uptime_ms = clock_monotonic_ms(&n->clock) - n->started_ms,
                                   .token = bytes_str(n->token != NULL ? n->token->health(n->token) : "none"),
                                   .documents = {q->versions, q->version_count},
                                   .counters = {counters, COUNT_OF(counters)},
                                   .ledger = bytes_str(describe_ledger(mesh, ledger)),
                                   .status_expires_ms = status != NULL ? status->expires_ms : 0}};

    if (n->log != NULL) {
        node_log_head(n->log, &m.status.tree_size, root);
        m.status.root_hash = BYTES_OF(root);
    }
    struct err refusal = n->token_fault;
    if (refusal.code != 0 || health_refusal(n, mesh, &q->disk, &refusal) != 0)
        m.status.refuses = bytes_str(refusal.text);

    q->reply(q->arg, &m, NULL);
    free(q);
}

/* The write is aborted. It only shows whether a grant would find room. */
static void try_write(struct worker_job *job)
{
    struct query *q = (struct query *)job;
    struct store_txn *t = NULL;
    if (store_check_writes(q->visits->node->store, &q->disk) != 0)
        return;

    if (store_begin(q->visits->node->store, true, &t, &q->disk) == 0) {
        q->most_secrets = reservation_most_secrets(t);
        (void)!store_put(t, STORE_META, bytes_str("room"), bytes_str("?"), false, &q->disk);
    }
    store_abort(t);
}

static void on_tried(struct worker_job *job, [[maybe_unused]] bool cancelled)
{
    finish((struct query *)job);
}

int status_query_start(const struct visits *visits, const struct sweep *sweep, const struct msg_status_get *request,
                       caller_reply reply, void *arg)
{
    struct query *q = calloc(1, sizeof(*q));
    if (q == NULL)
        return ERR_NOMEM;

    q->job = (struct worker_job){.run = try_write, .done = on_tried};
    q->visits = visits;
    q->lists_secrets = request->without_secrets == 0;
    q->lists_policies = request->without_secrets < STATUS_WITHOUT_POLICIES;
    q->reply = reply;
    q->arg = arg;

    if (sweep->late_ticks > 0) { /* the store's thread is stuck, and the job would wait behind it */
        q->disk = sweep->disk;
        finish(q);
    } else if (worker_submit(visits->node->store_thread, &q->job) != 0) {
        free(q);
        return ERR_BUSY;
    }
    return 0;
}
