/* match: checks the caveats, and then each rule against its claim. An absent claim fails unless the rule is
 * RULE_IF_PRESENT. */
#include "common/evidence/match.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/base/word_list.h"
#include "common/evidence/issuer_signers.h"
#include "common/evidence/token_rules.h"
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct value_list no_values;
static const struct rule_value absent;
static const struct match_overrides no_overrides;

static bool is_among(const char *text, const char *const *texts, size_t count)
{
    if (text == NULL)
        return false;

    return word_list_has(texts, count, text);
}

/* Explains a mismatch, and returns false. */
static bool differs(const char *what, const char *should, size_t count, const char *is, struct explanation *ret)
{
    explanation_expected(ret, "%s = %s%s", what, should != NULL ? should : "none",
                         count > 1 ? " or another listed value" : "");
    explanation_actual(ret, "%s = %s", what, is != NULL ? is : "not in the evidence");
    return false;
}

static bool meets_list(const struct claim_rule *rule, const struct value_list *l, const json_t *claim,
                       const struct match_overrides *overrides, struct explanation *ret)
{
    size_t usual = rule->text != NULL;
    size_t count = json_is_array(claim) ? json_array_size(claim) : 1;

    /* Every element of an array must be allowed, so that one listed value cannot hide an unlisted one. */
    for (size_t i = 0; i < count; i++) {
        const char *is = json_string_value(json_is_array(claim) ? json_array_get(claim, i) : claim);
        bool is_listed = is_among(is, l->texts, l->count) || is_among(is, &rule->text, usual);
        bool is_overridden = rule->check == CHECK_TCB && is_among(is, overrides->tcb, overrides->tcb_count);
        if (is_listed || is_overridden)
            continue;
        return differs(rule->key, l->count > 0 ? l->texts[0] : rule->text, l->count + usual, is, ret);
    }
    return true;
}

static bool meets_each(const struct claim_rule *rule, const struct value_list *l, const json_t *claim,
                       const json_t *reasons, struct explanation *ret)
{
    for (size_t i = 0; i < l->count; i++)
        if (json_object_get(claim, l->texts[i]) == NULL)
            return differs(rule->key, l->texts[i], 1, json_string_value(json_object_get(reasons, l->texts[i])), ret);
    return true;
}

static bool meets_registers(const struct claim_rule *rule, const struct rule_value *t, const json_t *claim,
                            const json_t *skipped, struct explanation *ret)
{
    for (size_t i = 0; i < t->count; i++) {
        const struct value_list *l = &t->lists[i];
        const struct value_text index = number_text(l->index);
        char what[64];
        (void)snprintf(what, sizeof(what), "%s %u", rule->text, l->index);

        const char *is = json_string_value(json_object_get(claim, index.text));
        if (!is_among(is, l->texts, l->count) && json_object_get(skipped, index.text) == NULL)
            return differs(what, l->texts[0], l->count, is != NULL ? is : "not in the quote", ret);
    }
    return true;
}

static bool is_within_bound(enum rule_kind kind, uint64_t value, uint64_t bound)
{
    if (kind == RULE_LEAST)
        return value >= bound;
    if (kind == RULE_MOST)
        return value <= bound;
    if (kind == RULE_BITS)
        return (value & bound) == bound;
    return value == bound;
}

static bool meets_number(const struct claim_rule *rule, uint64_t bound, const json_t *claim, struct explanation *ret)
{
    bool is_mask = rule->kind == RULE_BITS && json_is_string(claim);
    bool is_there = is_mask || (json_is_integer(claim) && json_integer_value(claim) >= 0);
    uint64_t is = is_mask ? strtoull(json_string_value(claim), NULL, 16) : (uint64_t)json_integer_value(claim);
    if (is_there && is_within_bound(rule->kind, is, bound))
        return true;

    explanation_expected(ret, "%s = %" PRIu64, rule->key, bound);
    if (is_there)
        explanation_actual(ret, "%s = %" PRIu64, rule->claim, is);
    else
        explanation_actual(ret, "%s = not in the evidence", rule->claim);
    return false;
}

static bool meets(const struct claim_rule *rule, const struct rule_value *t, const struct claims *c,
                  const struct match_overrides *overrides, struct explanation *ret)
{
    if (rule->kind == RULE_COUNT || rule->kind == RULE_TOKEN || (rule->flags & RULE_GRACE) != 0)
        return true;

    const json_t *claim = claims_at(c, rule->claim);
    if (claim == NULL && (rule->flags & RULE_IF_PRESENT) != 0)
        return true;

    uint64_t bound = t->is_given ? t->number : rule->number;
    if (rule->check == CHECK_VMPL && overrides->vmpl > bound)
        bound = overrides->vmpl;
    if (rule->kind >= RULE_LEAST)
        return meets_number(rule, bound, claim, ret);

    const json_t *second = rule->or_claim != NULL ? claims_at(c, rule->or_claim) : NULL;
    const struct value_list *l = t->count > 0 ? t->lists : &no_values;
    if (rule->kind == RULE_REGISTERS)
        return meets_registers(rule, t, claim, second, ret);
    if (rule->kind == RULE_EACH)
        return meets_each(rule, l, claim, second, ret);

    /* Either claim may match. If neither does, the explanation is about the first. */
    if (rule->or_claim != NULL && meets_list(rule, l, second, overrides, &(struct explanation){"", ""}))
        return true;
    return meets_list(rule, l, claim, overrides, ret);
}

