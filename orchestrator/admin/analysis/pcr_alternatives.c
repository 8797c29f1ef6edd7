/* pcr_alternatives: adds each workload to an alternative, and then makes room in the lists that have grown. */
#include "orchestrator/admin/analysis/pcr_alternatives.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/factors/device.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_entries.h"
#include "orchestrator/cli/description.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A quarter of the room stays free, because a few hosts that leave a shared alternative do not free it. The first hosts
 * of the next update, and those that lag or differ, would otherwise find no room. */
#define ALTERNATIVES_WANTED (FACTOR_CHILDREN_MAX * 3 / 4)
#define LEAVES_WANTED (FACTOR_LEAVES_MAX * 3 / 4)

struct edit {
    const char *workload;
    json_t *values;
    uint32_t of_signers;        /* a bit for each PCR that gets no new value */
    struct description lacking; /* the PCRs for which with_values had no value */
    bool has_failed;
};

static void turn_to(struct edit *e, void *workload_iterator)
{
    e->workload = json_object_iter_key(workload_iterator);
    e->values = json_object_iter_value(workload_iterator);
}

/* ---- one workload's copy of a factor */

/* Returns a bit for each PCR that the factor leaves to signers. */
static uint32_t signed_pcrs(json_t *evidence)
{
    const json_t *measures = json_object_get(json_object_get(evidence, "builds"), "measures");
    uint32_t bits = json_object_get(evidence, "pcr11_keys") != NULL ? PCR_BIT(11) : 0;
    for (size_t i = 0; i < json_array_size(measures); i++) {
        const char *dot = strchr(json_string_value(json_array_get(measures, i)), '.');
        if (dot != NULL)
            bits |= PCR_BIT(strtoul(dot + 1, NULL, 10) % 32);
    }
    return bits;
}

static json_t *as_list(json_t *value)
{
    return json_is_array(value) ? json_incref(value) : json_pack("[O]", value);
}

/* Returns a copy in which each PCR that was quoted has only that value. All other conditions stay. */
static json_t *with_values(struct edit *e, json_t *evidence, json_t *ret_pinned)
{
    json_t *copy = json_deep_copy(evidence);
    e->has_failed |= copy == NULL;
    for (EACH_MEMBER(bank, copy))
        for (size_t i = 0; i < json_array_size(json_object_iter_value(bank)); i++) {
            json_t *pcr = json_array_get(json_object_iter_value(bank), i);
            const char *index = json_string_value(json_object_get(pcr, "index"));
            char key[PCR_KEY_MAX];
            (void)snprintf(key, sizeof(key), "%s.%s", json_object_iter_key(bank), index != NULL ? index : "");

            json_t *value = json_object_get(e->values, key);
            if (index != NULL && value == NULL)
                description_add(&e->lacking, ", ", "%s", key);
            if (index == NULL || value == NULL)
                continue;

            e->has_failed |= json_object_set_new(pcr, "values", as_list(value)) != 0;
            if (ret_pinned != NULL)
                e->has_failed |= json_object_set(ret_pinned, key, value) != 0;
        }
    return copy;
}

/* Returns the workload's factor in which the fewest PCRs change, none of them one of signers, or NULL. */
static const struct pcr_factor *find_closest(struct edit *e, const struct pcr_factors *all)
{
    const struct pcr_factor *closest = NULL;
    int fewest = 0;
    for (const struct pcr_factor *f = all->at; f < all->at + all->count; f++) {
        if (!pcr_factors_is_for(f, e->workload))
            continue;

        json_auto_t *evidence = with_values(e, f->evidence, NULL);
        const uint32_t changed = pcr_factors_changed(f->evidence, evidence);
        const bool is_possible = changed != 0 && (changed & e->of_signers) == 0;
        if (is_possible && (closest == NULL || __builtin_popcount(changed) < fewest)) {
            closest = f;
            fewest = __builtin_popcount(changed);
        }
    }
    return closest;
}

/* Returns whether the tree has this key at any depth. */
static bool mentions(json_t *tree, const char *key)
{
    bool is_found = json_object_get(tree, key) != NULL;
    for (EACH_MEMBER(i, tree))
        is_found |= mentions(json_object_iter_value(i), key);
    for (size_t i = 0; i < json_array_size(tree); i++)
        is_found |= mentions(json_array_get(tree, i), key);
    return is_found;
}

/* A stage may have these factors only once. */
static bool is_repeatable(json_t *conditions)
{
    return !mentions(conditions, "quota") && !mentions(conditions, "approvals");
}

