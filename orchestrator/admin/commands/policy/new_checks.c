/* new_checks: multiplies a policy's factors out, so that each alternative has one list of names.
 *
 * While it does so, an alternative is {"names": [PATTERN], "conditions": [FACTOR]}. It lacks "names" for any caller. */
#include "orchestrator/admin/commands/policy/new_checks.h"
#include "common/admission/guest.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include <fnmatch.h>

#define ALTERNATIVES_MAX 256u /* before those without a name are dropped */

/* Of two patterns that only overlap, neither counts. `a` is NULL for every name. */
static json_t *common_names(const json_t *a, const json_t *b, const struct document *status)
{
    json_t *common = json_array();
    for (size_t k = 0; k < json_array_size(b); k++) {
        const char *y = json_string_value(json_array_get(b, k));
        if (status != NULL && revoked_check_device(status, bytes_str(y), NULL) == ERR_REVOKED)
            continue;
        if (a == NULL)
            policy_body_list_add_once(common, json_array_get(b, k));

        for (size_t i = 0; i < json_array_size(a); i++) {
            const char *x = json_string_value(json_array_get(a, i));
            if (fnmatch(x, y, 0) == 0)
                policy_body_list_add_once(common, json_array_get(b, k));
            else if (fnmatch(y, x, 0) == 0)
                policy_body_list_add_once(common, json_array_get(a, i));
        }
    }
    return common;
}

/* Makes each of the alternatives require the factor too. Returns false if they become too many. */
static bool require(json_t *alternatives, json_t *factor, const struct document *status)
{
    const json_t *all = json_object_get(factor, "all"), *any = json_object_get(factor, "any");
    for (size_t i = 0; i < json_array_size(all); i++)
        if (!require(alternatives, json_array_get(all, i), status))
            return false;
    if (all != NULL)
        return true;

    if (any != NULL && policy_body_mentions(any, "device_name")) {
        json_auto_t *before = json_copy(alternatives);
        (void)json_array_clear(alternatives);
        for (size_t i = 0; i < json_array_size(any); i++) {
            json_auto_t *branch = json_deep_copy(before);
            if (!require(branch, json_array_get(any, i), status) || json_array_extend(alternatives, branch) != 0)
                return false;
        }
        return json_array_size(alternatives) <= ALTERNATIVES_MAX;
    }

    const json_t *patterns = json_object_get(json_object_get(factor, "device_name"), "patterns");
    for (size_t i = json_array_size(alternatives); i-- > 0;) {
        json_t *one = json_array_get(alternatives, i);
        const json_t *names = json_object_get(one, "names");
        if (patterns == NULL) {
            if (names == NULL || json_object_get(factor, "device") == NULL) /* a name needs an enrolment anyway */
                policy_body_list_add_once(json_object_get(one, "conditions"), factor);
            continue;
        }

        json_auto_t *common = common_names(names, patterns, status);
        if (json_array_size(common) == 0 || json_object_set(one, "names", common) != 0)
            (void)json_array_remove(alternatives, i);
    }
    return true;
}

/* Stages usually repeat their factors, which then count once. */
static json_t *list_conditions(const struct document *policy)
{
    json_auto_t *rules = policy_draft_tree(policy);
    json_auto_t *stages = pcr_factors_stages(rules);
    json_t *conditions = json_array();
    for (size_t i = 0; i < json_array_size(stages); i++) {
        json_t *top = json_object_get(json_array_get(stages, i), "factors"), *all = json_object_get(top, "all");
        for (size_t k = 0; k < (all != NULL ? json_array_size(all) : 1); k++) {
            json_t *factor = all != NULL ? json_array_get(all, k) : top;
            if (json_object_get(factor, "approvals") == NULL && json_object_get(factor, "quota") == NULL)
                policy_body_list_add_once(conditions, factor);
        }
    }
    return conditions;
}

/* Another prefix's addresses, hours and vouchers are its own choice. */
static void keep_evidence(json_t *alternatives)
{
    for (size_t i = json_array_size(alternatives); i-- > 0;) {
        json_t *conditions = json_object_get(json_array_get(alternatives, i), "conditions");
        for (size_t k = json_array_size(conditions); k-- > 0;)
            if (!policy_body_mentions(json_array_get(conditions, k), "evidence"))
                (void)json_array_remove(conditions, k);
        if (json_array_size(conditions) == 0)
            (void)json_array_remove(alternatives, i);
    }
}

