/* prefix: a toy factor, `prefix: web`: the device's id begins with this name. */
#include "common/factors/factor.h"
#include <string.h>

static int read_prefix(struct reader *r, const void *raw, void *ret_terms)
{
    return read_name(r, "prefix", raw, ret_terms);
}

static bool admits_id(const void *terms, const char *id)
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
    return admits_id(terms, id) ? 0 : ERR_DEVICE;
}

static struct factor_strength strength_of(const void *terms)
{
    (void)terms;
    return (struct factor_strength){NEEDS_ENROLMENT, .effort = 5};
}

const struct factor_type prefix_factor = {
    .name = "prefix",
    .raw = {CYAML_VALUE_STRING(CYAML_FLAG_POINTER, char, 1, SCALAR_MAX)},
    .read = read_prefix,
    .terms_len = sizeof(name_text),
    .evaluate = judge_prefix,
    .strength = strength_of,
    .admits_id = admits_id,
    .is_checked_in_dry_run = true,
};
