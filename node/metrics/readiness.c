/* readiness: combines health_refusal with the state of the server, the token and the policies. */
#include "node/metrics/readiness.h"
#include "common/documents/audit_levels.h"
#include "node/operator/health.h"

/* The messages omit the policy's name, because any local user can read them. */
static int check_policy(const struct metrics_sources *w, const struct document *status, const struct status_entry *e,
                        uint64_t now_ms, struct err *err)
{
    const struct document *d = shelf_find_hash(w->node->shelf, DOCUMENT_POLICY, e->hash);
    if (status_halts(status, BYTES_NONE, bytes_str(e->name)))
        return err_set(err, ERR_HALTED, "no policy is usable: halted by the status document");
    if (d == NULL) /* a workload can supply the missing policy */
        return 0;

    if (d->expires_ms <= now_ms)
        return err_set(err, ERR_EXPIRED,
                       "no policy is usable: renew those that have expired with `enfilade plan --renew`");
    enum audit_level weakest = audit_levels_weakest(audit_levels_of_policy(d));
    return weakest != AUDIT_LOCAL ? mesh_would_confirm(w->visits->mesh, weakest, err) : 0;
}

/* One usable policy is enough. */
static int check_policies(const struct metrics_sources *w, uint64_t now_ms, struct err *err)
{
    const struct document *status = shelf_status(w->node->shelf);
    int rc = err_set(err, ERR_POLICY, "the status lists no policy: sign a policy, and then a status that lists it");
    for (size_t i = 0; rc != 0 && i < status->status.document_count; i++)
        if (status->status.documents[i].type == DOCUMENT_POLICY)
            rc = check_policy(w, status, &status->status.documents[i], now_ms, err);
    return rc;
}

static int check_documents(const struct metrics_sources *w, struct err *err)
{
    const struct node *n = w->node;
    uint64_t now_ms = 0;
    TRY(node_now(n, &now_ms, err));
    TRY(shelf_fresh(n->shelf, now_ms, err));

    const struct document *roster = shelf_roster(n->shelf);
    if (roster_find(roster, bytes_str(n->config->name)) == NULL)
        return err_set(err, ERR_REVOKED, "this node has been removed from the roster");
    return n->config->hsm ? check_policies(w, now_ms, err) : 0;
}

int readiness_check(const struct metrics_sources *w, struct err *err)
{
    const struct node *n = w->node;
    bool is_broken = n->log != NULL && node_log_broken(n->log) != NULL;
    if (n->draining)
        return err_set(err, ERR_UNAVAILABLE, "stopping");
    if (n->config->hsm && !token_monitor_is_healthy(w->token_monitor))
        return err_set(err, ERR_TOKEN, "the token does not work: see the log of enfilade-tokend");
    if (!*w->is_listening && !is_broken)
        return err_set(err, ERR_UNAVAILABLE, "starting: %s", w->waits_for);

    TRY(health_refusal(n, w->visits->mesh, &w->sweep->disk, err));
    return check_documents(w, err);
}
