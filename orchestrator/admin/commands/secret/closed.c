/* closed: reads halts and expiry dates from the documents, and asks the nodes about the factors. */
#include "orchestrator/admin/commands/secret/closed.h"
#include "common/admission/closure.h"
#include "common/admission/rules.h"
#include "orchestrator/cli/cli.h"
#include "proto/level.h"

/* One node that reports no closure is enough, because the others may only lack the newest collateral. */
static int ask_nodes(struct remote *r, const struct envelope *e, struct err *err)
{
    struct err found = {.code = 0};
    for (size_t i = 0; i < r->count; i++) {
        struct remote_node *node = r->nodes[i];
        if (node->view == NULL || node->level < LEVEL_VERDICT || (node->roles & NODE_HSM) == 0)
            continue;

        struct message *m = NULL;
        if (remote_ask(r, node, &(struct message){.type = MESSAGE_HEALTH_GET}, MESSAGE_HEALTH, &m, &(struct err){0}) !=
            0)
            return 0;

        const struct closure_list all = {m->health.closures.at, m->health.closures.count};
        const struct msg_closure *c = closure_of_envelope(all, e);
        const bool is_closed = c != NULL && c->cause.len > 0;
        if (is_closed)
            (void)err_set(&found, ERR_POLICY, "nobody can pass policy %s: %.*s", e->policy_name, (int)c->cause.len,
                          (const char *)c->cause.p);
        message_free(m);
        if (!is_closed)
            return 0;
    }

    *err = found;
    return found.code;
}

int closed_check(struct remote *r, const struct document *policy, const struct document *envelope, struct err *err)
{
    const struct document *status = shelf_last_status(r->shelf);
    if (status != NULL)
        TRY(rules_not_halted(status, policy->name, err));

    const uint64_t now_ms = cli_now_s_ms();
    if (policy->expires_ms <= now_ms)
        return err_set(err, ERR_EXPIRED, "policy %s has expired", policy->name);
    if (envelope->expires_ms <= now_ms)
        return err_set(err, ERR_EXPIRED, "its envelope has expired");
    if (status != NULL && status->expires_ms <= now_ms)
        return err_set(err, ERR_STATUS, "the network's status has expired; start the signer");

    return ask_nodes(r, &envelope->envelope, err);
}
