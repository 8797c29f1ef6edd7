/* reference: answers what a reference requires of attesters and verifiers. */
#include "common/evidence/reference.h"
#include "common/base/minmax.h"
#include "common/base/word_list.h"
#include "common/evidence/issuer_signers.h"
#include <string.h>

/* Returns the next value of this kind that the policy sets, starting at *at, and moves *at past it. Returns NULL if
 * there is none. */
static const struct rule_value *next_given(const struct reference *want, enum rule_kind kind, size_t *at)
{
    while (want->known != NULL && want->known->rules[*at].key != NULL) {
        size_t i = (*at)++;
        if (want->known->rules[i].kind == kind && want->terms[i].is_given)
            return &want->terms[i];
    }
    return NULL;
}

static int add_all(const struct rule_value *t, struct bytes to[TRUSTED_MAX], size_t *count)
{
    for (size_t i = 0; t != NULL && i < t->lists->count; i++) {
        size_t at = 0;
        while (at < *count && !bytes_equal(to[at], t->lists->decoded[i]))
            at++;
        if (at == TRUSTED_MAX)
            return ERR_FULL;
        if (at == *count)
            to[(*count)++] = t->lists->decoded[i];
    }
    return 0;
}

static int add_names(const struct reference *want, struct anchors *to)
{
    size_t rule = 0;
    const struct rule_value *t = next_given(want, RULE_EACH, &rule);
    if (t == NULL || (want->known->rules[rule - 1].flags & RULE_LOOKED_UP) == 0)
        return 0;

    for (size_t i = 0; i < t->lists->count; i++) {
        if (word_list_has(to->names, to->name_count, t->lists->texts[i]))
            continue;
        if (to->name_count == TRUSTED_MAX)
            return ERR_FULL;
        to->names[to->name_count++] = t->lists->texts[i];
    }
    return 0;
}

static int add_issuer(const struct issuer_signers *s, struct anchors *to)
{
    for (size_t i = 0; i < to->issuer_count; i++)
        if (to->issuers[i]->count == s->count && issuer_signers_imply(s, to->issuers[i]) &&
            issuer_signers_imply(to->issuers[i], s))
            return 0;

    if (to->issuer_count == TRUSTED_ISSUERS_MAX)
        return ERR_FULL;
    to->issuers[to->issuer_count++] = s;
    return 0;
}

int reference_anchors(const struct reference *want, struct anchors *to)
{
    if (want->token != NULL) {
        if (to->token_count == TRUSTED_MAX)
            return ERR_FULL;
        to->tokens[to->token_count++] = want;
    }

    if (want->issuer != NULL)
        TRY(add_issuer(want->issuer, to));
    TRY(add_names(want, to));
    TRY(add_all(next_given(want, RULE_KEYS, &(size_t){0}), to->keys, &to->key_count));
    return add_all(next_given(want, RULE_ROOTS, &(size_t){0}), to->roots, &to->root_count);
}

static size_t bank_of(size_t len)
{
    return len == 32 ? BANK_SHA256 : len == 48 ? BANK_SHA384 : BANK_SHA512;
}

void reference_registers(const struct reference *want, struct registers *to)
{
    for (size_t i = 0; want->known != NULL && want->known->rules[i].key != NULL; i++) {
        const struct claim_rule *rule = &want->known->rules[i];
        const struct rule_value *t = &want->terms[i];
        to->bank[bank_of(rule->len)] |= build_terms_registers(want->builds, rule);
        if (!t->is_given)
            continue;

        if (rule->kind == RULE_MOST)
            to->boot_age |= str_equal(rule->claim, "boot_age_s");
        if (rule->kind == RULE_REGISTERS)
            for (size_t j = 0; j < t->count && t->lists[j].index < 32; j++)
                to->bank[bank_of(t->lists->decoded->len)] |= 1u << t->lists[j].index;
    }
}

const struct value_list *reference_values(const struct reference *want, const char *key)
{
    for (size_t i = 0; want->known != NULL && want->known->rules[i].key != NULL; i++)
        if (want->terms[i].is_given && str_equal(want->known->rules[i].key, key))
            return want->terms[i].lists;
    return NULL;
}

bool reference_needs_enrolment(const struct reference *want)
{
    return want->known == NULL || (want->known->is_enrolled && next_given(want, RULE_ROOTS, &(size_t){0}) == NULL);
}

bool reference_allows(const struct reference *want, const struct caveat *caveat)
{
    if (!want->allow.is_given)
        return false;

    return word_list_has(want->allow.lists->texts, want->allow.lists->count, caveat->name);
}

uint64_t reference_devices(const struct reference *want)
{
    const struct rule_value *t = next_given(want, RULE_COUNT, &(size_t){0});
    return t != NULL ? t->number : 1;
}
