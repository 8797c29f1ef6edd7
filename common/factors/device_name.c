/* device_name: requires that the device is enrolled under an id that matches one of the patterns.
 *
 * The id comes from the signed inventory. The name in the certificate is ignored, because a CA can write any name
 * there. A pattern has at most one star, so that tools can compare two policies exactly. */
#include "common/factors/device.h"
#include "common/factors/leaves.h"
#include <stdio.h>
#include <string.h>

struct raw_names {
    char **patterns;
    unsigned patterns_count;
};
static const cyaml_schema_field_t names_fields[] = {
    FIELD_TEXTS("patterns", CYAML_FLAG_DEFAULT, struct raw_names, patterns, 1, DEVICE_PATTERNS_MAX),
    CYAML_FIELD_END,
};

static bool pattern_parse(const char *text, struct device_pattern *ret)
{
    size_t len = strlen(text), head_len = strcspn(text, "*");
    name_text example;
    if (len > NAME_MAX_LEN)
        return false;
    ret->has_star = head_len < len;
    memcpy(example, text, len + 1);
    memcpy(ret->head, text, head_len);
    if (ret->has_star) {
        example[head_len] = 'x';
        memcpy(ret->tail, text + head_len + 1, len - head_len);
    }
    return name_ok(bytes_str(example));
}

static int read_patterns(struct reader *r, const void *raw, void *ret_terms)
{
    const struct raw_names *given = raw;
    struct device_name_terms *f = ret_terms;
    TRY(read_array(r, given->patterns_count, sizeof(*f->patterns), &f->patterns));
    for (; f->count < given->patterns_count; f->count++) {
        char key[64];
        (void)snprintf(key, sizeof(key), "device_name.patterns[%zu]", f->count);
        if (!pattern_parse(given->patterns[f->count], &f->patterns[f->count]))
            return read_fail(r, ERR_FORMAT, key, "must be a device's id with at most one *, like web-1 or \"web-*\"");
    }
    return 0;
}

bool device_pattern_matches(const struct device_pattern *p, const char *id)
{
    size_t len = strlen(id), head_len = strlen(p->head), tail_len = strlen(p->tail);
    if (!p->has_star)
        return strcmp(p->head, id) == 0;
    return len >= head_len + tail_len && memcmp(id, p->head, head_len) == 0 &&
           strcmp(id + len - tail_len, p->tail) == 0;
}

bool device_name_holds(const struct device_name_terms *f, const char *id)
{
    for (size_t i = 0; i < f->count; i++)
        if (device_pattern_matches(&f->patterns[i], id))
            return true;
    return false;
}

static int evaluate_name(const void *terms, const struct appraise_facts *facts, struct explanation *ret)
{
    const struct device_name_terms *f = terms;
    for (const struct device_pattern *p = f->patterns; p < f->patterns + f->count; p++)
        explanation_expected(ret, "%s %s%s%s", p == f->patterns ? "a device enrolled as" : " or", p->head,
                             p->has_star ? "*" : "", p->tail);
    explanation_actual(ret, "%s", facts->device != NULL ? facts->device->id : "not enrolled");
    return facts->device != NULL && device_name_holds(f, facts->device->id) ? 0 : ERR_DEVICE;
}

const struct factor_type device_name_factor = {
    .name = "device_name",
    .raw = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_names, names_fields)},
    .read = read_patterns,
    .terms_len = sizeof(struct device_name_terms),
    .evaluate = evaluate_name,
    .level = factors_second_level,
};
