/* policy_nodes: compares stages key by key. */
#include "orchestrator/admin/analysis/policy_nodes.h"
#include "common/admission/rules.h"
#include "orchestrator/admin/analysis/policy_fit.h"
#include "orchestrator/admin/base/precheck.h"

static bool is_as_narrow(struct trait_filter filter, struct trait_filter other)
{
    for (size_t i = 0; i < filter.count; i++)
        if (!precheck_filter_allows(other, filter.names[i]))
            return false;
    return filter.count > 0 || other.count == 0;
}

static bool is_as_strict(const struct policy_stage *s, const struct policy_stage *other)
{
    for (enum trait t = 0; t < TRAIT_COUNT; t++)
        if (rules_min_distinct(s, t) < rules_min_distinct(other, t) ||
            !is_as_narrow(precheck_filter(s, t), precheck_filter(other, t)))
            return false;

    if (other->shares == SHARES_IN_TOKEN && s->shares != SHARES_IN_TOKEN)
        return false;
    if (other->hsm_keys == HSM_KEYS_ATTESTED && s->hsm_keys != HSM_KEYS_ATTESTED)
        return false;
    if (other->order == ORDER_IN_TURN && s->order != ORDER_IN_TURN)
        return false;
    return s->need >= other->need && s->audit >= other->audit;
}

static bool has_stage_as_strict(const struct policy_template *t, const struct policy_stage *other)
{
    for (size_t i = 0; i < t->stage_count; i++)
        if (is_as_strict(&t->stages[i], other))
            return true;
    return false;
}

bool policy_nodes_includes(const struct document *policy, const struct document *other)
{
    const struct policy_template *given = policy->policy.templates, *wanted = other->policy.templates;
    for (size_t i = 0; i < wanted->stage_count; i++)
        if (!has_stage_as_strict(given, &wanted->stages[i]))
            return false;

    if ((wanted->distinct & ~given->distinct) != 0 || wanted->apart_count > given->apart_count)
        return false;
    return policy_fit_count_nodes(policy) >= policy_fit_count_nodes(other) &&
           policy->policy.post_quantum >= other->policy.post_quantum;
}

static bool is_same_template(const struct policy_template *a, const struct policy_template *b)
{
    bool is_same = str_equal(a->name, b->name) && a->distinct == b->distinct;
    is_same &= a->stage_count == b->stage_count && a->apart_count == b->apart_count;

    for (size_t i = 0; is_same && i < a->stage_count; i++) {
        const struct policy_stage *x = &a->stages[i], *y = &b->stages[i];
        is_same = str_equal(x->name, y->name) && is_as_strict(x, y) && is_as_strict(y, x);
    }
    for (size_t i = 0; is_same && i < a->apart_count; i++) {
        const struct policy_apart *x = &a->apart[i], *y = &b->apart[i];
        is_same = x->by == y->by && x->stage[0] == y->stage[0] && x->stage[1] == y->stage[1];
    }
    return is_same;
}

static bool is_same_repair(const struct policy_repair *a, const struct policy_repair *b)
{
    const struct trait_filter x = {a->operators, a->operator_count}, y = {b->operators, b->operator_count};
    return a->is_allowed == b->is_allowed && is_as_narrow(x, y) && is_as_narrow(y, x);
}

bool policy_nodes_are_same(const struct policy *a, const struct policy *b)
{
    bool is_same = a->template_count == b->template_count && a->post_quantum == b->post_quantum;
    for (size_t i = 0; is_same && i < a->template_count; i++)
        is_same = is_same_template(&a->templates[i], &b->templates[i]);
    return is_same && bytes_equal(a->hsm_roots, b->hsm_roots) && is_same_repair(&a->repair, &b->repair);
}
