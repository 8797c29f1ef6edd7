/* describe_old_policies: says what a change means for the versions that are still under a prefix's old policy. */
#include "common/admission/tolerance.h"
#include "common/base/cleanup.h"
#include "common/factors/leaves.h"
#include "common/factors/quota.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_entries.h"
#include "orchestrator/admin/analysis/policy_fit.h"
#include "orchestrator/admin/analysis/policy_prefixes.h"
#include "orchestrator/admin/describe/describe_compared.h"
#include "orchestrator/client/empty_stage.h"

#define MOVING "until an owner has put or resealed them, and has withdrawn them (manual: Fit a policy to the network)"

/* Such as "shop/db up to version 3, shop/key up to version 1". */
static struct description describe_versions(json_t *versions, const char *prefix)
{
    struct description text = {""};
    size_t count = 0;
    for (EACH_MEMBER(i, versions))
        if (count++ < ACCESS_NAMES_SHOWN)
            description_add(&text, ", ", "%s up to version %lld", json_object_iter_key(i),
                            (long long)json_integer_value(json_object_iter_value(i)));

    if (count > ACCESS_NAMES_SHOWN)
        description_add(&text, " and ", "%zu more secrets", count - ACCESS_NAMES_SHOWN);
    if (count == 0)
        description_add(&text, "", "any versions of %s* that are under it", prefix);
    return text;
}

/* ---- the change that fits the policy */

static bool has_quota(const struct policy *policy)
{
    for (size_t i = 0; i < policy->stage_count; i++)
        if (factors_have_type(&policy->stages[i].factors, &quota_factor))
            return true;
    return false;
}

static void describe_needs(const struct document *was, const struct document *own, const char *prefix,
                           struct change_words *w)
{
    const unsigned needed = policy_fit_count_nodes(own), was_needed = policy_fit_count_nodes(was);
    const char *operators = policy_fit_separates_operators(own) ? " of at least two operators" : "";
    const bool gains_operator = policy_fit_separates_operators(own) && !policy_fit_separates_operators(was);
    if (needed > was_needed)
        change_words_add(w, change_words_stronger(w), "New values of %s need %u nodes%s instead of %u.", prefix, needed,
                         operators, was_needed);
    else if (needed < was_needed)
        change_words_add(w, WORDS_WEAKER, "New values of %s need %u node%s instead of %u.", prefix, needed,
                         description_plural(needed), was_needed);
    else if (!gains_operator)
        change_words_add(w, WORDS_ACCESS, "New values of %s still need %u node%s%s.", prefix, needed,
                         description_plural(needed), operators);
    if (needed <= was_needed && gains_operator)
        change_words_add(w, WORDS_STRONGER, "New values of %s need %u nodes%s.", prefix, needed, operators);

    if (tolerance_audit_level(own) < tolerance_audit_level(was))
        change_words_add(w, WORDS_WEAKER, "New values of %s open with fewer cosignatures of the log entry.", prefix);
    if (tolerance_audit_level(own) > tolerance_audit_level(was))
        change_words_add(w, WORDS_STRONGER, "New values of %s open only once more nodes have the log entry.", prefix);
}

static void describe_fitting(const struct compared_policy *old, const struct document *own, const char *prefix,
                             struct change_words *w)
{
    const char *name = old->version[AFTER]->name;
    change_words_add(w, WORDS_ACCESS, "An owner's `put` uses policy %s for %s* from now on, in place of policy %s.",
                     own->name, prefix, name);
    if (json_object_size(old->old_versions) > 0)
        change_words_add(w, WORDS_WARNINGS, "These stay under policy %s, " MOVING ": %s.", name,
                         describe_versions(old->old_versions, prefix).text);

    describe_needs(old->version[BEFORE], own, prefix, w);
    if (has_quota(&own->policy) && has_quota(&old->version[AFTER]->policy))
        change_words_add(
            w, WORDS_WEAKER,
            "The quota counts twice until policy %s is removed, because each policy counts its own grants.", name);
}

/* ---- later changes of the prefix's own policy */

/* Lists the workloads for which `had` and `stays` accept something that `has` does not. */
static struct access_names list_remaining(const struct document *had, const struct document *has,
                                          const struct document *stays)
{
    json_auto_t *named = pcr_entries_names(had);
    struct access_names names = {.count = 0};
    for (EACH_MEMBER(i, named)) {
        const char *name = json_object_iter_key(i);
        const bool keeps_values =
            !pcr_entries_cover(has, NULL, had, name) && !pcr_entries_cover(has, NULL, stays, name);
        if (pcr_entries_is_named(stays, name) && (keeps_values || !pcr_entries_is_named(has, name)))
            access_names_add(&names, name);
    }
    return names;
}

