/* own_secrets: derives the expected caller from the secret's name, and compares the real caller with it.
 *
 * The caller's identity is never parsed or normalised. One that is not a valid segment of a name therefore matches no
 * secret. */
#include "common/factors/own_secrets.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/evidence/token_rules.h"
#include "common/factors/evidence.h"
#include "common/factors/evidence_admits.h"
#include "common/factors/leaves.h"
#include "common/factors/requester_facts.h"
#include <stdio.h>
#include <string.h>

/* ---- reading */

struct raw_terms {
    char *prefix, *subject;
};
static const cyaml_schema_field_t terms_fields[] = {
    FIELD_TEXT("prefix", struct raw_terms, prefix),
    FIELD_TEXT_OPTIONAL("subject", struct raw_terms, subject),
    CYAML_FIELD_END,
};

static bool is_prefix(const char *text)
{
    do {
        const size_t len = strcspn(text, "/");
        if (text[len] != '/' || !name_ok(BYTES(text, len)))
            return false;
        text += len + 1;
    } while (*text != '\0');
    return true;
}

static int read_terms(struct reader *r, const void *raw, void *ret_terms)
{
    const struct raw_terms *given = raw;
    struct own_secrets_terms *t = ret_terms;
    if (strlen(given->prefix) > OWN_SECRETS_TEXT_MAX || !is_prefix(given->prefix))
        return read_fail(r, ERR_FORMAT, "own_secrets.prefix", "must be the start of secrets' names, like shop/");
    memcpy(t->prefix, given->prefix, strlen(given->prefix));
    if (given->subject == NULL)
        return 0;

    const char *star = strchr(given->subject, '*');
    if (strlen(given->subject) > OWN_SECRETS_TEXT_MAX || star == NULL || star != strrchr(given->subject, '*'))
        return read_fail(r, ERR_FORMAT, "own_secrets.subject",
                         "must have up to %u characters, with one * for the caller's name", OWN_SECRETS_TEXT_MAX);
    memcpy(t->subject, given->subject, strlen(given->subject));
    return 0;
}

/* Returns the terms of the only token among the children of an `all`, or NULL. */
static const struct reference *only_token(const struct factor *group)
{
    const struct reference *token = NULL;
    size_t count = 0;
    for (size_t i = 0; i < group->child_count; i++) {
        const struct reference *want = group->children[i].terms;
        if (evidence_of(&group->children[i]) != NULL && want->token != NULL) {
            token = want;
            count++;
        }
    }
    return group->kind == FACTOR_ALL && count == 1 ? token : NULL;
}

static int find_tokens(struct reader *r, const struct factor *f, const struct reference *token)
{
    for (size_t i = 0; i < f->child_count; i++)
        TRY(find_tokens(r, &f->children[i], only_token(f)));

    struct own_secrets_terms *t = (void *)(uintptr_t)own_secrets_of(f); /* the reader still owns the terms */
    if (t == NULL || t->subject[0] == '\0')
        return 0;
    if (token == NULL)
        return read_fail(r, ERR_FORMAT, NULL,
                         "own_secrets with a subject must be in an `all` beside exactly one evidence of format jwt");
    t->token = token;
    return 0;
}

int own_secrets_find_tokens(struct reader *r, const struct factor *tree)
{
    return find_tokens(r, tree, NULL);
}

/* ---- evaluating */

struct own_secrets_caller own_secrets_caller(const struct own_secrets_terms *t, const char *secret_name)
{
    struct own_secrets_caller caller = {""};
    if (!str_starts_with(secret_name, t->prefix))
        return caller;

    const char *segment = secret_name + strlen(t->prefix);
    const size_t len = strcspn(segment, "/");
    if (segment[len] != '/' || len > NAME_MAX_LEN)
        return caller;

    const char *pattern = t->token != NULL ? t->subject : "*";
    const size_t head_len = strcspn(pattern, "*"), tail_len = strlen(pattern + head_len + 1);
    memcpy(caller.text, pattern, head_len);
    memcpy(caller.text + head_len, segment, len);
    memcpy(caller.text + head_len + len, pattern + head_len + 1, tail_len);
    return caller;
}

/* If the pattern matches any caller, it matches one whose name is a part of the pattern, with a letter for the star. */
bool own_secrets_has_caller_among(const struct own_secrets_terms *t, const char *pattern)
{
    const struct token_rule rule = {.patterns = {&pattern, 1}};
    for (const char *part = pattern; *part != '\0'; part++) {
        char name[NAME_MAX_LEN + 1] = "", secret[2 * OWN_SECRETS_TEXT_MAX];
        for (size_t i = 0; i < NAME_MAX_LEN && part[i] != '\0'; i++) {
            name[i] = part[i];
            if (name[i] == '*')
                name[i] = 'a';

            (void)snprintf(secret, sizeof(secret), "%s%s/a", t->prefix, name);
            if (name_ok(bytes_str(name)) && token_rule_accepts(&rule, own_secrets_caller(t, secret).text))
                return true;
        }
    }
    return false;
}

/* One token must both meet the factor and have the subject. Otherwise a caller could take the subject from another
 * issuer that the stage trusts. */