static bool is_excused(const struct claim_rule *rules, const struct rule_value *terms, size_t index,
                       const struct claims *c, const struct match_overrides *overrides)
{
    if (terms == NULL || (rules[index].flags & RULE_GRACED) == 0)
        return false;

    struct explanation ignored = {"", ""};
    const struct claims updated = {.fields = claims_at(c, TCB_GRACE_CLAIMS)};
    for (size_t i = 0; rules[i].key != NULL; i++)
        if ((rules[i].flags & RULE_GRACE) != 0 && terms[i].is_given)
            return meets_number(&rules[i], terms[i].number, claims_at(c, rules[i].claim), &ignored) &&
                   meets(&rules[index], &terms[index], &updated, overrides, &ignored);
    return false;
}

/* Checks the rules that the policy sets, and the rules that have one of `flags`. */
static enum check match_rules(const struct claim_rule *rules, const struct rule_value *terms, unsigned flags,
                              const struct claims *c, const struct match_overrides *overrides, struct explanation *ret)
{
    size_t count = 0;
    for (size_t i = 0; rules[i].key != NULL; i++) {
        const struct claim_rule *rule = &rules[i];
        const struct rule_value *t = terms != NULL ? &terms[i] : &absent;
        if (flags == 0 && (rule->flags & RULE_LOOKED_UP) != 0) /* match_values: the verifier did not get them */
            continue;

        count += rule->kind == RULE_REGISTERS ? t->count : t->is_given;
        bool applies = (t->is_given || (rule->flags & flags) != 0) && !mutant("CLAIM_RULES");
        if (!applies || is_excused(rules, terms, i, c, overrides) || meets(rule, t, c, overrides, ret))
            continue;

        if (rule->check != CHECK_NONE)
            return rule->check;
        return (rule->flags & RULE_SUGGESTED) != 0 ? CHECK_MEASUREMENT : CHECK_POLICY;
    }

    explanation_expected(ret, "%zu reference values", count);
    explanation_actual(ret, "the same, bound to this session");
    return CHECK_NONE;
}

static bool is_allowed(const struct caveat *caveat, const struct reference *want,
                       const struct match_overrides *overrides)
{
    if (overrides->enrolled && (caveat == &caveat_unknown_key || caveat == &caveat_unmarked_ak))
        return true;
    if (overrides->debug && caveat == &caveat_debug)
        return true;
    if (overrides->no_collateral && caveat->check == CHECK_COLLATERAL)
        return true;

    return want != NULL ? reference_allows(want, caveat) : !caveat->is_grave;
}

enum check match_claims(const struct evidence_format *f, const struct reference *want, const struct claims *c,
                        const struct match_overrides *overrides, struct explanation *ret)
{
    for (size_t i = 0; i < c->caveat_count; i++) {
        const struct caveat *caveat = c->caveats[i];
        const char *item = claims_text(c, "collateral");
        if (is_allowed(caveat, want, overrides) || mutant("EVIDENCE_CAVEATS"))
            continue;

        explanation_expected(ret, "evidence without the caveat %s", caveat->name);
        explanation_actual(ret, "%s", caveat->words);
        if (caveat->check == CHECK_COLLATERAL && item != NULL)
            explanation_actual(ret, ": fetch and import %s", item);
        return caveat->check;
    }

    /* The rules below do not check measurements that are left to signers. Unless the caller does, any code would
     * pass. */
    if (want != NULL && want->builds != NULL && !overrides->checks_builds) {
        explanation_expected(ret, "measurements that the policy's signers of builds have signed");
        explanation_actual(ret, "no statements, which only nodes have; try `enfilade open` on the machine");
        return CHECK_POLICY;
    }

    if (want == NULL)
        return match_rules(f->rules, NULL, RULE_ALWAYS, c, overrides, ret);
    if (want->issuer != NULL && !issuer_signers_hold(want->issuer, c, overrides->revoked_signers, ret))
        return CHECK_TRUST;
    if (want->token != NULL && !token_rules_hold(want->token, c, ret))
        return CHECK_POLICY;
    return match_rules(f->rules, want->terms, RULE_ALWAYS | RULE_DEFAULT, c, overrides, ret);
}

enum check match_values(const struct reference *want, const struct claims *c, struct explanation *ret)
{
    if (want->token != NULL && !token_rules_hold(want->token, c, ret))
        return CHECK_POLICY;
    return match_rules(want->known->rules, want->terms, 0, c, &no_overrides, ret);
}

void match_each_difference(const struct reference *want, const struct claims *c,
                           void (*visit)(void *arg, const struct explanation *e), void *arg)
{
    for (size_t i = 0; want->known->rules[i].key != NULL; i++) {
        const struct claim_rule *rule = &want->known->rules[i];
        const struct rule_value *t = &want->terms[i];
        if (!t->is_given || (rule->flags & RULE_LOOKED_UP) != 0)
            continue;

        /* Each register is compared alone. Other rules have at most one list. */
        for (size_t k = 0; k == 0 || k < t->count; k++) {
            const struct rule_value one = {true, t->number, k > 0 ? t->lists + k : t->lists, t->count > 0};
            struct explanation e = {"", ""};
            if (!meets(rule, &one, c, &no_overrides, &e))
                visit(arg, &e);
        }
    }
}

bool match_default(const struct claim_rule *rule, const struct claims *c, struct explanation *ret)
{
    return (rule->flags & (RULE_DEFAULT | RULE_ALWAYS)) == 0 || meets(rule, &absent, c, &no_overrides, ret);
}
