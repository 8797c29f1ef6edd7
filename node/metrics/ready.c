/* ready: health_refusal, with what only the server knows. */
#include "node/metrics/ready.h"
#include "node/operator/health.h"

/* A policy that the node lacks counts as open: a workload may bring it. */
static int check_policies(const struct shelf *s, uint64_t now_ms, struct err *err)
{
    const struct document *status = shelf_find(s, DOCUMENT_STATUS, BYTES_NONE);
    bool has_halted = false;
    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        if (e->type != DOCUMENT_POLICY)
            continue;
        const struct document *policy = shelf_find_hash(s, DOCUMENT_POLICY, e->hash);
        if (status_halts(status, BYTES_NONE, bytes_str(e->name)))
            has_halted = true;
        else if (policy == NULL || policy->expires_ms > now_ms)
            return 0;
    }
    if (has_halted)
        return err_set(err, ERR_HALTED,
                       "every policy is halted by the status document, or expired");
    return err_set(err, ERR_POLICY, "no policy is in force: sign one, then a status that names it");
}

static int check_documents(const struct node *n, struct err *err)
{
    uint64_t now_ms = 0;
    TRY(node_now(n, &now_ms, err));
    TRY(shelf_fresh(n->shelf, now_ms, err));
    const struct document *roster = shelf_find(n->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    if (roster_find(roster, bytes_str(n->config->name)) == NULL)
        return err_set(err, ERR_REVOKED, "this node is not in the roster any more");
    return n->config->hsm ? check_policies(n->shelf, now_ms, err) : 0;
}

int ready_check(const struct watched *w, struct err *err)
{
    const struct node *n = w->node;
    bool is_broken = n->log != NULL && node_log_broken(n->log) != NULL;
    if (n->draining)
        return err_set(err, ERR_UNAVAILABLE, "stopping");
    if (n->config->hsm && !pulse_is_well(w->pulse))
        return err_set(err, ERR_TOKEN, "the token does not work: see the log of enfilade-tokend");
    if (!*w->is_listening && !is_broken)
        return err_set(err, ERR_UNAVAILABLE, "starting: %s", w->waits_for);
    if (n->config->hsm)
        TRY(health_refusal(n, w->visits->mesh, &w->sweep->disk, err));
    return check_documents(n, err);
}
