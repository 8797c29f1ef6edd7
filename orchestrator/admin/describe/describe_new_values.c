/* describe_new_values: says where the values that are put after a change tolerate more or fewer failures than before.
 */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_fit.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/describe/describe_compared.h"
#include "orchestrator/cli/description.h"

static const struct document *roster_on(const struct compared *k, enum side side)
{
    return side == BEFORE ? change_roster(k->change, 0) : change_last_roster(k->change);
}

static bool can_be_fitted(const struct compared *k, const struct document *policy)
{
    const struct document *roster = roster_on(k, AFTER), *status = k->network[AFTER].status;
    json_auto_t *rules = NULL;
    struct policy_shape best;
    return policy_shape_choose(roster, status, &best, &(struct err){0}) == 0 &&
           policy_fit_is_outgrown(policy, roster, status, &best) &&
           policy_fit_rules(policy, roster, status, &best, &rules, &(struct err){0}) == 0;
}

/* `groups` is {KEY: [BEFORE, AFTER, CAN BE FITTED, [PREFIX]]}. */
static void compare_prefix(const struct compared *k, const char *prefix, json_t *groups)
{
    const struct document *was = prefix_policies_own_of(&k->in_force[BEFORE], prefix),
                          *is = prefix_policies_own_of(&k->in_force[AFTER], prefix);
    if (was == NULL || is == NULL || (was == is && roster_on(k, BEFORE) == roster_on(k, AFTER)))
        return;

    const int before = policy_fit_tolerance(was, roster_on(k, BEFORE), k->network[BEFORE].status);
    const int after = policy_fit_tolerance(is, roster_on(k, AFTER), k->network[AFTER].status);
    if (after == before || (after > before && after <= 0))
        return;

    const bool fits = after < before && can_be_fitted(k, is);
    const struct description key = printed_text("%d %d %d", before, after, fits);
    if (json_object_get(groups, key.text) == NULL)
        (void)json_object_set_new(groups, key.text, json_pack("[iib[]]", before, after, fits));
    (void)json_array_append_new(json_array_get(json_object_get(groups, key.text), 3), json_string(prefix));
}

static void describe_group(json_t *group, struct change_words *w)
{
    int before = 0, after = 0, fits = 0;
    json_t *prefixes = NULL;
    (void)json_unpack(group, "[iibo]", &before, &after, &fits, &prefixes);

    CLEANUP(buf_done) struct buf list = {.max = CHANGE_MAX};
    CLEANUP(buf_done) struct buf option = {.max = CHANGE_MAX};
    for (size_t i = 0; i < json_array_size(prefixes); i++) {
        const char *prefix = json_string_value(json_array_get(prefixes, i));
        buf_printf(&list, "%s%s", i > 0 ? ", " : "", prefix[0] != '\0' ? prefix : "all other names");
        buf_printf(&option, "%s%s", i > 0 ? "," : "", prefix[0] != '\0' ? prefix : "''");
    }

    if (after > before) {
        change_words_add(w, WORDS_STRONGER, "The number of node failures that new values of %.*s tolerate rises to %d.",
                         PRINTF_BYTES(list), after);
        return;
    }

    struct description effect = {""};
    if (after < 0)
        description_add(&effect, "", "cannot be put, because their policy needs more nodes");
    else
        description_add(&effect, "", "tolerate %d node failure%s instead of %d", after, after == 1 ? "" : "s", before);

    if (fits)
        change_words_add(w, WORDS_WEAKER,
                         "New values of %.*s %s. Once this change is applied, `enfilade add --fit %.*s` gives them a "
                         "policy for the remaining nodes.",
                         PRINTF_BYTES(list), effect.text, PRINTF_BYTES(option));
    else
        change_words_add(w, WORDS_WEAKER, "New values of %.*s %s.", PRINTF_BYTES(list), effect.text);
}

void describe_new_values(const struct compared *k, struct change_words *w)
{
    json_auto_t *groups = json_object();
    for (size_t i = 0; i < k->in_force[AFTER].root->owner_count; i++)
        compare_prefix(k, k->in_force[AFTER].root->owners[i].prefix, groups);
    for (EACH_MEMBER(i, groups))
        describe_group(json_object_iter_value(i), w);
}
