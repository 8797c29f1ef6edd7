/* policy_first: puts a shape's stages below the keys that every first policy has. */
#include "orchestrator/admin/analysis/policy_first.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/client/empty_stage.h"

#define KEY_OPERATION "sign"

json_t *policy_first_rules(const struct policy_first *first)
{
    json_auto_t *nobody = json_pack("{s[{s{s[s]}}{s{s[s]}}]}", "all", "device_name", "patterns", EMPTY_STAGE_NAME,
                                    "device_name", "patterns", EMPTY_STAGE_OTHER_NAME);
    json_t *factors = first->factors != NULL ? first->factors : nobody;

    json_auto_t *rules =
        json_pack("{ss ss ss s[s] s[o] ss ss}", "enfilade", "policy/v1", "network", first->network, "name", first->name,
                  "operations", first->is_for_keys ? KEY_OPERATION : "open", "owners", policy_body_key(first->owner),
                  "chain_lifetime_s", "86400", "repair", "allowed");
    return policy_shape_apply(&first->shape, factors, factors, rules) ? json_incref(rules) : NULL;
}

bool policy_first_awaits_owner(const struct document *policy)
{
    const struct policy_prefix claim = policy_prefix_of(policy);
    return claim.is_claimed && !claim.is_further &&
           !policy_owners_has_signed(policy, policy->policy.owners->public, claim.text) &&
           policy_devices_admits_nobody(policy);
}

static bool is_written_for(const struct document *policy, const struct root_owner *o, const struct document *roster)
{
    struct policy_first first = {.network = policy->network, .name = policy->name, .owner = &o->key};
    if (policy_shape_choose(roster, NULL, &first.shape, &(struct err){0}) != 0)
        return false;

    json_auto_t *expected = policy_first_rules(&first);
    json_auto_t *actual = policy_draft_tree(policy);
    return json_equal(expected, actual) || mutant("EMPTY_POLICY");
}

bool policy_first_is_being_replaced(const struct roster *roster, const char *node)
{
    for (size_t i = 0; i < roster->successor_count; i++)
        if (str_equal(roster->successors[i].replaced, node))
            return true;
    return false;
}

/* Returns a shallow copy of the roster, without the nodes that have a successor in it. */
static struct document without_replaced_nodes(const struct document *roster, struct arena *memory)
{
    const struct roster *all = &roster->roster;
    struct document rest = *roster;
    rest.roster.nodes = alloc_in(memory, all->count + 1, sizeof(*all->nodes));
    rest.roster.count = 0;

    for (size_t i = 0; i < all->count; i++)
        if (!policy_first_is_being_replaced(all, all->nodes[i].name))
            rest.roster.nodes[rest.roster.count++] = all->nodes[i];
    return rest;
}

bool policy_first_is_empty(const struct document *policy, const struct root *root, const struct document *roster)
{
    const struct policy_prefix claim = policy_prefix_of(policy);
    const struct root_owner *o = root_find_prefix(root, claim.text);
    if (!policy_prefix_is_own(&claim) || o == NULL || !policy_devices_admits_nobody(policy))
        return false;

    CLEANUP(arena_done) struct arena memory = {0};
    const struct document later = without_replaced_nodes(roster, &memory);
    return is_written_for(policy, o, roster) || is_written_for(policy, o, &later);
}

bool policy_first_is_for_keys(const struct policy *policy)
{
    return policy->operation_count == 1 && str_equal(policy->operations[0], KEY_OPERATION);
}
