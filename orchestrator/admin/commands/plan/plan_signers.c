/* plan_signers: compares the owners of a prefix with the policy role, and with the owners who sign in any case. */
#include "orchestrator/admin/commands/plan/plan_signers.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"

static bool has_all_holders_of(const struct root *root, const struct root_owner *o, const struct root_owner *other)
{
    const struct note_key *holders[TEAM_MEMBERS_MAX];
    const size_t count = team_members(root, other, TEAM_HOLDER, holders);
    for (size_t i = 0; i < count; i++)
        if (!plan_is_member(root, o, TEAM_HOLDER, holders[i]->public))
            return false;
    return true;
}

bool plan_signers_include(const struct planning *p, json_t *prefixes, const struct root_owner *o)
{
    const struct root *root = &plan_final_root(p)->root;
    const struct role_keys *role = &root->role[ROLE_POLICY];
    size_t other_count = 0;
    for (size_t i = 0; i < role->count; i++)
        other_count += !plan_is_member(root, o, TEAM_HOLDER, role->keys[i].public);

    bool is_implied = other_count < role->threshold;
    for (EACH_MEMBER(i, prefixes)) {
        const struct root_owner *target = root_find_prefix(root, json_object_iter_key(i));
        is_implied |= target != NULL && has_all_holders_of(root, o, target);
    }
    return is_implied;
}

bool plan_signers_needs_more(const struct planning *p, json_t *prefixes, const struct document *policy)
{
    const struct root *root = &plan_final_root(p)->root;
    for (size_t k = 0; k < policy->policy.owner_count; k++) {
        size_t count = 0;
        for (const struct root_owner *o = root->owners; o != NULL && o < root->owners + root->owner_count; o++) {
            if (!policy_approvers_needs_owner(policy, o) || !root_owner_has_key(o, policy->policy.owners[k].public))
                continue;
            if (!plan_signers_include(p, prefixes, o))
                return true;
            count++;
        }
        if (count == 0)
            return true;
    }
    return false;
}
