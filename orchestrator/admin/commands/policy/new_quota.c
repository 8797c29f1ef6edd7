/* new_quota: counts every HSM node for the limit, because a secret that is put during an outage gets other members. */
#include "orchestrator/admin/commands/policy/new_quota.h"
#include "common/base/minmax.h"
#include "common/base/yaml.h"
#include "common/factors/quota.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/analysis/policy_fit.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdlib.h>

/* Openings go on until fewer than `need` members have a grant left, and each uses `need` grants. */
static uint64_t count_certain(size_t members, size_t need, uint64_t count)
{
    return members < need ? 0 : max_u64(count, ((members - need + 1) * count + need - 1) / need);
}

static size_t count_members(const struct new_defaults *network, const struct document *policy, size_t stage)
{
    const struct members_request request = {.policy = policy, .roster = network->roster, .status = network->status};
    struct seal_stage *stages = alloc_zeroed(STAGES_ALL_MAX, sizeof(*stages));
    size_t count = 0;
    const size_t members = members_choose(&request, stages, &count, &(struct err){0}) == 0 ? stages[stage].count : 0;
    free(stages);
    return members;
}

int new_quota_divide(const struct new_defaults *network, const struct document *policy, const char *limit,
                     struct new_quota *ret, struct err *err)
{
    uint64_t most = 0;
    if (text_u64(limit, "the limit", 1, QUOTA_COUNT_MAX, &most, err) != 0)
        return ERR_USAGE;
    if (network->roster == NULL || network->status == NULL)
        return err_set(err, ERR_USAGE,
                       "the limit is divided among the nodes, which only a connected machine knows. Leave it out, and "
                       "add the factor `quota` to the file");

    struct new_quota q = {.stage = 0};
    for (size_t i = 0; i < network->roster->roster.count; i++)
        q.node_count += (network->roster->roster.nodes[i].roles & NODE_HSM) != 0;
    if (q.node_count == 0)
        return err_set(err, ERR_USAGE, "the network has no HSM node yet");

    /* The stage that needs most nodes loses least by the division. */
    const struct policy_template *t = policy->policy.templates;
    for (size_t i = 0; i < t->stage_count; i++)
        if (t->stages[i].need > t->stages[q.stage].need)
            q.stage = i;

    const size_t need = t->stages[q.stage].need;
    q.count = min_u64(((most + 1) * need - 1) / q.node_count, most);
    q.most = q.count * q.node_count / need;
    if (q.count == 0)
        return err_set(err, ERR_USAGE, "each of the %zu HSM nodes counts alone, so the lowest limit is %zu",
                       q.node_count, q.node_count / need);

    const size_t members = count_members(network, policy, q.stage);
    q.certain = count_certain(members, need, q.count);
    if (!policy_first_is_for_keys(&policy->policy) &&
        policy_fit_tolerance(policy, network->roster, network->status) > 0)
        q.certain_down = count_certain(members - 1, need, q.count);
    *ret = q;
    return 0;
}
