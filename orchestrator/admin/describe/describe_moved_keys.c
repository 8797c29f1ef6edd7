/* describe_moved_keys: warns that a node on a new host may lack signing keys.
 *
 * That node serves only after the change, so nobody can ask it yet which keys it has. */
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/describe/describe_inside.h"

static struct access_names list_moved_nodes(const struct change *c)
{
    struct access_names names = {.count = 0};
    const struct roster *last = &change_last_roster(c)->roster;
    for (const struct roster_node *n = last->nodes; n < last->nodes + last->count; n++) {
        const struct roster_node *old = roster_find(shelf_roster(c->base), bytes_str(n->name));
        if (old != NULL && (n->roles & NODE_HSM) != 0 && !str_equal(old->addresses[0], n->addresses[0]))
            access_names_add(&names, n->name);
    }
    return names;
}

static bool allows_signing(const struct document *policy)
{
    for (size_t i = 0; policy != NULL && i < policy->policy.operation_count; i++)
        if (str_equal(policy->policy.operations[i], "sign"))
            return true;
    return false;
}

void describe_moved_keys(const struct change *c, const struct shelf *live, struct change_words *w)
{
    const struct access_names nodes = list_moved_nodes(c);
    if (nodes.count == 0)
        return;

    struct access_names policies = {.count = 0};
    const struct status *status = &c->base_status->status;
    for (const struct status_entry *e = status->documents; e < status->documents + status->document_count; e++)
        if (allows_signing(describe_find_policy(c->base, live, e)))
            access_names_add(&policies, e->name);

    if (policies.count > 0)
        change_words_add(
            w, WORDS_WARNINGS,
            "If %s %s restored, any signing key of policy %s that is newer than the backup is missing there. "
            "Keep the old host and all its backups until `enfilade network status` names no missing key.",
            access_names_describe(&nodes).text, nodes.count == 1 ? "was" : "were",
            access_names_describe(&policies).text);
}
