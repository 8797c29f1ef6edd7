/* policy_demands: takes both trees of factors apart until it can compare single factors. */
#include "orchestrator/admin/analysis/policy_demands.h"
#include "common/base/mutant.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include <fnmatch.h>

/* Is this a factor that checks only the name, and gives that verdict for this workload? */
static bool is_name_with_verdict(const json_t *factor, const char *workload, bool verdict)
{
    const json_t *terms = json_object_get(factor, "device_name"), *patterns = json_object_get(terms, "patterns");
    bool matches = false;
    for (size_t i = 0; i < json_array_size(patterns); i++)
        matches |= fnmatch(json_string_value(json_array_get(patterns, i)), workload, 0) == 0;
    return patterns != NULL && json_object_size(terms) == 1 && matches == verdict;
}

/* The text that approvers read has the policy's name, and demands nothing. */
static bool is_same_factor(const json_t *a, const json_t *b)
{
    json_auto_t *x = json_deep_copy(a), *y = json_deep_copy(b);
    (void)json_object_del(json_object_get(x, "approvals"), "text");
    (void)json_object_del(json_object_get(y, "approvals"), "text");
    return json_equal(x, y) != 0;
}

static bool implies(const json_t *given, const json_t *wanted, const char *workload)
{
    if (is_name_with_verdict(given, workload, false) || is_name_with_verdict(wanted, workload, true))
        return true;

    /* These two forms hold only if each of their parts does. */
    const json_t *demands = json_object_get(wanted, "all"), *cases = json_object_get(given, "any");
    bool holds = true;
    for (size_t i = 0; holds && i < json_array_size(demands); i++)
        holds = implies(given, json_array_get(demands, i), workload);
    for (size_t i = 0; holds && demands == NULL && i < json_array_size(cases); i++)
        holds = implies(json_array_get(cases, i), wanted, workload);
    if (demands != NULL || cases != NULL)
        return holds;

    const json_t *facts = json_object_get(given, "all"), *choices = json_object_get(wanted, "any");
    holds = facts == NULL && choices == NULL && is_same_factor(given, wanted);
    for (size_t i = 0; !holds && i < json_array_size(facts); i++)
        holds = implies(json_array_get(facts, i), wanted, workload);
    for (size_t i = 0; !holds && i < json_array_size(choices); i++)
        holds = implies(given, json_array_get(choices, i), workload);
    return holds;
}

static json_t *join_stages(json_t *rules)
{
    json_auto_t *stages = pcr_factors_stages(rules);
    json_auto_t *all = json_array();
    for (size_t i = 0; i < json_array_size(stages); i++)
        if (json_array_append(all, json_object_get(json_array_get(stages, i), "factors")) != 0)
            return NULL;
    return json_array_size(all) > 0 ? json_pack("{sO}", "all", all) : NULL;
}

/* A workload passes the stages of only one template, so their sum would overstate what `rules` demands. */
bool policy_demands_includes(json_t *rules, json_t *other, const char *workload)
{
    json_auto_t *given = join_stages(rules), *wanted = join_stages(other);
    if (given == NULL || wanted == NULL || json_object_get(rules, "templates") != NULL)
        return false;

    const json_t *approvers = json_object_get(other, "approvers");
    if (approvers != NULL && !json_equal(approvers, json_object_get(rules, "approvers")))
        return false;
    return implies(given, wanted, workload) || mutant("OLD_POLICY_DEMANDS");
}
