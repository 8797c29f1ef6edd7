/* closed: reads halts and expiry dates from the documents, and asks the nodes about the factors. */
#include "orchestrator/admin/commands/secret/closed.h"
#include "common/admission/closure.h"
#include "common/admission/rules.h"
#include "orchestrator/admin/remote/remote_early.h"
#include "orchestrator/cli/cli.h"
#include "proto/level.h"

static const struct message question = {.type = MESSAGE_HEALTH_GET};

/* Returns NULL if the node cannot tell. */
static struct message *ask(struct remote *r, struct remote_node *node)
{
    struct message *m = NULL;
    if (node->is_voter && node->view != NULL && node->level >= LEVEL_VERDICT)
        (void)!remote_ask(r, node, &question, MESSAGE_HEALTH, &m, &(struct err){0});
    return m;
}

void closed_ask_early(struct remote *r)
{
    remote_early_ask(r, &question, MESSAGE_HEALTH, 1);
}

bool closed_is_any_policy(struct remote *r)
{
    struct message *m = NULL;
    for (size_t i = 0; i < r->count && m == NULL; i++)
        m = ask(r, r->nodes[i]);

    const bool is_any = m != NULL && m->health.closures.count > 0;
    message_free(m);
    return is_any;
}

/* One node that reports no closure is enough, because the others may only lack the newest collateral. */
static int ask_nodes(struct remote *r, const struct envelope *e, struct err *err)
{
    struct err found = {.code = 0};
    for (size_t i = 0; i < r->count; i++) {
        struct message *m = (r->nodes[i]->roles & NODE_HSM) != 0 ? ask(r, r->nodes[i]) : NULL;
        if (m == NULL)
            continue;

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

int closed_check(struct remote *r, const struct document *policy, const struct document *envelope, bool asks_nodes,
                 struct err *err)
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

    return asks_nodes ? ask_nodes(r, &envelope->envelope, err) : 0;
}
