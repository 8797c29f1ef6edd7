/* next_policy: plans a put without options, and accepts it only if it leads to the fitted policy. */
#include "orchestrator/admin/commands/secret/reseal/next_policy.h"
#include "orchestrator/admin/analysis/access_subjects.h"
#include "orchestrator/admin/analysis/next_readers.h"
#include "orchestrator/admin/analysis/policy_prefix.h"

bool next_policy_is_due(const struct document *policy, const struct envelope *e)
{
    return policy_prefix_of(policy).is_old && e->secret_name[0] != '\0' && !put_plan_is_special(e);
}

int next_policy_plan(struct put *p, const struct document *envelope, struct err *err)
{
    const struct envelope *e = &envelope->envelope;
    p->name = e->secret_name;
    TRY(put_version_plan(p, err));

    const struct document *current = p->plan.held.current;
    if (current == NULL || !hash_equal(current->envelope.dek_commitment, e->dek_commitment))
        return err_set(err, ERR_STALE, "it is no longer the current version of %s", p->name);
    if (!put_plan_is_move(&p->plan))
        return err_set(err, ERR_POLICY,
                       "it stays under policy %s, because the name's prefix has no fitted policy in its place that is "
                       "in force and that one of its owners has signed. See `enfilade network status`",
                       e->policy_name);

    TRY(put_version_check_rules(p, err));
    TRY(access_subjects_check_name(&p->plan.policy->policy, p->name, err));
    if (p->choices.allows_outage)
        TRY(next_readers_check(p->remote->shelf, current, &p->plan.outline, true, err));
    return inherited_confirm(&p->notice.needs_answer, err);
}
