/* policy_entries: walks the factors of each stage in a policy's JSON tree. */
#include "orchestrator/admin/analysis/policy_entries.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/client/empty_stage.h"
#include <string.h>

#define OPEN_PLACEHOLDER "" /* no workload has this name */

json_t *policy_entries_children(json_t *factor)
{
    json_t *children = NULL;
    (void)json_unpack(factor, "{s?os?os?{so}}", "all", &children, "any", &children, "at_least", "of", &children);
    return children;
}

static json_t *patterns_of(const json_t *factor)
{
    return json_object_get(json_object_get(factor, "device_name"), "patterns");
}

/* ---- listing */

static void list_names(json_t *factor, json_t *entries)
{
    const json_t *children = policy_entries_children(factor), *patterns = patterns_of(factor);
    for (size_t i = 0; i < json_array_size(children); i++)
        list_names(json_array_get(children, i), entries);

    for (size_t i = 0; i < json_array_size(patterns); i++) {
        const char *name = json_string_value(json_array_get(patterns, i));
        if (name_ok(bytes_str(name)))
            (void)json_object_set_new(entries, name, json_array());
    }
}

static json_t *list_stage(json_t *stage)
{
    json_t *entries = json_object();
    list_names(json_object_get(stage, "factors"), entries);

    struct pcr_factors all;
    pcr_factors_list(stage, &all);
    for (const struct pcr_factor *f = all.at; f < all.at + all.count; f++)
        for (size_t i = 0; i < json_array_size(f->names); i++) {
            json_t *list = json_object_get(entries, json_string_value(json_array_get(f->names, i)));
            if (list != NULL && !policy_body_list_has(list, f->evidence))
                (void)json_array_append(list, f->evidence);
        }
    return entries;
}

static void merge_stage(json_t *entries, json_t *of_stage)
{
    for (EACH_MEMBER(i, of_stage)) {
        const char *name = json_object_iter_key(i);
        json_t *known = json_object_get(entries, name), *list = json_object_iter_value(i);
        if (json_array_size(known) == 0 && !json_is_null(known))
            (void)json_object_set(entries, name, list);
        else if (json_array_size(list) > 0 && !policy_entries_have_same_pcrs(known, list))
            (void)json_object_set_new(entries, name, json_null());
    }
}

json_t *policy_entries_list(const struct document *policy)
{
    json_auto_t *rules = policy != NULL ? policy_draft_tree(policy) : NULL;
    json_auto_t *stages = pcr_factors_stages(rules);
    json_t *entries = json_object();
    for (size_t i = 0; i < json_array_size(stages); i++) {
        json_auto_t *of_stage = list_stage(json_array_get(stages, i));
        merge_stage(entries, of_stage);
    }
    return entries;
}

static bool includes_pcrs(const json_t *list, const json_t *part)
{
    for (size_t i = 0; i < json_array_size(part); i++) {
        const json_t *wanted = json_object_get(json_array_get(part, i), "pcrs");
        bool is_found = policy_body_list_has(list, json_array_get(part, i));
        for (size_t k = 0; k < json_array_size(list); k++)
            is_found |= json_equal(json_object_get(json_array_get(list, k), "pcrs"), wanted) != 0;
        if (!is_found)
            return false;
    }
    return true;
}

bool policy_entries_have_same_pcrs(const json_t *a, const json_t *b)
{
    return includes_pcrs(a, b) && includes_pcrs(b, a);
}

static int add_if_dropped(void *names, const struct device *d)
{
    if (!revoked_is_dropped_id(bytes_str(d->id)))
        return 0;

    struct device former = *d;
    device_recall_name(&former);
    return json_object_set_new(names, former.id, json_true()) == 0 ? 0 : ERR_NOMEM;
}

int policy_entries_list_dropped(const struct document *inventory, json_t **ret, struct err *err)
{
    json_auto_t *names = json_object();
    TRY(devices_each_changed(inventory, NULL, add_if_dropped, names, err));
    *ret = json_incref(names);
    return 0;
}

/* ---- removing */