/* Lists those of `named` of which `has` accepts something that neither `had` nor `stays` does. */
static struct access_names list_gaining(json_t *named, const struct document *had, const struct document *has,
                                        const struct document *stays)
{
    struct access_names names = {.count = 0};
    for (EACH_MEMBER(i, named)) {
        const char *name = json_object_iter_key(i);
        const bool is_new = !pcr_entries_is_named(had, name) && !pcr_entries_is_named(stays, name);
        const bool is_unchecked = pcr_entries_is_named(stays, name) && !pcr_entries_pin(stays, name);
        if (is_new || (!is_unchecked && !pcr_entries_cover(had, stays, has, name)))
            access_names_add(&names, name);
    }
    return names;
}

static void describe_excluded(const struct access_names *excluded, const struct document *own, const char *old,
                              const char *versions, const char *when, struct change_words *w)
{
    const char *first = excluded->at[0];
    const bool has_values = pcr_entries_pin(own, first);
    change_words_add(w, WORDS_WARNINGS,
                     "%s cannot open what is still under the old policy %s: %s. Once %s, `enfilade add "
                     "--workloads %s%s%s --for policy/%s` proposes that%s.",
                     access_names_describe(excluded).text, old, versions, when, first,
                     has_values ? "=" : " --weaker-evidence ", has_values ? own->name : first, old,
                     excluded->count > 1 ? " for the first of them" : "");
}

static void describe_edit(struct compared_policy *old, const struct compared_policy *own, const char *prefix,
                          struct change_words *w)
{
    const struct document *had = own->version[BEFORE], *has = own->version[AFTER], *stays = old->version[AFTER];
    json_auto_t *named = pcr_entries_names(has), *widened = pcr_entries_names(stays);
    const bool is_lifted = old->version[BEFORE] == NULL; /* it has missed what happened during its halt */
    const struct access_names remaining = list_remaining(had, has, stays),
                              excluded = list_gaining(named, is_lifted ? NULL : had, has, stays);
    for (EACH_MEMBER(i, compared_entries(old, AFTER)))
        if (describe_stricter_applies(old, json_object_iter_key(i)))
            (void)json_object_del(widened, json_object_iter_key(i));

    const struct access_names included = list_gaining(widened, old->version[BEFORE], stays, NULL);
    const struct description versions = describe_versions(old->old_versions, prefix);
    const char *name = old->version[AFTER]->name;

    if (included.count > 0 && !is_lifted)
        change_words_add(w, WORDS_ACCESS, "Older versions open for %s too, under the old policy %s: %s.",
                         access_names_describe(&included).text, name, versions.text);
    if (excluded.count > 0)
        describe_excluded(&excluded, own->version[AFTER], name, versions.text, "this change is applied", w);
    if (remaining.count > 0)
        change_words_add(w, WORDS_WARNINGS,
                         "The old policy %s still admits %s as before, although this change refuses them or some of "
                         "their kernels: %s.",
                         name, access_names_describe(&remaining).text, versions.text);
    else if (!old->has_new_rules && excluded.count == 0)
        change_words_add(w, WORDS_WARNINGS,
                         "The old policy %s keeps its workloads, approvers and other conditions for these: %s.", name,
                         versions.text);
}

static const struct compared_policy *find_own(const struct compared *k, enum side side, const char *prefix)
{
    const struct document *own = prefix_policies_own_of(&k->in_force[side], prefix);
    for (size_t i = 0; own != NULL && i < k->policy_count; i++)
        if (k->policies[i].version[side] == own)
            return &k->policies[i];
    return NULL;
}

bool describe_old_policy_is_affected(const struct compared *k, const char *policy)
{
    const struct document *old = prefix_policies_find(&k->in_force[AFTER], policy);
    const struct policy_prefix claim = policy_prefix_of(old);
    const struct compared_policy *own = claim.is_old ? find_own(k, BEFORE, claim.text) : NULL;
    for (size_t i = 0; own != NULL && i < k->policy_count; i++)
        if (k->policies[i].has_new_rules && (&k->policies[i] == own || k->policies[i].version[AFTER] == old))
            return true;
    return false;
}

/* ---- old policies that are halted */