/* Returns a copy of the list without the device_name that has these patterns. */
static json_t *without_names(json_t *all, const json_t *names)
{
    json_t *rest = json_copy(all);
    for (size_t i = json_array_size(rest); names != NULL && i-- > 0;)
        if (json_object_get(json_object_get(json_array_get(rest, i), "device_name"), "patterns") == names)
            (void)json_array_remove(rest, i);
    return rest;
}

/* Returns what the workload's alternative requires besides its name. */
static json_t *make_conditions(struct edit *e, const struct pcr_factor *f, json_t *siblings)
{
    json_t *conditions = siblings != NULL ? without_names(siblings, f->names) : json_pack("[O]", f->factor);
    json_t *factor = json_pack("{so}", "evidence", with_values(e, f->evidence, NULL));

    size_t i = 0;
    while (i < json_array_size(conditions) && json_array_get(conditions, i) != f->factor)
        i++;
    e->has_failed |= json_array_set_new(conditions, i, factor) != 0;
    return conditions;
}

/* ---- alternatives that workloads share */

/* Returns the patterns that an `all` requires, or NULL if it has none or they are SPIFFE ids. */
static json_t *names_of(json_t *alternative)
{
    json_t *all = json_object_get(alternative, "all"), *names = NULL;
    for (size_t i = 0; i < json_array_size(all); i++)
        (void)json_unpack(json_array_get(all, i), "{s{so}}", "device_name", "patterns", &names);

    const char *first = json_string_value(json_array_get(names, 0));
    return first != NULL && strchr(first, ':') != NULL ? NULL : names;
}

/* Returns the alternative's patterns if it has exactly these other conditions, and otherwise NULL. */
static json_t *names_with(json_t *alternative, const json_t *conditions)
{
    json_t *names = names_of(alternative);
    json_auto_t *own = without_names(json_object_get(alternative, "all"), names);
    return json_equal(own, conditions) ? names : NULL;
}

/* Returns SIZE_MAX if the name is not listed. */
static size_t find_name(const json_t *names, const char *name)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        if (str_equal(json_string_value(json_array_get(names, i)), name))
            return i;
    return SIZE_MAX;
}

static bool is_listed(const json_t *any, const json_t *conditions, const char *name)
{
    for (size_t i = 0; i < json_array_size(any); i++)
        if (find_name(names_with(json_array_get(any, i), conditions), name) != SIZE_MAX)
            return true;
    return false;
}

/* Adds the name to an alternative that has these conditions and room, or else to a new one. */
static void add_name(struct edit *e, json_t *any, json_t *conditions, const char *name)
{
    if (is_listed(any, conditions, name))
        return;

    for (size_t i = 0; i < json_array_size(any); i++) {
        json_t *names = names_with(json_array_get(any, i), conditions);
        if (names != NULL && json_array_size(names) < DEVICE_PATTERNS_MAX) {
            e->has_failed |= json_array_append_new(names, json_string(name)) != 0;
            return;
        }
    }

    json_auto_t *all = json_pack("[{s{s[s]}}]", "device_name", "patterns", name);
    e->has_failed |= json_array_extend(all, conditions) != 0;
    e->has_failed |= json_array_append_new(any, json_pack("{so}", "all", json_deep_copy(all))) != 0;
}

/* Puts the alternative beside the factor, or beside the `all` around it, and returns the list that it is in. The
 * conditions further out still apply. */
static json_t *add_alternative(struct edit *e, const struct pcr_factor *f)
{
    json_t *siblings = is_repeatable(f->parent) ? json_object_get(f->parent, "all") : NULL;
    json_t *old = siblings != NULL ? f->parent : f->factor;
    json_t *any = json_object_get(siblings != NULL ? f->grandparent : f->parent, "any");
    json_auto_t *conditions = make_conditions(e, f, siblings);

    if (any == NULL) {
        any = json_pack("[o]", json_copy(old));
        (void)json_object_clear(old);
        if (json_object_set_new(old, "any", any) != 0)
            any = NULL;
    }
    add_name(e, any, conditions, e->workload);
    return any;
}

/* ---- making room */