static void remove_matched(json_t *patterns, const json_t *names)
{
    for (size_t i = json_array_size(patterns); i-- > 0;) {
        json_auto_t *one = json_pack("[O]", json_array_get(patterns, i));
        json_auto_t *common = common_names(one, names, NULL);
        if (json_array_size(common) > 0)
            (void)json_array_remove(patterns, i);
    }
}

static void add_alternative(json_t *names, json_t *conditions, struct new_checks *to)
{
    json_t *all = names != NULL ? json_pack("[{s{sO}}]", "device_name", "patterns", names) : json_array();
    (void)json_array_extend(all, conditions);
    if (to->alternatives == NULL)
        to->alternatives = json_array();
    (void)json_array_append_new(to->alternatives, all);
}

/* `wanted` is NULL for all workloads. It loses the patterns that the policy has. */
static int copy_from(const struct document *policy, bool is_own, const struct document *status, json_t *wanted,
                     struct new_checks *to, struct err *err)
{
    json_auto_t *factor = json_pack("{so}", "all", list_conditions(policy));
    json_auto_t *found = json_pack("[{s[]so*}]", "conditions", "names", json_copy(wanted));
    if (json_array_size(json_object_get(factor, "all")) == 0)
        return 0;
    if (!require(found, factor, status) || json_array_size(found) > FACTOR_CHILDREN_MAX)
        return err_set(err, ERR_USAGE, "policy %s has too many different checks to copy; name fewer workloads",
                       policy->name);

    if (!is_own)
        keep_evidence(found);
    if (json_array_size(found) == 0)
        return 0;
    if (policy->policy.template_count > 1 || policy_body_mentions(found, "approvals"))
        return err_set(err, ERR_USAGE,
                       "the checks of policy %s cannot be copied, because it has several templates, or approvals among "
                       "alternatives. Give --evidence FILE, or --evidence none",
                       policy->name);

    for (size_t i = 0; i < json_array_size(found); i++) {
        json_t *names = json_object_get(json_array_get(found, i), "names");
        add_alternative(names, json_object_get(json_array_get(found, i), "conditions"), to);
        remove_matched(wanted, names);
    }
    to->has_own |= is_own;
    description_add(&to->policies, ", ", "%s", policy->name);
    return 0;
}

int new_checks_find(const struct new_defaults *network, const struct document *own, const json_t *patterns,
                    struct new_checks *ret, struct err *err)
{
    json_auto_t *wanted = json_deep_copy(patterns);
    if (own != NULL)
        TRY(copy_from(own, true, network->status, wanted, ret, err));

    for (size_t i = 0; i < network->model_count && json_array_size(wanted) > 0; i++)
        if (network->models[i] != own && guest_check_policy(&network->models[i]->policy, NULL) != 0)
            TRY(copy_from(network->models[i], false, network->status, wanted, ret, err));

    if (ret->alternatives == NULL || json_array_size(wanted) == 0)
        return 0;
    if (policy_body_mentions(ret->alternatives, "evidence"))
        return err_set(
            err, ERR_USAGE,
            "no policy has evidence for %.100s, so its key would be enough, unlike the others'. Leave it out, "
            "and admit it later with `enfilade add --for policy/NAME`. Or give --evidence FILE or none",
            json_string_value(json_array_get(wanted, 0)));
    add_alternative(wanted, NULL, ret);
    return 0;
}

void new_checks_done(struct new_checks *c)
{
    json_decref(c->alternatives);
    *c = (struct new_checks){.alternatives = NULL};
}

static void write_items(const json_t *all, const char *indent, struct buf *out)
{
    for (size_t i = 0; i < json_array_size(all); i++) {
        void *factor = json_object_iter(json_array_get(all, i));
        buf_printf(out, "%s- %s: ", indent, json_object_iter_key(factor));
        policy_body_dump(json_object_iter_value(factor), JSON_ENCODE_ANY, out);
        buf_str(out, "\n");
    }
}

void new_checks_write(const struct new_checks *c, struct buf *out)
{
    if (json_array_size(c->alternatives) == 1) {
        write_items(json_array_get(c->alternatives, 0), "        ", out);
        return;
    }

    buf_str(out, "        - any:\n");
    for (size_t i = 0; i < json_array_size(c->alternatives); i++) {
        buf_str(out, "            - all:\n");
        write_items(json_array_get(c->alternatives, i), "                ", out);
    }
}
