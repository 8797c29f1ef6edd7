/* device_name: requires that the device has an id that matches one of the patterns.
 *
 * An ordinary id comes from the signed inventory, and the name in the certificate is ignored, because a CA can write
 * any name there. A SPIFFE id comes from the certificate, so it relies on the device CAs. A pattern has at most one
 * star, so that tools can compare two policies exactly. */
#include "common/factors/device.h"
#include "common/factors/requester_facts.h"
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
    if (len > NAME_MAX_LEN)
        return false;

    /* The pattern is valid if it becomes a valid name with a letter in place of the star. */
    name_text example;
    ret->has_star = head_len < len;
    memcpy(example, text, len + 1);
    memcpy(ret->head, text, head_len);
    if (ret->has_star) {
        example[head_len] = 'x';
        memcpy(ret->tail, text + head_len + 1, len - head_len);
    }
    return name_ok(bytes_str(example));
}

static int read_spiffe_patterns(struct reader *r, const struct raw_names *given, struct device_name_terms *f)
{
    TRY(read_array(r, given->patterns_count, sizeof(*f->spiffe_patterns), &f->spiffe_patterns));
    for (; f->spiffe_count < given->patterns_count; f->spiffe_count++) {
        const char *text = given->patterns[f->spiffe_count];
        char key[64];
        (void)snprintf(key, sizeof(key), "device_name.patterns[%zu]", f->spiffe_count);
        if (!spiffe_is_pattern(text))
            return read_fail(r, ERR_FORMAT, key,
                             "must be like spiffe://example.org/web, whose last segment may be *; list the ids of "
                             "enrolled workloads in a factor of their own");
        WORDS_COPY(f->spiffe_patterns[f->spiffe_count], text);
    }
    return 0;
}

static int read_patterns(struct reader *r, const void *raw, void *ret_terms)
{
    const struct raw_names *given = raw;
    struct device_name_terms *f = ret_terms;
    for (size_t i = 0; i < given->patterns_count; i++)
        if (strchr(given->patterns[i], ':') != NULL)
            return read_spiffe_patterns(r, given, f);

    TRY(read_array(r, given->patterns_count, sizeof(*f->patterns), &f->patterns));
    for (; f->count < given->patterns_count; f->count++) {
        char key[64];
        (void)snprintf(key, sizeof(key), "device_name.patterns[%zu]", f->count);
        if (!pattern_parse(given->patterns[f->count], &f->patterns[f->count]))
            return read_fail(r, ERR_FORMAT, key, "must be a workload's id with at most one *, like web-1 or \"web-*\"");
    }
    return 0;
}

bool device_pattern_matches(const struct device_pattern *p, const char *id)
{
    size_t len = strlen(id), head_len = strlen(p->head), tail_len = strlen(p->tail);
    if (!p->has_star)
        return str_equal(p->head, id);
    return len >= head_len + tail_len && memcmp(id, p->head, head_len) == 0 && str_equal(id + len - tail_len, p->tail);
}

bool device_name_holds(const struct device_name_terms *f, const char *id)
{
    for (size_t i = 0; i < f->count; i++)
        if (device_pattern_matches(&f->patterns[i], id))
            return true;
    return false;
}

bool device_name_holds_spiffe(const struct device_name_terms *f, const char *spiffe_id)
{
    if (spiffe_id == NULL)
        return false;

    for (size_t i = 0; i < f->spiffe_count; i++)
        if (spiffe_matches(f->spiffe_patterns[i], spiffe_id))
            return true;
    return false;
}

static int evaluate_spiffe(const struct device_name_terms *f, const char *spiffe_id, struct explanation *ret)
{
    for (size_t i = 0; i < f->spiffe_count; i++)
        explanation_expected(ret, "%s %s", i == 0 ? "a certificate for" : " or", f->spiffe_patterns[i]);
    explanation_actual(ret, "%s", spiffe_id != NULL ? spiffe_id : "a certificate without a valid SPIFFE id");
    return device_name_holds_spiffe(f, spiffe_id) ? 0 : ERR_DEVICE;
}

static int evaluate_name(const void *terms, const struct appraise_facts *facts, struct explanation *ret)
{
    const struct device_name_terms *f = terms;
    if (f->spiffe_count > 0)
        return evaluate_spiffe(f, facts->spiffe_id, ret);

    for (const struct device_pattern *p = f->patterns; p < f->patterns + f->count; p++)
        explanation_expected(ret, "%s %s%s%s", p == f->patterns ? "a workload enrolled as" : " or", p->head,
                             p->has_star ? "*" : "", p->tail);

    explanation_actual(ret, "%s", facts->device != NULL ? facts->device->id : "not enrolled");
    return facts->device != NULL && device_name_holds(f, facts->device->id) ? 0 : ERR_DEVICE;
}

static struct factor_strength strength_of(const void *terms)
{
    const struct device_name_terms *f = terms;
    return (struct factor_strength){f->spiffe_count > 0 ? NEEDS_CERTIFICATE : NEEDS_ENROLMENT, .effort = 5};
}

/* The inventory lists no SPIFFE ids, so for an enrolled workload such a certificate is like further evidence. */
static enum admitted admits_spiffe(const struct requester_facts *facts)
{
    if (facts->has_device_ca != NULL && !facts->has_device_ca(facts->documents, NULL))
        return requester_facts_refuse(facts, ERR_DEVICE,
                                      "it asks for a SPIFFE id, and the root lists no device CA; add one");
    return facts->who.device == NULL || facts->who.has_any_evidence ? ADMITTED_PERHAPS : ADMITTED_NO;
}

static enum admitted admits(const void *terms, const struct requester_facts *facts)
{
    const struct device_name_terms *f = terms;
    const struct device *d = facts->who.device;
    if (f->spiffe_count > 0)
        return admits_spiffe(facts);
    return d == NULL || device_name_holds(f, d->id) ? ADMITTED_YES : ADMITTED_NO;
}

const struct factor_type device_name_factor = {
    .name = "device_name",
    .raw = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_names, names_fields)},
    .read = read_patterns,
    .terms_len = sizeof(struct device_name_terms),
    .evaluate = evaluate_name,
    .strength = strength_of,
    .admits = admits,
    .is_checked_in_dry_run = true,
};

bool device_name_is_spiffe(const struct factor *f)
{
    const struct device_name_terms *t = f->terms;
    return f->type == &device_name_factor && t->spiffe_count > 0;
}