/* Returns a list that admits the same as `any` with as few alternatives as possible. */
static json_t *regroup(struct edit *e, const json_t *any)
{
    json_t *next = json_array();
    for (size_t i = 0; i < json_array_size(any); i++) {
        json_t *alternative = json_array_get(any, i);
        const json_t *names = names_of(alternative);
        if (names == NULL)
            e->has_failed |= json_array_append(next, alternative) != 0;

        json_auto_t *conditions = without_names(json_object_get(alternative, "all"), names);
        for (size_t k = 0; k < json_array_size(names); k++)
            add_name(e, next, conditions, json_string_value(json_array_get(names, k)));
    }
    return next;
}

/* Takes the workload out of the first alternative that differs from its new one only in the values of PCRs. */
static bool drop_oldest(struct edit *e, json_t *any)
{
    json_auto_t *stage = json_pack("{s{sO}}", "factors", "any", any);
    struct pcr_factors all;
    pcr_factors_list(stage, &all);

    for (const struct pcr_factor *f = all.at; f < all.at + all.count; f++) {
        const size_t index = find_name(names_of(f->parent), e->workload);
        if (index == SIZE_MAX || f->grandparent != json_object_get(stage, "factors"))
            continue;

        json_auto_t *conditions = make_conditions(e, f, json_object_get(f->parent, "all"));
        if (names_with(f->parent, conditions) == NULL && is_listed(any, conditions, e->workload))
            return json_array_remove(f->names, index) == 0;
    }
    return false;
}

/* Takes a factor, or a list of them. */
static size_t count_leaves(json_t *factor)
{
    const json_t *children = policy_entries_children(factor);
    size_t count = children == NULL;
    for (size_t i = 0; i < json_array_size(children); i++)
        count += count_leaves(json_array_get(children, i));
    return count;
}

static bool lacks_room(json_t *stage, const json_t *any)
{
    return json_array_size(any) > ALTERNATIVES_WANTED ||
           count_leaves(json_object_get(stage, "factors")) > LEAVES_WANTED;
}

/* Each round takes one more alternative from each workload, but takes effect only if it shortens the list. */
static void make_room(struct edit *e, json_t *stage, json_t *any, json_t *workloads)
{
    json_auto_t *trial = json_deep_copy(any);
    for (bool has_dropped = true; has_dropped && lacks_room(stage, any);) {
        json_auto_t *shorter = regroup(e, trial);
        if (json_array_size(shorter) < json_array_size(any)) {
            (void)json_array_clear(any);
            e->has_failed |= json_array_extend(any, shorter) != 0;
        }

        has_dropped = false;
        for (EACH_MEMBER(i, workloads)) {
            turn_to(e, i);
            has_dropped |= drop_oldest(e, trial);
        }
    }
}

/* ---- the stages of a policy */

static json_t *list_stages(struct edit *e, json_t *policy)
{
    json_t *stages = pcr_factors_stages(policy);
    e->has_failed |= stages == NULL;
    return stages;
}

static uint32_t find_signed(const json_t *stages, const char *workload)
{
    struct pcr_factors all;
    uint32_t bits = 0;
    for (size_t i = 0; i < json_array_size(stages); i++) {
        pcr_factors_list(json_array_get(stages, i), &all);
        for (const struct pcr_factor *f = all.at; f < all.at + all.count; f++)
            bits |= pcr_factors_is_for(f, workload) ? signed_pcrs(f->evidence) : 0;
    }
    return bits;
}

static bool has_factor(const struct edit *e, const struct pcr_factors *all, const json_t *evidence)
{
    for (const struct pcr_factor *f = all->at; f < all->at + all->count; f++)
        if (json_equal(f->evidence, evidence) && pcr_factors_is_for(f, e->workload))
            return true;
    return false;
}

enum pcr_need pcr_alternatives_check(json_t *policy, const char *workload, json_t *values, json_t *pinned)
{
    struct edit e = {.workload = workload, .values = values};
    json_auto_t *stages = list_stages(&e, policy);
    e.of_signers = find_signed(stages, workload);

    enum pcr_need need = e.of_signers != 0 ? PCR_NEEDS_SIGNER : PCR_NEEDS_NOTHING;
    for (size_t i = 0; i < json_array_size(stages); i++) {
        struct pcr_factors all;
        pcr_factors_list(json_array_get(stages, i), &all);
        const struct pcr_factor *closest = find_closest(&e, &all);
        if (closest == NULL)
            continue;

        json_auto_t *copy = with_values(&e, closest->evidence, pinned);
        need = need != PCR_NEEDS_COPY && has_factor(&e, &all, copy) ? PCR_HAS_COPY : PCR_NEEDS_COPY;
    }
    return need;
}