struct halted {
    const struct compared *both;
    json_t *versions; /* {POLICY: {SECRET: the highest version}} */
};

static bool is_halted_and_affected(void *halted, const struct document *policy, const struct root_owner *o)
{
    const struct compared *k = ((const struct halted *)halted)->both;
    const struct policy_prefix claim = policy_prefix_of(policy);
    if (!claim.is_old || !str_equal(claim.text, o->prefix) ||
        !status_lists_policy_halt(k->network[AFTER].status, policy->name))
        return false;

    const struct compared_policy *own = find_own(k, AFTER, o->prefix);
    return own != NULL && own->has_new_rules;
}

static void add_halted_version(void *halted, const struct prefix_version *v)
{
    json_t *versions = ((const struct halted *)halted)->versions;
    const char *name = v->envelope->envelope.secret_name;
    const json_int_t version = (json_int_t)v->envelope->version;
    json_auto_t *part = json_pack("{s{sI}}", v->policy->name, name, version);
    if (version > json_integer_value(json_object_get(json_object_get(versions, v->policy->name), name)))
        (void)json_object_update_recursive(versions, part);
}

static void describe_halted(const struct compared *k, struct change_words *w)
{
    if (k->network[AFTER].status->status.halt_count == 0 || shelf_root(k->live) == NULL)
        return;

    CLEANUP(prefix_policies_done) struct prefix_policies all;
    prefix_policies_open_with_halted(&all, k->live);
    json_auto_t *versions = json_object();
    const struct policy_prefixes_search search = {
        &all, 1, false, is_halted_and_affected, add_halted_version, &(struct halted){k, versions}};
    (void)!policy_prefixes_find(k->remote, &search, &(struct err){0});

    for (EACH_MEMBER(i, versions)) {
        const struct document *old = prefix_policies_find(&all, json_object_iter_key(i));
        const struct policy_prefix claim = policy_prefix_of(old);
        const struct compared_policy *own = find_own(k, AFTER, claim.text);
        json_auto_t *named = pcr_entries_names(own->version[AFTER]);
        const struct document *edited = change_find(k->change, k->change->phase_count, DOCUMENT_POLICY, old->name);
        const struct access_names excluded =
            list_gaining(named, own->version[BEFORE], own->version[AFTER], edited != NULL ? edited : old);
        if (excluded.count > 0)
            describe_excluded(&excluded, own->version[AFTER], old->name,
                              describe_versions(json_object_iter_value(i), claim.text).text, "its halt is lifted", w);
    }
}

/* A fit leaves out the revoked workloads, so lifting a revocation brings back only the versions from before it. */
static void describe_returned(const struct compared *k, const struct document *old, struct change_words *w)
{
    const struct policy_prefix claim = policy_prefix_of(old);
    const struct compared_policy *own = claim.is_old ? find_own(k, AFTER, claim.text) : NULL;
    if (own == NULL || !change_has_edit(k->change, CHANGE_LIFT_DEVICE, NULL))
        return;

    json_auto_t *entries = pcr_entries_names(old);
    for (EACH_MEMBER(i, entries)) {
        const char *name = json_object_iter_key(i);
        if (change_has_edit(k->change, CHANGE_LIFT_DEVICE, name) &&
            policy_devices_admission(own->version[AFTER], name) == DEVICE_REFUSED)
            change_words_add(w, WORDS_AFTERWARDS,
                             "%s opens only what is under the old policy %s. For newer values, run `enfilade add "
                             "--workloads %s --for %s`.",
                             name, old->name, name,
                             prefix_policies_target(&k->in_force[AFTER], own->version[AFTER]).text);
    }
}

void describe_old_policies(const struct compared *k, struct change_words *w)
{
    describe_halted(k, w);
    for (struct compared_policy *old = k->policies; old != NULL && old < k->policies + k->policy_count; old++) {
        describe_returned(k, old->version[AFTER], w);
        if (old->version[AFTER] == NULL || !describe_old_policy_is_affected(k, old->version[AFTER]->name))
            continue;

        const struct policy_prefix claim = policy_prefix_of(old->version[AFTER]);
        const struct compared_policy *was = find_own(k, BEFORE, claim.text), *is = find_own(k, AFTER, claim.text);
        if (was == old && is != NULL)
            describe_fitting(old, is->version[AFTER], claim.text, w);
        else if (json_object_size(old->old_versions) > 0 || w->has_unlisted_versions)
            describe_edit(old, was, claim.text, w);
    }
}
