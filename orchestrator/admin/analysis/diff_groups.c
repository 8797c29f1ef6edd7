/* diff_groups: flattens both trees, and then puts conditions back into an `any` where the other version has one. */
#include "orchestrator/admin/analysis/diff_groups.h"
#include "orchestrator/admin/analysis/policy_entries.h"

#define BIT(index) (UINT64_C(1) << (index)) /* a stage has at most 64 leaves, and so has each of its lists */

const char *diff_groups_kind(json_t *factor)
{
    const char *key = json_object_iter_key(json_object_iter(factor));
    return key != NULL ? key : "";
}

/* Returns a bit for each factor of this kind. */
static uint64_t find_kind(const json_t *list, const char *kind)
{
    uint64_t found = 0;
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_object_get(json_array_get(list, i), kind) != NULL)
            found |= BIT(i);
    return found;
}

/* ---- flattening */

/* Returns a new reference, or NULL if memory runs out. */
static json_t *flatten(json_t *factor)
{
    const char *kind = diff_groups_kind(factor);
    const json_t *children = policy_entries_children(factor);
    if (children == NULL)
        return json_incref(factor);

    json_auto_t *flat = json_array();
    for (size_t i = 0; i < json_array_size(children); i++) {
        json_auto_t *child = flatten(json_array_get(children, i));
        json_t *inner = json_object_get(child, kind);

        /* `own_secrets` refers to the token in its own `all`. */
        const bool is_dissolved =
            json_is_array(inner) && (str_equal(kind, "any") || find_kind(inner, "own_secrets") == 0);
        if ((is_dissolved ? json_array_extend(flat, inner) : json_array_append(flat, child)) != 0)
            return NULL;
    }

    if (str_equal(kind, "at_least"))
        return json_object_set(json_object_get(factor, kind), "of", flat) == 0 ? json_incref(factor) : NULL;
    return json_array_size(flat) == 1 ? json_incref(json_array_get(flat, 0)) : json_pack("{sO}", kind, flat);
}

bool diff_groups_flatten(json_t *stage)
{
    json_t *factors = json_object_get(stage, "factors");
    return factors == NULL || json_object_set_new(stage, "factors", flatten(factors)) == 0;
}

json_t *diff_groups_conditions(json_t *factor)
{
    json_t *all = json_object_get(factor, "all");
    return all != NULL ? json_copy(all) : json_pack("[O]", factor);
}

/* ---- names */

static const json_t *patterns_of(const json_t *factor)
{
    return json_object_get(json_object_get(factor, "device_name"), "patterns");
}

bool diff_groups_are_exact_names(const json_t *patterns)
{
    for (size_t i = 0; i < json_array_size(patterns); i++)
        if (!name_ok(bytes_str(json_string_value(json_array_get(patterns, i)))))
            return false;
    return json_array_size(patterns) > 0;
}

const json_t *diff_groups_exact_names(json_t *alternative)
{
    const json_t *all = json_object_get(alternative, "all");
    for (size_t i = 0; i == 0 || i < json_array_size(all); i++) {
        const json_t *patterns = patterns_of(all != NULL ? json_array_get(all, i) : alternative);
        if (diff_groups_are_exact_names(patterns))
            return patterns;
    }
    return NULL;
}

/* Returns a bit for each of two conditions that demand the placeholder's two names, or 0. */
static uint64_t find_placeholder(const json_t *list)
{
    for (size_t i = 0; i + 1 < json_array_size(list); i++) {
        const json_t *a = patterns_of(json_array_get(list, i)), *b = patterns_of(json_array_get(list, i + 1));
        if (json_array_size(a) == 1 && json_array_size(b) == 1 && !json_equal(a, b) &&
            policy_entries_is_placeholder(json_string_value(json_array_get(a, 0))) &&
            policy_entries_is_placeholder(json_string_value(json_array_get(b, 0))))
            return BIT(i) | BIT(i + 1);
    }
    return 0;
}

bool diff_groups_is_placeholder(json_t *alternative)
{
    const json_t *all = json_object_get(alternative, "all");
    return json_array_size(all) == 2 && find_placeholder(all) != 0;
}

bool diff_groups_are_alike(json_t *a, json_t *b)
{
    if ((find_placeholder(json_object_get(a, "all")) != 0) != (find_placeholder(json_object_get(b, "all")) != 0))
        return false;

    const json_t *names = diff_groups_exact_names(a), *others = diff_groups_exact_names(b);
    for (size_t i = 0; i < json_array_size(names); i++)
        if (policy_body_list_has(others, json_array_get(names, i)))
            return true;
    if (names != NULL && others != NULL)
        return false;

    json_auto_t *conditions = diff_groups_conditions(a), *other_conditions = diff_groups_conditions(b);
    for (size_t i = 0; i < json_array_size(conditions); i++)
        if (find_kind(other_conditions, diff_groups_kind(json_array_get(conditions, i))) != 0)
            return true;
    return false;
}