static void edit_stage(struct edit *e, const json_t *stages, json_t *stage, json_t *workloads)
{
    e->has_failed |= !pcr_factors_join_lists(stage);

    json_auto_t *grown = json_array();
    const json_t *last = NULL;
    for (EACH_MEMBER(i, workloads)) {
        turn_to(e, i);
        e->of_signers = find_signed(stages, e->workload);

        struct pcr_factors all;
        pcr_factors_list(stage, &all);
        const struct pcr_factor *closest = find_closest(e, &all);
        if (closest == NULL)
            continue;

        json_t *any = add_alternative(e, closest);
        if (any != last)
            e->has_failed |= json_array_append(grown, any) != 0;
        last = any;
    }

    for (size_t i = 0; i < json_array_size(grown); i++)
        make_room(e, stage, json_array_get(grown, i), workloads);
    e->has_failed |= !pcr_factors_split_list(stage);
}

/* All stages are edited, although a workload has reached only the first that refuses it. */
bool pcr_alternatives_add(json_t *policy, json_t *workloads)
{
    struct edit e = {0};
    json_auto_t *stages = list_stages(&e, policy);
    for (size_t i = 0; i < json_array_size(stages); i++)
        edit_stage(&e, stages, json_array_get(stages, i), workloads);
    return !e.has_failed;
}

/* ---- a workload that has just enrolled */

struct entry {
    struct edit edit;
    const struct pcr_newcomer *newcomer;
    bool adds_evidence; /* to the copy of an alternative that has none */
    bool is_key_enough; /* neither the policy nor the workload has any evidence */
};

static bool has_tpm_factor(json_t *factor)
{
    json_auto_t *stage = json_pack("{sO}", "factors", factor);
    struct pcr_factors all;
    pcr_factors_list(stage, &all);
    return all.count > 0;
}

static bool selects_hosts(json_t *factor)
{
    return mentions(factor, "device_name") || has_tpm_factor(factor);
}

/* Returns the index of the only factor that selects hosts, the list's size if none does, or SIZE_MAX if several do. */
static size_t find_selector(const json_t *list)
{
    size_t found = json_array_size(list);
    for (size_t i = 0; i < json_array_size(list); i++)
        if (selects_hosts(json_array_get(list, i)))
            found = found == json_array_size(list) ? i : SIZE_MAX;
    return found;
}

static bool names_workload(json_t *alternative, const char *workload)
{
    const struct pcr_factor f = {.names = names_of(alternative)};
    return f.names != NULL && pcr_factors_is_for(&f, workload);
}

/* Beside signed values, no further PCR is pinned, because the next build may change it. `model` may be NULL. */
static json_t *enrolled_evidence(struct edit *e, json_t *model)
{
    json_t *evidence = model != NULL ? with_values(e, model, NULL) : json_pack("{ss}", "format", "tpm2");
    if (signed_pcrs(model) != 0 || json_object_size(e->values) == 0)
        return evidence;

    json_t *pcrs = json_array();
    for (EACH_MEMBER(i, e->values)) {
        const char *index = strchr(json_object_iter_key(i), '.') + 1;
        json_t *pcr = json_pack("{ssso}", "index", index, "values", as_list(json_object_iter_value(i)));
        e->has_failed |= json_array_append_new(pcrs, pcr) != 0;
    }
    e->has_failed |= json_object_set_new(evidence, "pcrs", pcrs) != 0;
    return evidence;
}

enum fit { FIT_LACKS_PCR, FIT_NEEDS_COPY, FIT_ADMITS };

/* Returns the conditions of the workload's copy of an alternative, or NULL unless that has at most one list of names
 * and one TPM factor, both at its top. It raises *best to what this alternative offers. */
static json_t *copy_conditions(struct entry *n, json_t *alternative, enum fit *best)
{
    struct edit *e = &n->edit;
    json_t *all = json_object_get(alternative, "all"), *names = names_of(alternative);
    json_auto_t *conditions = all != NULL ? without_names(all, names) : json_pack("[O]", alternative);
    const size_t index = find_selector(conditions);
    json_t *model = json_object_get(json_array_get(conditions, index), "evidence");
    if (model == NULL && index != json_array_size(conditions))
        return NULL;

    const bool has_tpm = json_object_size(e->values) > 0 || n->newcomer->source != NULL;
    e->lacking.text[0] = '\0';
    json_auto_t *evidence = enrolled_evidence(e, model);
    if (n->newcomer->source != NULL)
        e->has_failed |= json_object_update_missing(evidence, n->newcomer->source) != 0;
    (void)json_array_remove(conditions, index);
    if (has_tpm && n->adds_evidence)
        e->has_failed |= json_array_insert_new(conditions, index, json_pack("{sO}", "evidence", evidence)) != 0;

    const bool has_all_pcrs = model == NULL || (has_tpm && e->lacking.text[0] == '\0');
    const bool is_for_it = names == NULL || names_workload(alternative, e->workload);
    if (has_all_pcrs && *best != FIT_ADMITS)
        *best = is_for_it && pcr_factors_changed(model, evidence) == 0 ? FIT_ADMITS : FIT_NEEDS_COPY;
    return json_incref(conditions);
}

