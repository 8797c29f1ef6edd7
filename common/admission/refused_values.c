/* refused_values: looks again at the evidence factors that failed, and that could have admitted this workload. */
#include "common/admission/refused_values.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/evidence/match.h"
#include "common/factors/evidence.h"
#include "common/factors/evidence_builds.h"
#include "common/factors/leaves.h"
#include "common/factors/requester.h"
#include <jansson.h>
#include <string.h>

#define LEAVES_KEPT_MAX (APPRAISE_LEAVES_MAX / 2)

struct search {
    const char *policy;
    const struct appraise_facts *facts;
    struct appraise_verdict *verdict;
    bool has_quote;
};

void refused_values_source(const char *policy, const struct device *d, struct explanation *to)
{
    explanation_expected(to, "%s, attestation key %s", policy, hex_text(BYTES_OF(d->ak_hash)).text);
}

/* Returns false if the verdict is full. */
static bool add_row(struct appraise_verdict *v, const char *name, int code, const struct explanation *e)
{
    if (v->count == APPRAISE_LEAVES_MAX)
        return false;

    struct appraise_leaf *row = &v->leaf[v->count++];
    *row = (struct appraise_leaf){.met = code == 0, .code = code};
    WORDS_COPY(row->name, name);
    memcpy(row->expected, e->expected, sizeof(row->expected));
    memcpy(row->actual, e->actual, sizeof(row->actual));
    return true;
}

static void add_difference(void *verdict, const struct explanation *e)
{
    struct appraise_verdict *v = verdict;
    for (size_t i = 0; i < v->count; i++)
        if (!v->leaf[i].met && strstr(v->leaf[i].actual, e->actual) != NULL)
            return;
    (void)add_row(v, REFUSED_VALUES_DIFFERENCE, ERR_EVIDENCE, e);
}

/* A node cannot say which of a build's values differ, so it gives all of them if no statement lists them together. */
static void add_build(const struct search *s, const struct reference *want, const struct appraise_evidence *e)
{
    struct explanation why = {"", ""};
    if (evidence_builds_check(want, e, s->facts, NULL, &why) == 0)
        return;
    add_difference(s->verdict, &why);
    if (!evidence_builds_is_unlisted(want, e, s->facts))
        return;

    for (const struct build_measure *m = want->builds->measures;
         m < want->builds->measures + want->builds->measure_count; m++) {
        struct explanation row = {"", ""};
        explanation_expected(&row, "%s of a signed version of build %s", m->key, want->builds->name);
        explanation_actual(&row, "%s = %s", m->key, build_measure_claim(&e->claims, m->rule, m->index));
        add_difference(s->verdict, &row);
    }
}

/* Anybody who has the workload's key can send a quote, but only its own TPM has the enrolled attestation key. */
static void add_quote(struct search *s, const struct appraise_evidence *e)
{
    const struct device *d = s->facts->device;
    const bool is_enrolled =
        d != NULL && !bytes_is_zero(BYTES_OF(d->ak_hash)) && hash_equal(d->ak_hash, e->claims.key_hash);
    if (s->has_quote || !str_equal(e->format->name, "tpm2") || (!is_enrolled && !mutant("TUPLE")))
        return;
    s->has_quote = true;

    const size_t count_before = s->verdict->count;
    struct explanation row = {"", ""};
    refused_values_source(s->policy, d, &row);
    explanation_actual(&row, REFUSED_VALUES_BOOT " = %" JSON_INTEGER_FORMAT,
                       json_integer_value(claims_at(&e->claims, "reset_count")));
    bool is_complete = add_row(s->verdict, REFUSED_VALUES_QUOTED, 0, &row);

    for (const struct claim_rule *rule = e->format->rules; rule->key != NULL; rule++)
        for (unsigned index = 0; rule->kind == RULE_REGISTERS && index <= rule->number; index++) {
            const char *value = build_measure_claim(&e->claims, rule, index);
            if (value == NULL)
                continue;

            row.actual[0] = '\0';
            explanation_actual(&row, "%s.%u = %s", rule->key, index, value);
            is_complete &= add_row(s->verdict, REFUSED_VALUES_QUOTED, 0, &row);
        }

    /* From a part of the values, `plan --admit` would write an alternative that no boot has had. */
    if (!is_complete)
        s->verdict->count = count_before;
}

static void search_leaf(struct search *s, const struct factor *leaf)
{
    for (size_t i = 0; i < s->facts->evidence_count; i++) {
        const struct appraise_evidence *e = &s->facts->evidence[i];
        if (e->code != 0 || e->format != evidence_of(leaf))
            continue;
        add_quote(s, e);
        match_each_difference(leaf->terms, &e->claims, add_difference, s->verdict);
        add_build(s, leaf->terms, e);
    }
}

/* Returns a bit for each leaf that is not in an alternative for other workloads. `next` counts the leaves. */
static uint64_t own_leaves(const struct factor *f, const char *id, size_t *next)
{
    uint64_t bits = f->kind == FACTOR_LEAF ? UINT64_C(1) << (*next)++ : 0;
    for (size_t i = 0; i < f->child_count; i++)
        bits |= own_leaves(&f->children[i], id, next);
    return requester_may_meet(f, id) ? bits : 0;
}

/* Keeps the workload's first leaves, and the first one that has the verdict's code, which the log entry names. */
static void make_room(struct appraise_verdict *v, uint64_t own)
{
    size_t kept = 0;
    bool has_cause = false;
    for (size_t i = 0; i < v->count; i++) {
        const bool is_cause = !has_cause && v->leaf[i].code == v->code;
        const bool is_own = (own >> i & 1) != 0;
        if (is_cause || (is_own && kept < LEAVES_KEPT_MAX))
            v->leaf[kept++] = v->leaf[i];
        has_cause |= is_cause;
    }
    v->count = kept;
}

void refused_values_add(const char *policy, const struct appraise_facts *facts, struct appraise_verdict *v)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const size_t count = factors_leaves(facts->tree, leaves);
    const uint64_t own = own_leaves(facts->tree, facts->device != NULL ? facts->device->id : NULL, &(size_t){0});

    uint64_t failed = 0;
    for (size_t i = 0; i < count; i++)
        failed |= own & (uint64_t)(v->leaf[i].code == ERR_EVIDENCE) << i;
    if (failed != 0 && count > LEAVES_KEPT_MAX)
        make_room(v, own);

    struct search s = {.policy = policy, .facts = facts, .verdict = v};
    for (size_t i = 0; i < count; i++)
        if ((failed >> i & 1) != 0)
            search_leaf(&s, leaves[i]);
}
