/* policy_fit: copies every key but those of the shape, and refuses whatever it does not know how to copy. */
#include "orchestrator/admin/analysis/policy_fit.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/base/word_list.h"
#include "common/documents/audit_levels.h"
#include "common/factors/approvals.h"
#include "common/walk/committee.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdlib.h>

/* ---- is it weaker? */

static unsigned count_nodes(const struct policy_template *t)
{
    unsigned count = 0;
    for (size_t i = 0; i < t->stage_count; i++)
        count += t->stages[i].need;
    return count;
}

static unsigned count_shape_nodes(const struct policy_shape *shape)
{
    return shape->needs[0] + (shape->stage_count > 1 ? shape->needs[1] : 0);
}

/* Somebody who lists operators by name has decided that question. */
static bool separates_operators(const struct policy_template *t)
{
    bool separates = (t->distinct & 1u << TRAIT_OPERATOR) != 0 && count_nodes(t) > 1;
    for (size_t i = 0; i < t->apart_count; i++)
        separates |= t->apart[i].by == TRAIT_OPERATOR;
    for (size_t i = 0; i < t->stage_count; i++)
        separates |= t->stages[i].min_operators > 1 || t->stages[i].operator_count > 0;
    return separates;
}

/* With three operators, two stages of one node each let one of them destroy a secret, and a single stage does not. */
static bool survives_less(const struct policy_template *t, const struct document *roster,
                          const struct policy_shape *best)
{
    struct policy_shape own = {.stage_count = t->stage_count, .separates_operators = separates_operators(t)};
    if (t->stage_count > POLICY_SHAPE_STAGES_MAX || count_nodes(t) != count_shape_nodes(best))
        return false;

    for (size_t i = 0; i < t->stage_count; i++)
        own.needs[i] = t->stages[i].need;
    return policy_shape_is_better(best, &own, roster);
}

/* The first template is the weakest. */
bool policy_fit_is_weaker(const struct document *policy, const struct document *roster, const struct policy_shape *best)
{
    const struct policy_template *t = policy->policy.templates;
    if (policy_first_is_for_keys(&policy->policy))
        return false;

    if (best->separates_operators && !separates_operators(t))
        return true;
    if (best->is_confirmed && audit_levels_strongest(audit_levels_of(t->stages, t->stage_count)) == AUDIT_LOCAL)
        return true;
    return count_nodes(t) < count_shape_nodes(best) || survives_less(t, roster, best);
}

bool policy_fit_separates_operators(const struct document *policy)
{
    return separates_operators(policy->policy.templates);
}

unsigned policy_fit_count_nodes(const struct document *policy)
{
    return count_nodes(policy->policy.templates);
}

/* ---- has the network shrunk? */

static bool is_unsettled(const struct roster *roster, const struct document *status, const char *node)
{
    return policy_first_is_being_replaced(roster, node) || status_revokes(status, REVOKED_NODE, bytes_str(node)) ||
           status_halts(status, bytes_str(node), BYTES_NONE);
}

bool policy_fit_is_unsettled(const struct document *roster, const struct document *status)
{
    for (size_t i = 0; i < roster->roster.count; i++)
        if (is_unsettled(&roster->roster, status, roster->roster.nodes[i].name))
            return true;
    return false;
}

int policy_fit_tolerance(const struct document *policy, const struct document *roster, const struct document *status)
{
    const struct roster *r = &roster->roster;
    bool *is_leaving = alloc_zeroed(r->count + 1, sizeof(*is_leaving));
    for (size_t i = 0; i < r->count; i++)
        is_leaving[i] = is_unsettled(r, status, r->nodes[i].name);

    const int margin =
        members_tolerance((struct members_request){policy, roster, status, .is_leaving = is_leaving}).margin;
    free(is_leaving);
    return margin;
}

bool policy_fit_is_outgrown(const struct document *policy, const struct document *roster, const struct document *status,
                            const struct policy_shape *best)
{
    if (policy_first_is_for_keys(&policy->policy) || policy_fit_is_unsettled(roster, status))
        return false;

    const int tolerance = policy_fit_tolerance(policy, roster, status);
    return tolerance < 0 ||
           (tolerance == 0 && best->survives_node && policy_fit_count_nodes(policy) > count_shape_nodes(best));
}

/* ---- what cannot be copied */

