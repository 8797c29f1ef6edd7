/* vendor_advice: compares the keys of a factor, or the claims of a machine, with a dated table. */
#include "orchestrator/admin/analysis/vendor_advice.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/base/word_list.h"
#include "common/evidence/format.h"
#include "common/evidence/reference.h"
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#define TABLE_DATE "2026-12-30"
#define TABLE_LIFETIME_MS (183 * DAY_MS)
#define TEXT_MAX 320

/* The firmware is that of AMD-SB-3059, and the microcode that of AMD-SB-3027. Each figure is second-hand, and two
 * independent verifiers agree on it. deploy/manual/reference/policy.md repeats the table and its date. */
static const struct minimum {
    const char *cpu, *product, *name;
    unsigned snp, ucode;
    bool is_ucode_built_in; /* the caveat old-tcb covers lower microcode */
} minimums[] = {
    {"19-01-01", "milan", "Milan", 31, 222, false},          {"19-01-02", "milan", "Milan-X", 31, 71, true},
    {"19-11-01", "genoa", "Genoa", 30, 86, false},           {"19-11-02", "genoa", "Genoa-X", 30, 81, true},
    {"19-a0-02", "genoa", "Bergamo or Siena", 30, 27, true}, {"1a-02-01", "turin", "Turin", 8, 81, true},
    {"1a-11-00", "turin", "Turin Dense", 8, 78, true},
};

/* Returns NULL if the format has no such key. */
static const struct rule_value *term(const struct reference *want, const char *key)
{
    for (size_t i = 0; want->known->rules[i].key != NULL; i++)
        if (str_equal(want->known->rules[i].key, key))
            return &want->terms[i];
    return NULL;
}

static bool sets(const struct reference *want, const char *key)
{
    return term(want, key) != NULL && term(want, key)->is_given;
}

static bool lists(const struct rule_value *t, const char *text)
{
    return t->is_given && word_list_has(t->lists->texts, t->lists->count, text);
}

static bool admits(const struct reference *want, const char *key, const char *text)
{
    return !sets(want, key) || lists(term(want, key), text);
}

/* A factor of the format azure has the keys of both vendors, and those that it sets show which one is meant. */
static bool is_for_amd(const struct reference *want)
{
    return term(want, "min_snp") != NULL && !sets(want, "min_tcb_evaluation") && !sets(want, "checks");
}

static bool admits_less(const struct reference *want, const struct minimum *m)
{
    if (!admits(want, "product", m->product) || !admits(want, "cpu", m->cpu))
        return false;
    if (str_equal(m->product, "milan") && !lists(&want->allow, "milan"))
        return false;

    const bool is_ucode_enforced = m->is_ucode_built_in && !lists(&want->allow, "old-tcb");
    return term(want, "min_snp")->number < m->snp || (term(want, "min_ucode")->number < m->ucode && !is_ucode_enforced);
}

static void check_amd(const struct reference *want, const char *cpu, boot_pcrs_warn warn, void *arg)
{
    for (const struct minimum *m = minimums; m < minimums + COUNT_OF(minimums); m++) {
        if (!admits_less(want, m))
            continue;

        char text[TEXT_MAX];
        if (cpu != NULL && !str_equal(cpu, m->cpu))
            (void)snprintf(text, sizeof(text),
                           "it also admits %s below AMD's minimum for that CPU: add `cpu: [%s]`, and write a factor "
                           "for each other CPU that you have",
                           m->name, cpu);
        else
            (void)snprintf(text, sizeof(text),
                           "it admits %s (cpu %s) below AMD's minimum as of " TABLE_DATE
                           ". Once the hosts are updated, "
                           "raise `min_snp` to %u and `min_ucode` to %u, or name other CPUs with `product` or `cpu`",
                           m->name, m->cpu, m->snp, m->ucode);
        warn(arg, "amd-minimum", want->format, text);
        return;
    }
}

static bool lacks_intel_checks(const struct reference *want)
{
    const struct rule_value *t = term(want, "checks");
    if (t == NULL || sets(want, "min_snp") || sets(want, "id_key_digest"))
        return false;
    return !lists(t, "current-tcb") || !lists(t, "td-attributes");
}

void vendor_advice_check(const struct reference *want, const char *cpu, boot_pcrs_warn warn, void *arg)
{
    if (is_for_amd(want))
        check_amd(want, cpu, warn, arg);
    if (lacks_intel_checks(want))
        warn(arg, "intel-checks", want->format,
             "it admits TDX quotes with an unsupported running module or unknown attributes, which Intel's verifier "
             "refuses: add `" TCB_CHECKS "`");
}

static bool has_caveat(const struct claims *c, const char *name)
{
    for (size_t i = 0; i < c->caveat_count; i++)
        if (str_equal(c->caveats[i]->name, name))
            return true;
    return false;
}

void vendor_advice_check_machine(const struct claims *c, boot_pcrs_warn warn, void *arg)
{
    const json_t *tcb = claims_at(c, claims_at(c, "snp") != NULL ? "snp.least_tcb" : "least_tcb");
    if (tcb == NULL)
        return;

    const char *cpu = claims_text(c, "cpu");
    const struct minimum *m = minimums;
    while (m < minimums + COUNT_OF(minimums) && (cpu == NULL || !str_equal(m->cpu, cpu)))
        m++;

    const unsigned snp = (unsigned)json_integer_value(json_object_get(tcb, "snp"));
    const unsigned ucode = (unsigned)json_integer_value(json_object_get(tcb, "ucode"));
    char text[TEXT_MAX];
    if (m == minimums + COUNT_OF(minimums))
        (void)snprintf(text, sizeof(text), "no minimum is known for a machine's CPU: look it up in AMD's bulletins");
    else if (snp < m->snp || ucode < m->ucode)
        (void)snprintf(text, sizeof(text),
                       "a %s machine has SNP firmware %u and microcode %u, but AMD's minimum as of " TABLE_DATE
                       " is %u and %u: have its host updated",
                       m->name, snp, ucode, m->snp, m->ucode);
    else if (has_caveat(c, "old-tcb"))
        (void)snprintf(text, sizeof(text),
                       "a %s machine meets AMD's minimum, but the built-in one is for another stepping: allow old-tcb, "
                       "and add `cpu: [%s]`",
                       m->name, m->cpu);
    else
        return;
    warn(arg, "amd-machine", "", text);
}

void vendor_advice_warn_of_age(const struct reference *want, uint64_t now_ms)
{
    static bool has_warned;
    uint64_t table_ms = 0;
    (void)!clock_parse(TABLE_DATE "T00:00:00Z", &table_ms);
    if (has_warned || !is_for_amd(want) || now_ms <= table_ms + TABLE_LIFETIME_MS)
        return;

    has_warned = true;
    (void)fputs("enfilade: warning: the table of AMD's minimum versions is from " TABLE_DATE ", more than six months "
                "ago: upgrade enfilade, or compare `min_snp` and `min_ucode` with AMD's bulletins\n",
                stderr);
}
