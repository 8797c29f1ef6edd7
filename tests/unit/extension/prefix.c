/* prefix: a toy factor, `prefix: web`: the device's id begins with this name. */
#include "common/factors/requester_facts.h"
#include <string.h>

static int read_prefix(struct reader *r, const void *raw, void *ret_terms)
{
    return read_name(r, "prefix", raw, ret_terms);
}

static bool has_prefix(const void *terms, const char *id)
{
    const char *prefix = terms;
    return strncmp(id, prefix, strlen(prefix)) == 0;
}

static int judge_prefix(const void *terms, const struct appraise_facts *facts, struct explanation *ret)
{
    const char *prefix = terms;
    const char *id = facts->device != NULL ? facts->device->id : "";
    explanation_expected(ret, "an id that begins with %s", prefix);
    explanation_actual(ret, "%s", id);
    return has_prefix(terms, id) ? 0 : ERR_DEVICE;
}

static struct factor_strength strength_of(const void *terms)
{
    (void)terms;
    return (struct factor_strength){NEEDS_ENROLMENT, .effort = 5};
}

static enum admitted admits(const void *terms, const struct requester_facts *facts)
{
    const struct device *d = facts->who.device;
    return d == NULL || has_prefix(terms, d->id) ? ADMITTED_YES : ADMITTED_NO;
}

const struct factor_type prefix_factor = {
    .name = "prefix",
    .raw = {CYAML_VALUE_STRING(CYAML_FLAG_POINTER, char, 1, SCALAR_MAX)},
    .read = read_prefix,
    .terms_len = sizeof(name_text),
    .evaluate = judge_prefix,
    .strength = strength_of,
    .admits = admits,
    .is_checked_in_dry_run = true,
};