static const char *find_unknown_key(json_t *stage)
{
    static const char *const known[] = {"name", "need", "min_operators", "audit", "factors"};
    for (EACH_MEMBER(i, stage))
        if (!word_list_has(known, COUNT_OF(known), json_object_iter_key(i)))
            return json_object_iter_key(i);
    return NULL;
}

static int check_rules_for_nodes(const struct policy_template *t, const json_t *stages, struct err *err)
{
    if (stages == NULL)
        return err_set(err, ERR_CONFIG, "it has templates");
    if (t->stage_count > POLICY_SHAPE_STAGES_MAX)
        return err_set(err, ERR_CONFIG, "it has more than %u stages", POLICY_SHAPE_STAGES_MAX);
    if (t->distinct != 0)
        return err_set(err, ERR_CONFIG, "it has the key `distinct`");

    for (size_t i = 0; i < t->apart_count; i++)
        if (t->apart[i].by != TRAIT_OPERATOR)
            return err_set(err, ERR_CONFIG, "it keeps the regions or vendors of its stages apart");

    for (size_t i = 0; i < t->stage_count; i++) {
        const char *key = find_unknown_key(json_array_get(stages, i));
        if (key != NULL && !mutant("FIT_KEEPS_RULES"))
            return err_set(err, ERR_CONFIG, "its stage %s has the key `%s`", t->stages[i].name, key);
    }
    return 0;
}

static int check_no_loss(const struct policy_template *t, const struct policy_shape *best, bool is_outgrown,
                         struct err *err)
{
    const bool gains_operator = best->separates_operators && !separates_operators(t);
    if (count_nodes(t) > count_shape_nodes(best) && !gains_operator && !is_outgrown)
        return err_set(err, ERR_CONFIG, "it needs more nodes than the new stages would");
    if (separates_operators(t) && !best->separates_operators)
        return err_set(err, ERR_CONFIG, "it needs several operators, and the new stages would not");

    for (size_t i = 0; i < t->stage_count; i++)
        if (t->stages[i].min_operators > 2)
            return err_set(err, ERR_CONFIG, "it needs more operators than the new stages would");
    return 0;
}

/* ---- the factors */

static json_t *without_single_lists(json_t *factor)
{
    const json_t *all = json_object_get(factor, "all");
    const json_t *list = all != NULL ? all : json_object_get(factor, "any");
    return json_array_size(list) == 1 ? without_single_lists(json_array_get(list, 0)) : json_incref(factor);
}

/* People are asked at the last stage only. Returns NULL if the approvals are not one condition among others. */
static json_t *without_approvals(const struct policy_stage *stage, json_t *factors)
{
    if (approvals_in(&stage->factors) == NULL)
        return without_single_lists(factors);

    json_auto_t *rest = json_deep_copy(factors);
    json_t *all = json_object_get(rest, "all");
    for (size_t i = 0; json_array_size(all) > 1 && i < json_array_size(all); i++)
        if (json_object_get(json_array_get(all, i), "approvals") != NULL && json_array_remove(all, i) == 0)
            return without_single_lists(rest);
    return NULL;
}

int policy_fit_rules(const struct document *policy, const struct document *roster, const struct document *status,
                     const struct policy_shape *best, json_t **ret_rules, struct err *err)
{
    const struct policy_template *t = policy->policy.templates;
    json_auto_t *rules = policy_draft_tree(policy);
    if (rules == NULL)
        return err_nomem(err);

    json_auto_t *stages = json_incref(json_object_get(rules, "stages"));
    TRY(check_rules_for_nodes(t, stages, err));
    TRY(check_no_loss(t, best, policy_fit_is_outgrown(policy, roster, status, best), err));

    json_t *first = json_object_get(json_array_get(stages, 0), "factors");
    json_t *last = json_object_get(json_array_get(stages, t->stage_count - 1), "factors");
    json_auto_t *checks = without_approvals(&t->stages[t->stage_count - 1], last);
    json_auto_t *first_checks = without_single_lists(first);
    if (best->stage_count < t->stage_count && !json_equal(first_checks, checks))
        return err_set(err, ERR_CONFIG, "its two stages have different factors");
    if (best->stage_count > t->stage_count && checks == NULL)
        return err_set(err, ERR_CONFIG, "its approvals cannot be separated from its other factors");

    if (!policy_shape_apply(best, t->stage_count > 1 ? first : checks, last, rules))
        return err_nomem(err);
    *ret_rules = json_incref(rules);
    return 0;
}
