/* quota: limits the number of grants in a time window. */
#include "common/factors/quota.h"
#include "common/factors/leaves.h"
#include "common/factors/requester_facts.h"
#include <inttypes.h>

struct raw_quota {
    char *count, *window_s;
    enum quota_per per;
};
static const cyaml_strval_t per_names[] = {
    {"device", QUOTA_PER_DEVICE}, {"secret", QUOTA_PER_SECRET}, {"policy", QUOTA_PER_POLICY}};
static const cyaml_schema_field_t quota_fields[] = {
    FIELD_TEXT("count", struct raw_quota, count),
    FIELD_TEXT("window_s", struct raw_quota, window_s),
    CYAML_FIELD_ENUM("per", CYAML_FLAG_STRICT, struct raw_quota, per, per_names, 3),
    CYAML_FIELD_END,
};

static int read_quota(struct reader *r, const void *raw, void *ret_terms)
{
    const struct raw_quota *given = raw;
    struct quota_terms *q = ret_terms;
    uint64_t window_s;
    TRY(read_u64(r, "quota.count", given->count, 1, QUOTA_COUNT_MAX, &q->count));
    TRY(read_u64(r, "quota.window_s", given->window_s, 1, QUOTA_WINDOW_MAX_S, &window_s));

    q->window_ms = window_s * 1000;
    q->per = given->per;
    return 0;
}

/* Always succeeds, because the node counts the grant only after all other factors are met. */
static int evaluate_quota(const void *terms, const struct appraise_facts *, struct explanation *ret)
{
    const struct quota_terms *q = terms;
    explanation_expected(ret, "at most %" PRIu64 " in %" PRIu64 " s", q->count, q->window_ms / 1000);
    explanation_expected(ret, " per %s", per_names[q->per].str);
    explanation_actual(ret, "counted once all other factors are met");
    return 0;
}

static struct factor_strength strength_of(const void *)
{
    return (struct factor_strength){NEEDS_NOTHING, .effort = 0};
}

/* A quota makes a reader wait, and never ends its access. */
static enum admitted admits(const void *, const struct requester_facts *)
{
    return ADMITTED_YES;
}

const struct factor_type quota_factor = {
    .name = "quota",
    .raw = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_quota, quota_fields)},
    .read = read_quota,
    .terms_len = sizeof(struct quota_terms),
    .evaluate = evaluate_quota,
    .strength = strength_of,
    .admits = admits,
};

const struct quota_terms *quota_of(const struct factor *f)
{
    return f->type == &quota_factor ? f->terms : NULL;
}

static bool is_same_counter(const struct quota_terms *a, const struct quota_terms *b)
{
    return a != NULL && b != NULL && a->per == b->per && a->window_ms == b->window_ms;
}

int quota_check_placement(struct reader *r, const struct factor *top)
{
    for (size_t i = 0; i < top->child_count; i++) {
        const struct factor *f = &top->children[i];
        if (factors_have_type(f, &quota_factor) && (top->kind != FACTOR_ALL || quota_of(f) == NULL))
            return read_fail(r, ERR_FORMAT, NULL,
                             "a quota must be the only factor or be directly under the topmost all");

        for (size_t j = 0; j < i; j++)
            if (is_same_counter(quota_of(f), quota_of(&top->children[j])))
                return read_fail(r, ERR_FORMAT, NULL, "two quotas with the same window_s and per; keep one");
    }
    return 0;
}