/* A workload that gets its first TPM is checked like the others that have one. */
static bool is_own_model(const struct entry *n, json_t *alternative)
{
    return names_workload(alternative, n->edit.workload) && (!n->newcomer->replaces || has_tpm_factor(alternative));
}

/* The alternatives that name the workload must give the same copy, or else all that check a TPM, or else all that
 * select hosts. So one workload without a TPM sets no example for the next. Returns the copy or NULL. */
static json_t *agreed_conditions(struct entry *n, const json_t *any, enum fit *best)
{
    bool is_named = false, checks_tpm = false;
    for (size_t i = 0; i < json_array_size(any); i++) {
        is_named |= is_own_model(n, json_array_get(any, i));
        checks_tpm |= has_tpm_factor(json_array_get(any, i)) && !mutant("ENTER_EXCEPTION");
    }

    json_auto_t *agreed = NULL;
    for (size_t i = 0; i < json_array_size(any); i++) {
        json_t *alternative = json_array_get(any, i);
        const bool is_example = checks_tpm ? has_tpm_factor(alternative) : selects_hosts(alternative);
        const bool is_model = is_named ? is_own_model(n, alternative) : is_example;
        if (!is_model)
            continue;

        json_auto_t *conditions = copy_conditions(n, alternative, best);
        if (agreed == NULL)
            agreed = json_incref(conditions);
        if (!json_equal(agreed, conditions))
            return NULL;
    }
    return json_incref(agreed);
}

static void remove_names(const struct entry *n, json_t *any)
{
    for (size_t i = json_array_size(any); i-- > 0;) {
        json_t *names = names_of(json_array_get(any, i));
        for (size_t k = json_array_size(names); k-- > 0;)
            if (n->newcomer->must_leave(n->newcomer->arg, json_string_value(json_array_get(names, k))))
                (void)json_array_remove(names, k);
        if (names != NULL && json_array_size(names) == 0)
            (void)json_array_remove(any, i);
    }
}

/* Do these `conditions` have all others of the alternative, and a TPM where it has none, or further PCRs? */
static bool is_weaker(const struct entry *n, json_t *alternative, const json_t *conditions)
{
    const uint32_t pcrs = pcr_factors_bits(n->edit.values);
    json_auto_t *own = without_names(json_object_get(alternative, "all"), names_of(alternative));
    for (size_t i = 0; i < json_array_size(own); i++) {
        json_t *condition = json_array_get(own, i), *evidence = json_object_get(condition, "evidence");
        const uint32_t listed = pcr_factors_listed(evidence);
        const bool lists_part = listed != pcrs && (listed & ~pcrs) == 0 && signed_pcrs(evidence) == 0;
        if (has_tpm_factor(condition) ? !lists_part : !policy_body_list_has(conditions, condition))
            return false;
    }
    return true;
}

/* Returns whether the workload has left any alternative. */
static bool leave_weaker(const struct entry *n, json_t *any, const json_t *conditions)
{
    bool has_left = false;
    for (size_t i = json_array_size(any); i-- > 0;) {
        json_t *names = names_of(json_array_get(any, i));
        const size_t index = find_name(names, n->edit.workload);
        if (index == SIZE_MAX || !is_weaker(n, json_array_get(any, i), conditions))
            continue;

        has_left = true;
        (void)json_array_remove(names, index);
        if (json_array_size(names) == 0)
            (void)json_array_remove(any, i);
    }
    return has_left;
}