static bool has_token(const struct reference *token, const char *subject, const struct appraise_facts *facts)
{
    struct token_rule rule = {.path = token->token->at[0].path, .patterns = {&subject, 1}};
    for (size_t i = 0; i < facts->evidence_count; i++) {
        struct explanation ignored = {"", ""};
        struct appraise_facts one = *facts;
        one.evidence = &facts->evidence[i];
        one.evidence_count = 1;
        if (evidence_factor.evaluate(token, &one, &ignored) == 0 &&
            token_rules_hold(&(struct token_rules){&rule, 1}, &one.evidence->claims, &ignored))
            return true;
    }
    return false;
}

static bool is_caller(const struct own_secrets_terms *t, const char *expected, const struct appraise_facts *facts)
{
    if (expected[0] == '\0')
        return false;
    if (t->token != NULL)
        return facts->assumes_evidence || has_token(t->token, expected, facts);
    return facts->device != NULL && str_equal(facts->device->id, expected);
}

static bool lacks_token(const struct own_secrets_terms *t, const struct appraise_facts *facts)
{
    return t->token != NULL && evidence_factor.evaluate(t->token, facts, &(struct explanation){"", ""}) != 0;
}

/* After ERR_POLICY, a workload opens the secrets of a shared walk one by one. */
static int evaluate(const void *terms, const struct appraise_facts *facts, struct explanation *ret)
{
    const struct own_secrets_terms *t = terms;
    explanation_expected(ret, "a secret below %s*/ for %s", t->prefix,
                         t->token != NULL ? t->subject : "the workload *");
    if (facts->secret_count == 0)
        return ERR_POLICY;

    for (size_t i = 0; i < facts->secret_count; i++) {
        const char *name = facts->secret_names[i];
        if (is_caller(t, own_secrets_caller(t, name).text, facts) || mutant("OWN_NAME"))
            continue;

        if (lacks_token(t, facts))
            explanation_actual(ret, "no token meets the factor beside this one");
        else
            explanation_actual(ret, "%s, which is not this caller's",
                               name[0] != '\0' ? name : "a secret without a name");
        return ERR_POLICY;
    }

    explanation_actual(ret, "%s", facts->secret_names[0]);
    return 0;
}

/* The effort for a token is counted with its own factor. */
static struct factor_strength strength_of(const void *terms)
{
    const struct own_secrets_terms *t = terms;
    if (t->token != NULL)
        return (struct factor_strength){NEEDS_NOTHING, .effort = 0};
    return (struct factor_strength){NEEDS_ENROLMENT, .effort = 5};
}

static enum admitted admits_subject(const struct own_secrets_terms *t, const char *only,
                                    const struct requester_facts *facts)
{
    const struct requester *who = &facts->who;
    if (!token_rule_accepts(t->token->token->at, only))
        return requester_facts_refuse(facts, ERR_NOT_FOUND,
                                      "its only caller, %s, is not among the subjects of the token", only);
    if (evidence_admits_issuer(t->token, who))
        return str_equal(who->subject, only) ? ADMITTED_YES : ADMITTED_NO;
    return who->has_any_evidence ? ADMITTED_PERHAPS : ADMITTED_NO;
}

static enum admitted admits(const void *terms, const struct requester_facts *facts)
{
    const struct own_secrets_terms *t = terms;
    const bool has_subject = t->token != NULL && evidence_admits_issuer(t->token, &facts->who);
    if (facts->secret_name == NULL)
        return !has_subject || own_secrets_has_caller_among(t, facts->who.subject) ? ADMITTED_YES : ADMITTED_NO;

    const struct own_secrets_caller only = own_secrets_caller(t, facts->secret_name);
    if (only.text[0] == '\0')
        return requester_facts_refuse(
            facts, ERR_POLICY,
            "it is below no caller's name, which `own_secrets` requires; put it under a name like "
            "%sCALLER/db",
            t->prefix);
    if (t->token != NULL)
        return admits_subject(t, only.text, facts);

    const struct device *d = facts->who.device;
    return d == NULL || str_equal(d->id, only.text) ? ADMITTED_YES : ADMITTED_NO;
}

const struct factor_type own_secrets_factor = {
    .name = "own_secrets",
    .raw = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_terms, terms_fields)},
    .read = read_terms,
    .terms_len = sizeof(struct own_secrets_terms),
    .evaluate = evaluate,
    .strength = strength_of,
    .admits = admits,
};

const struct own_secrets_terms *own_secrets_of(const struct factor *f)
{
    return f->type == &own_secrets_factor ? f->terms : NULL;
}

const struct own_secrets_terms *own_secrets_in(const struct factor *tree)
{
    const struct own_secrets_terms *t = own_secrets_of(tree);
    for (size_t i = 0; i < tree->child_count && t == NULL; i++)
        t = own_secrets_in(&tree->children[i]);
    return t;
}

static bool has_prefix(const struct factor *const *leaves, size_t count, const char *prefix)
{
    for (size_t i = 0; i < count; i++) {
        const struct own_secrets_terms *t = own_secrets_of(leaves[i]);
        if (t != NULL && str_equal(t->prefix, prefix))
            return true;
    }
    return false;
}

struct explanation own_secrets_places(const struct factor *tree, const char *rest)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const size_t count = factors_leaves(tree, leaves);
    struct explanation places = {"", ""};
    for (size_t i = 0; i < count; i++) {
        const struct own_secrets_terms *t = own_secrets_of(leaves[i]);
        if (t != NULL && !has_prefix(leaves, i, t->prefix))
            explanation_expected(&places, "%s%s%s", places.expected[0] != '\0' ? " or " : "", t->prefix, rest);
    }
    return places;
}
