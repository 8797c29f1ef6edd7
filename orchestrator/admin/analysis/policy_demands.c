/* policy_demands: takes both trees of factors apart until the solver can compare single factors.
 *
 * The solver cannot take the whole trees. It compares one stage with another, for all workloads, and ignores quotas. */
#include "orchestrator/admin/analysis/policy_demands.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/factors/device.h"
#include "common/factors/quota.h"
#include "common/factors/requester.h"
#include "orchestrator/admin/base/time_zones.h"

struct question {
    const char *workload;
    struct span when;
};

static bool is_as_low(const struct quota_terms *q, const struct quota_terms *other)
{
    return q != NULL && q->per == other->per && q->window_ms == other->window_ms && q->count <= other->count;
}

/* The solver compares only who approves. */
static bool is_as_brief(const struct approvals_terms *t, const struct approvals_terms *other)
{
    return t != NULL && t->within_ms <= other->within_ms && t->standing_uses <= other->standing_uses &&
           t->standing_lifetime_ms <= other->standing_lifetime_ms;
}

/* Each factor is a leaf or an `at_least`. */
static bool implies_part(const struct question *q, const struct factor *given, const struct factor *wanted)
{
    if (quota_of(wanted) != NULL)
        return is_as_low(quota_of(given), quota_of(wanted));
    if (approvals_in(wanted) != NULL && !is_as_brief(approvals_in(given), approvals_in(wanted)))
        return false;

    CLEANUP(hypothetical_done) struct hypothetical example = {};
    return solver_admits_more(given, wanted, q->when, &example) == ANSWER_NO;
}

static bool is_decided_by_name(const struct question *q, const struct factor *given, const struct factor *wanted)
{
    if (q->workload == NULL)
        return false;

    const bool is_name = wanted->type == &device_name_factor && !device_name_is_spiffe(wanted);
    return !requester_may_meet(given, q->workload) || (is_name && requester_may_meet(wanted, q->workload));
}

static bool implies(const struct question *q, const struct factor *given, const struct factor *wanted)
{
    if (is_decided_by_name(q, given, wanted))
        return true;

    /* These two forms hold only if each of their parts does. */
    bool holds = true;
    if (wanted->kind == FACTOR_ALL) {
        for (size_t i = 0; holds && i < wanted->child_count; i++)
            holds = implies(q, given, &wanted->children[i]);
        return holds;
    }
    if (given->kind == FACTOR_ANY) {
        for (size_t i = 0; holds && i < given->child_count; i++)
            holds = implies(q, &given->children[i], wanted);
        return holds;
    }

    holds = given->kind != FACTOR_ALL && wanted->kind != FACTOR_ANY && implies_part(q, given, wanted);
    for (size_t i = 0; !holds && wanted->kind == FACTOR_ANY && i < wanted->child_count; i++)
        holds = implies(q, given, &wanted->children[i]);
    for (size_t i = 0; !holds && given->kind == FACTOR_ALL && i < given->child_count; i++)
        holds = implies(q, &given->children[i], wanted);
    return holds;
}

/* Returns the factor `all` with the factors of each stage, which it keeps in `children`. */
static struct factor join_stages(const struct policy_template *t, struct factor children[static STAGE_MAX])
{
    for (size_t i = 0; i < t->stage_count; i++)
        children[i] = t->stages[i].factors;
    return (struct factor){.kind = FACTOR_ALL, .children = children, .child_count = t->stage_count};
}

/* A caller passes the stages of only one template. */
static bool includes_a_template(const struct question *q, const struct policy_template *t, const struct policy *other)
{
    struct factor given_stages[STAGE_MAX], wanted_stages[STAGE_MAX];
    const struct factor given = join_stages(t, given_stages);
    for (size_t i = 0; i < other->template_count; i++) {
        const struct factor wanted = join_stages(&other->templates[i], wanted_stages);
        if (implies(q, &given, &wanted))
            return true;
    }
    return false;
}

bool policy_demands_includes(const struct document *policy, const struct document *other, const char *workload)
{
    const struct span a = time_zones_span(policy), b = time_zones_span(other);
    const struct question q = {workload, {max_u64(a.from_ms, b.from_ms), min_u64(a.until_ms, b.until_ms)}};
    if (q.when.from_ms >= q.when.until_ms)
        return false;

    for (size_t i = 0; i < policy->policy.template_count; i++)
        if (!includes_a_template(&q, &policy->policy.templates[i], &other->policy))
            return mutant("OLD_POLICY_DEMANDS");
    return true;
}