/* Returns whether the factor has lost a name that it cannot do without. An `any` drops such children but one. */
static bool remove_name(json_t *factor, const json_t *name)
{
    json_t *patterns = patterns_of(factor), *children = policy_entries_children(factor);
    for (size_t i = json_array_size(patterns); i-- > 0;)
        if (json_equal(json_array_get(patterns, i), name))
            (void)json_array_remove(patterns, i);
    if (patterns != NULL)
        return json_array_size(patterns) == 0;

    const bool is_choice = json_object_get(factor, "any") != NULL;
    bool has_empty_child = false;
    for (size_t i = json_array_size(children); i-- > 0;) {
        if (!remove_name(json_array_get(children, i), name))
            continue;
        if (is_choice && json_array_size(children) > 1)
            (void)json_array_remove(children, i);
        else
            has_empty_child = true;
    }
    return has_empty_child && json_object_get(factor, "at_least") == NULL;
}

bool policy_entries_is_placeholder(const char *name)
{
    return str_equal(name, EMPTY_STAGE_NAME) || str_equal(name, EMPTY_STAGE_OTHER_NAME);
}

static json_t *make_name_factor(const char *name)
{
    return json_pack("{s{s[s]}}", "device_name", "patterns", name);
}

static bool is_empty_name_factor(const json_t *factor)
{
    return patterns_of(factor) != NULL && json_array_size(patterns_of(factor)) == 0;
}

static bool add_placeholders(json_t *factor)
{
    if (is_empty_name_factor(factor)) {
        json_t *all = json_pack("[o]", json_copy(factor));
        (void)json_object_clear(factor);
        if (json_object_set_new(factor, "all", all) != 0)
            return false;
    }

    json_t *children = policy_entries_children(factor);
    bool is_done = true;
    for (size_t i = json_array_size(children); i-- > 0;) {
        if (children != json_object_get(factor, "all") || !is_empty_name_factor(json_array_get(children, i))) {
            is_done &= add_placeholders(json_array_get(children, i));
            continue;
        }
        is_done &= json_array_set_new(children, i, make_name_factor(EMPTY_STAGE_NAME)) == 0;
        is_done &= json_array_insert_new(children, i + 1, make_name_factor(EMPTY_STAGE_OTHER_NAME)) == 0;
    }
    return is_done;
}

static bool remove_from_stage(json_t *stage, const json_t *name)
{
    json_auto_t *before = json_deep_copy(stage);
    bool is_done = pcr_factors_join_lists(stage);
    (void)remove_name(json_object_get(stage, "factors"), name);
    is_done &= add_placeholders(json_object_get(stage, "factors"));
    is_done &= pcr_factors_split_list(stage);

    const json_t *any = json_object_get(json_object_get(stage, "factors"), "any");
    if (json_array_size(any) == 1 && !json_equal(before, stage))
        is_done &= json_object_set(stage, "factors", json_array_get(any, 0)) == 0;
    return is_done;
}

bool policy_entries_remove(json_t *rules, const char *workload)
{
    json_auto_t *stages = pcr_factors_stages(rules);
    json_auto_t *name = json_string(workload);
    bool is_done = stages != NULL && name != NULL;
    for (size_t i = 0; is_done && i < json_array_size(stages); i++)
        is_done = remove_from_stage(json_array_get(stages, i), name);
    return is_done;
}

/* ---- the placeholder */

static bool open_placeholders(json_t *factor)
{
    json_auto_t *first = make_name_factor(EMPTY_STAGE_NAME);
    json_auto_t *second = make_name_factor(EMPTY_STAGE_OTHER_NAME);
    json_t *all = json_object_get(factor, "all"), *children = policy_entries_children(factor);
    bool is_done = first != NULL && second != NULL;
    for (size_t i = 0; i < json_array_size(children); i++) {
        if (json_equal(json_array_get(all, i), first) && json_equal(json_array_get(all, i + 1), second)) {
            (void)json_array_remove(all, i + 1);
            is_done &= json_array_set_new(all, i, make_name_factor(OPEN_PLACEHOLDER)) == 0;
        }
        is_done &= open_placeholders(json_array_get(children, i));
    }
    return is_done;
}

bool policy_entries_open_placeholder(json_t *rules)
{
    json_auto_t *stages = pcr_factors_stages(rules);
    bool is_done = stages != NULL;
    for (size_t i = 0; i < json_array_size(stages); i++)
        is_done &= open_placeholders(json_object_get(json_array_get(stages, i), "factors"));
    return is_done;
}

bool policy_entries_close_placeholder(json_t *rules)
{
    return policy_entries_remove(rules, OPEN_PLACEHOLDER);
}
