/* pcr_factors: walks the JSON tree of a stage. */
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "common/admission/refused_values.h"
#include "common/factors/device.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- finding factors */

json_t *pcr_factors_stages(json_t *policy)
{
    const json_t *templates = json_object_get(policy, "templates");
    json_auto_t *stages = json_array();
    for (size_t i = 0; i == 0 || i < json_array_size(templates); i++) {
        json_t *list = json_object_get(templates != NULL ? json_array_get(templates, i) : policy, "stages");
        if (list != NULL && json_array_extend(stages, list) != 0)
            return NULL;
    }
    return json_incref(stages);
}

/* `f` has the factor and its surroundings. */
static void collect(struct pcr_factor f, struct pcr_factors *to)
{
    const char *format = NULL;
    f.evidence = json_object_get(f.factor, "evidence");
    if (json_unpack(f.evidence, "{ss}", "format", &format) == 0 && str_equal(format, "tpm2"))
        to->at[to->count++] = f;

    json_t *children = NULL;
    (void)json_unpack(f.factor, "{s?o}", "all", &children);
    for (size_t i = 0; i < json_array_size(children); i++)
        (void)json_unpack(json_array_get(children, i), "{s{so}}", "device_name", "patterns", &f.names);

    (void)json_unpack(f.factor, "{s?os?{so}}", "any", &children, "at_least", "of", &children);
    for (size_t i = 0; i < json_array_size(children) && to->count < FACTOR_LEAVES_MAX; i++)
        collect((struct pcr_factor){json_array_get(children, i), NULL, f.factor, f.parent, f.names}, to);
}

void pcr_factors_list(json_t *stage, struct pcr_factors *ret)
{
    ret->count = 0;
    collect((struct pcr_factor){.factor = json_object_get(stage, "factors")}, ret);
}

static struct device_pattern pattern_of(const char *text)
{
    const size_t head_len = strcspn(text, "*");
    struct device_pattern p = {.has_star = text[head_len] == '*'};
    WORDS_COPY_BYTES(p.head, BYTES(text, head_len));
    WORDS_COPY(p.tail, text + head_len + p.has_star);
    return p;
}

bool pcr_factors_is_for(const struct pcr_factor *f, const char *workload)
{
    for (size_t i = 0; i < json_array_size(f->names); i++) {
        const struct device_pattern pattern = pattern_of(json_string_value(json_array_get(f->names, i)));
        if (device_pattern_matches(&pattern, workload))
            return true;
    }
    return f->names == NULL;
}

/* ---- long lists */

bool pcr_factors_split_list(json_t *stage)
{
    json_t *factors = json_object_get(stage, "factors");
    const json_t *any = json_object_get(factors, "any");
    if (json_array_size(any) <= FACTOR_CHILDREN_MAX)
        return true;

    json_auto_t *parts = json_array();
    for (size_t i = 0; i < json_array_size(any); i++) {
        if (i % FACTOR_CHILDREN_MAX == 0)
            (void)json_array_append_new(parts, json_pack("{s[]}", "any"));
        json_t *part = json_object_get(json_array_get(parts, i / FACTOR_CHILDREN_MAX), "any");
        if (json_array_append(part, json_array_get(any, i)) != 0)
            return false;
    }
    return json_object_set(factors, "any", parts) == 0;
}

bool pcr_factors_join_lists(json_t *stage)
{
    json_t *factors = json_object_get(stage, "factors");
    const json_t *parts = json_object_get(factors, "any");
    json_auto_t *any = json_array();
    for (size_t i = 0; i < json_array_size(parts); i++) {
        json_t *part = json_object_get(json_array_get(parts, i), "any");
        if (json_array_extend(any, part) != 0)
            return part == NULL;
    }
    return json_array_size(any) <= FACTOR_CHILDREN_MAX || json_object_set(factors, "any", any) == 0;
}

/* ---- a workload's values */

json_t *pcr_factors_values(const json_t *evidence)
{
    const json_t *pcrs = json_object_get(evidence, "pcrs");
    json_t *values = json_object(), *list = NULL;
    const char *index = NULL;
    for (size_t i = 0; json_unpack(json_array_get(pcrs, i), "{ssso}", "index", &index, "values", &list) == 0; i++) {
        json_t *value = json_array_size(list) == 1 ? json_array_get(list, 0) : list;
        (void)json_object_update_new(values, json_pack("{s+O}", "pcrs.", index, value));
    }
    return values;
}

json_t *pcr_factors_enrolled(struct bytes evidence)
{
    json_auto_t *factor = evidence.len > 0 ? policy_body_tree(evidence) : NULL;
    return pcr_factors_values(json_object_get(factor, "evidence"));
}

bool pcr_factors_read_quoted(struct bytes name, struct bytes actual, json_t *values)
{
    char text[EXPLANATION_TEXT_MAX], key[PCR_KEY_MAX], hex[2 * HASH512_LEN + 1];
    WORDS_COPY_BYTES(text, actual);
    if (!bytes_is(name, REFUSED_VALUES_QUOTED) || sscanf(text, "%31[a-z0-9_.] = %128[0-9a-f]", key, hex) != 2)
        return false;
    return json_object_set_new(values, key, json_string(hex)) == 0;
}

/* ---- comparing values */

/* Returns the values of a PCR in one bank's list, or NULL. */
static json_t *values_of(json_t *bank, unsigned index)
{
    for (size_t i = 0; i < json_array_size(bank); i++) {
        const char *text = json_string_value(json_object_get(json_array_get(bank, i), "index"));
        if (text != NULL && strtoul(text, NULL, 10) == index)
            return json_object_get(json_array_get(bank, i), "values");
    }
    return NULL;
}

uint32_t pcr_factors_changed(json_t *was, json_t *now)
{
    uint32_t changed = 0;
    for (EACH_MEMBER(i, now))
        for (unsigned index = 0; index < PCR_COUNT; index++) {
            const json_t *old = values_of(json_object_get(was, json_object_iter_key(i)), index);
            if (old != NULL && !policy_body_list_includes(old, values_of(json_object_iter_value(i), index)))
                changed |= PCR_BIT(index);
        }
    return changed;
}

uint32_t pcr_factors_listed(json_t *evidence)
{
    uint32_t bits = 0;
    for (unsigned index = 0; index < PCR_COUNT; index++)
        if (values_of(json_object_get(evidence, "pcrs"), index) != NULL)
            bits |= PCR_BIT(index);
    return bits;
}

uint32_t pcr_factors_bits(json_t *values)
{
    uint32_t bits = 0;
    for (EACH_MEMBER(i, values))
        bits |= PCR_BIT(strtoul(strchr(json_object_iter_key(i), '.') + 1, NULL, 10) % PCR_COUNT);
    return bits;
}

json_t *pcr_factors_fewest(const json_t *list)
{
    json_t *fewest = json_array_get(list, 0);
    for (size_t i = 1; i < json_array_size(list); i++)
        if (__builtin_popcount(pcr_factors_listed(json_array_get(list, i))) <
            __builtin_popcount(pcr_factors_listed(fewest)))
            fewest = json_array_get(list, i);
    return fewest;
}