/* ---- pairing */

/* Returns the positions in `list` of all conditions of the alternative, or 0 if one is missing. */
static uint64_t find_whole(const json_t *list, json_t *alternative)
{
    json_auto_t *conditions = diff_groups_conditions(alternative);
    uint64_t found = 0;
    for (size_t i = 0; i < json_array_size(conditions); i++) {
        size_t k = 0;
        while (k < json_array_size(list) && !json_equal(json_array_get(list, k), json_array_get(conditions, i)))
            k++;
        if (k == json_array_size(list))
            return 0;
        found |= BIT(k);
    }
    return found;
}

/* Returns the conditions of `list` whose kind the alternative has, and `other` lacks. */
static uint64_t find_similar(const json_t *list, const json_t *other, json_t *alternative)
{
    json_auto_t *conditions = diff_groups_conditions(alternative);
    uint64_t found = 0;
    for (size_t i = 0; i < json_array_size(conditions); i++) {
        const char *kind = diff_groups_kind(json_array_get(conditions, i));
        if (find_kind(other, kind) == 0)
            found |= find_kind(list, kind);
    }
    return found;
}

struct pair {
    uint64_t conditions, any; /* positions in the two lists */
};

/* Finds the most conditions of `list` that are one alternative of an `any` in `other`. An unchanged one counts more. */
static struct pair find_pair(const json_t *list, const json_t *other)
{
    struct pair best = {};
    unsigned best_score = 0;
    const bool has_own_choice = find_kind(list, "any") != 0;
    for (size_t i = 0; i < json_array_size(other); i++) {
        const json_t *any = json_object_get(json_array_get(other, i), "any");
        for (size_t k = 0; k < json_array_size(any); k++) {
            const uint64_t whole = find_whole(list, json_array_get(any, k));
            const uint64_t found =
                whole != 0 || has_own_choice ? whole : find_similar(list, other, json_array_get(any, k));
            const unsigned score = 2 * (unsigned)__builtin_popcountll(found) + (whole != 0);
            if (score > best_score) {
                best = (struct pair){found, BIT(i)};
                best_score = score;
            }
        }
    }
    return best;
}

/* Returns the conditions that say who the caller is. */
static uint64_t find_callers(const json_t *list)
{
    return find_kind(list, "device_name") | find_kind(list, "evidence") | find_kind(list, "device") |
           find_kind(list, "device_ca");
}

/* Replaces these conditions with null, and returns them as an `any`. */
static json_t *take_as_any(json_t *list, uint64_t positions)
{
    json_auto_t *taken = json_array();
    for (size_t i = 0; i < json_array_size(list); i++) {
        if ((positions & BIT(i)) == 0)
            continue;
        if (json_array_append(taken, json_array_get(list, i)) != 0)
            return NULL;
        (void)json_array_set(list, i, json_null());
    }

    json_t *first = json_array_get(taken, 0);
    if (json_array_size(taken) > 1)
        return json_pack("{s[{sO}]}", "any", "all", taken);
    return json_object_get(first, "any") != NULL ? json_incref(first) : json_pack("{s[O]}", "any", first);
}

/* The callers that take the place of a placeholder are an alternative to it, and no edit of it. */
static uint64_t find_successors(const json_t *list)
{
    const uint64_t choices = find_kind(list, "any");
    return __builtin_popcountll(choices) == 1 ? choices : find_callers(list);
}

bool diff_groups_take_pair(json_t *was, json_t *now, json_t **ret_was, json_t **ret_now, uint64_t *ret_positions)
{
    const struct pair wider = find_pair(was, now), narrower = find_pair(now, was);
    uint64_t before = wider.any != 0 ? wider.conditions : narrower.any;
    uint64_t after = wider.any != 0 ? wider.any : narrower.conditions;
    if ((find_placeholder(was) != 0) != (find_placeholder(now) != 0)) {
        before = find_placeholder(was) != 0 ? find_callers(was) : find_successors(was);
        after = find_placeholder(now) != 0 ? find_callers(now) : find_successors(now);
    }
    if (before == 0 || after == 0)
        return true;

    *ret_positions = before;
    *ret_was = take_as_any(was, before);
    *ret_now = take_as_any(now, after);
    return *ret_was != NULL && *ret_now != NULL;
}