static int enter_list(struct entry *n, json_t *any, struct err *err)
{
    struct edit *e = &n->edit;
    enum fit fit = FIT_LACKS_PCR;
    json_auto_t *conditions = agreed_conditions(n, any, &fit);
    if (conditions == NULL)
        return err_set(err, ERR_CONFIG,
                       "its alternatives are nested, or differ in more than names and PCRs, so it has no clear place");

    if (n->is_key_enough && fit != FIT_ADMITS && !n->newcomer->may_be_weaker)
        return err_set(err, ERR_EVIDENCE,
                       "it has enrolled without a TPM, so a copy of its key would open the secrets. If it has a TPM, "
                       "run `enfilade enroll` there again, with --tcti");

    const bool is_too_weak = fit == FIT_LACKS_PCR && !n->newcomer->may_be_weaker;
    if (is_too_weak && json_object_size(e->values) == 0)
        return err_set(err, ERR_EVIDENCE,
                       "it requires a TPM, and the workload has enrolled without one. If it has a TPM, run `enfilade "
                       "enroll` there again, with --tcti");
    if (is_too_weak && !mutant("ENTER_PINNED_PCRS"))
        return err_set(err, ERR_EVIDENCE,
                       "it pins %s, which the workload has not reported. Run `enfilade enroll` there again, and list "
                       "all pinned PCRs with --pcrs",
                       e->lacking.text);

    const bool needs_entry = n->newcomer->replaces ? leave_weaker(n, any, conditions) : fit != FIT_ADMITS;
    if (!needs_entry)
        return 0;

    if (n->newcomer->must_leave != NULL)
        remove_names(n, any);
    add_name(e, any, conditions, e->workload);
    return 0;
}

/* Returns a factor that means the same as an alternative and its copy, with their common conditions only once. */
static json_t *share_conditions(struct edit *e, json_t *any)
{
    json_t *shared = json_pack("[{sO}]", "any", any);
    for (size_t i = 0; i < json_array_size(any); i++) {
        json_t *all = json_object_get(json_array_get(any, i), "all");
        for (size_t k = json_array_size(all); k-- > 0;) {
            if (selects_hosts(json_array_get(all, k)))
                continue;
            if (i == 0)
                e->has_failed |= json_array_insert(shared, 0, json_array_get(all, k)) != 0;
            (void)json_array_remove(all, k);
        }
    }
    return json_pack("{so}", "all", shared);
}

static int enter_factor(struct entry *n, json_t *factor, struct err *err)
{
    const json_t *all = json_object_get(factor, "all");
    json_t *list = json_object_get(all != NULL ? json_array_get(all, find_selector(all)) : factor, "any");
    if (list != NULL)
        return enter_list(n, list, err);

    /* The factor is the only alternative so far. */
    json_auto_t *any =
        all != NULL ? json_pack("[o]", json_copy(factor)) : json_pack("[{s[o]}]", "all", json_copy(factor));
    json_auto_t *before = json_deep_copy(any);
    TRY(enter_list(n, any, err));
    if (json_equal(any, before))
        return 0;

    (void)json_object_clear(factor);
    if (json_array_size(any) == 1)
        n->edit.has_failed |= json_object_update(factor, json_array_get(any, 0)) != 0;
    else if (is_repeatable(any))
        n->edit.has_failed |= json_object_set(factor, "any", any) != 0;
    else
        n->edit.has_failed |= json_object_update_new(factor, share_conditions(&n->edit, any)) != 0;
    return 0;
}

int pcr_alternatives_enter(json_t *policy, const struct pcr_newcomer *newcomer, struct err *err)
{
    if (json_array_size(json_object_get(policy, "templates")) > 1)
        return err_set(err, ERR_CONFIG, "it has several templates, so it has no clear place");

    struct entry n = {.edit = {.workload = newcomer->workload, .values = newcomer->values}, .newcomer = newcomer};
    json_auto_t *stages = list_stages(&n.edit, policy);
    const bool has_evidence = mentions(stages, "evidence");
    n.is_key_enough = !has_evidence && json_object_size(newcomer->values) == 0 && newcomer->source == NULL;
    for (size_t i = 0; i < json_array_size(stages); i++) {
        json_t *stage = json_array_get(stages, i), *factors = json_object_get(stage, "factors");
        n.adds_evidence = !has_evidence || has_tpm_factor(factors);
        if (!selects_hosts(factors) || (newcomer->replaces && !n.adds_evidence))
            continue;

        n.edit.has_failed |= !pcr_factors_join_lists(stage);
        TRY(enter_factor(&n, factors, err));
        n.edit.has_failed |= !pcr_factors_split_list(stage);
    }
    return n.edit.has_failed ? err_nomem(err) : 0;
}
