/* token_rules: reads rules on a token's claims, checks them, and compares them with each other. */
#include "common/evidence/token_rules.h"
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#define PATH_NAMES_MAX 8
#define PATTERNS_MAX 64
#define RULES_MAX 32

struct raw_rule {
    char **path, **values;
    unsigned path_count, values_count;
};
static const cyaml_schema_field_t rule_fields[] = {
    FIELD_TEXTS("path", CYAML_FLAG_DEFAULT, struct raw_rule, path, 1, PATH_NAMES_MAX),
    FIELD_TEXTS("values", CYAML_FLAG_DEFAULT, struct raw_rule, values, 1, PATTERNS_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t rule_schema = {CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_rule, rule_fields)};

#define OPTIONAL (CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL)
const cyaml_schema_value_t token_path_schema = {
    CYAML_VALUE_SEQUENCE(OPTIONAL, char *, &text_schema, 1, PATH_NAMES_MAX)};
const cyaml_schema_value_t token_patterns_schema = {
    CYAML_VALUE_SEQUENCE(OPTIONAL, char *, &text_schema, 1, PATTERNS_MAX)};
const cyaml_schema_value_t token_claims_schema = {
    CYAML_VALUE_SEQUENCE(OPTIONAL, struct raw_rule, &rule_schema, 1, RULES_MAX)};

/* ---- reading */

static int copy_texts(struct reader *r, struct raw_token_list given, struct token_texts *ret)
{
    const char *const *texts = given.value;
    TRY(read_array(r, given.count, sizeof(*ret->at), &ret->at));
    for (size_t i = 0; i < given.count; i++) {
        char *copy;
        TRY(read_array(r, strlen(texts[i]) + 1, 1, &copy));
        ret->at[i] = memcpy(copy, texts[i], strlen(texts[i]) + 1);
    }
    ret->count = given.count;
    return 0;
}

static int read_rule(struct reader *r, const char *key, struct raw_token_list path, struct raw_token_list patterns,
                     struct token_rule *ret)
{
    const char *const *texts = patterns.value;
    for (size_t i = 0; i < patterns.count; i++)
        if (strchr(texts[i], '*') != strrchr(texts[i], '*'))
            return read_fail(r, ERR_FORMAT, key, "a value may have at most one *");

    TRY(copy_texts(r, path, &ret->path));
    return copy_texts(r, patterns, &ret->patterns);
}

int token_rules_read(struct reader *r, struct raw_token_list subject, struct raw_token_list subject_claim,
                     struct raw_token_list claims, const struct token_rules **ret)
{
    const char *const *subjects = subject.value;
    for (size_t i = 0; i < subject.count; i++)
        if (subjects[i][0] == '*')
            return read_fail(r, ERR_FORMAT, "evidence.subject",
                             "must not begin with *, which would admit the issuer's other customers");

    struct token_rules *rules;
    TRY(read_array(r, 1, sizeof(*rules), &rules));
    rules->count = 1 + (size_t)claims.count;
    TRY(read_array(r, rules->count, sizeof(*rules->at), &rules->at));

    static const char *const sub[] = {"sub"};
    if (subject_claim.value == NULL)
        subject_claim = (struct raw_token_list){sub, 1};
    TRY(read_rule(r, "evidence.subject", subject_claim, subject, &rules->at[0]));

    const struct raw_rule *raw = claims.value;
    for (size_t i = 0; i < claims.count; i++) {
        char key[64];
        (void)snprintf(key, sizeof(key), "evidence.claims[%zu].values", i);
        TRY(read_rule(r, key, (struct raw_token_list){raw[i].path, raw[i].path_count},
                      (struct raw_token_list){raw[i].values, raw[i].values_count}, &rules->at[1 + i]));
    }

    *ret = rules;
    return 0;
}

/* ---- checking */

/* If `text` is a pattern too, this tells whether `pattern` matches everything that `text` matches. */
static bool matches(const char *pattern, const char *text)
{
    const char *star = strchr(pattern, '*');
    if (star == NULL)
        return str_equal(pattern, text);

    size_t len = strlen(text), head_len = (size_t)(star - pattern), tail_len = strlen(star + 1);
    return len >= head_len + tail_len && memcmp(text, pattern, head_len) == 0 &&
           str_equal(text + len - tail_len, star + 1);
}

bool token_rule_accepts(const struct token_rule *rule, const char *text)
{
    for (size_t i = 0; i < rule->patterns.count; i++)
        if (matches(rule->patterns.at[i], text))
            return true;
    return false;
}

/* Follows the path from `depth` on, and through each element of an array. Keeps the first value that it finds in
 * `seen`. Arrays directly inside arrays are ignored, which bounds the recursion. */
static bool has_match(const struct token_rule *rule, const json_t *at, size_t depth, char seen[EXPLANATION_TEXT_MAX])
{
    for (size_t i = 0; i < json_array_size(at); i++)
        if (!json_is_array(json_array_get(at, i)) && has_match(rule, json_array_get(at, i), depth, seen))
            return true;
    if (depth < rule->path.count)
        return json_is_object(at) && has_match(rule, json_object_get(at, rule->path.at[depth]), depth + 1, seen);

    /* At the end of the path, booleans and integers are compared as text. */
    char number[32];
    const char *text = json_string_value(at);
    if (json_is_boolean(at))
        text = json_is_true(at) ? "true" : "false";
    if (json_is_integer(at)) {
        (void)snprintf(number, sizeof(number), "%" JSON_INTEGER_FORMAT, json_integer_value(at));
        text = number;
    }

    if (text != NULL && seen[0] == '\0')
        words_copy(seen, EXPLANATION_TEXT_MAX, text);
    return text != NULL && token_rule_accepts(rule, text);
}

static void explain(const struct token_rule *rule, const char *seen, struct explanation *ret)
{
    for (size_t i = 0; i < rule->path.count; i++) {
        explanation_expected(ret, "%s%s", i > 0 ? "/" : "", rule->path.at[i]);
        explanation_actual(ret, "%s%s", i > 0 ? "/" : "", rule->path.at[i]);
    }

    explanation_expected(ret, " = %s%s", rule->patterns.at[0],
                         rule->patterns.count > 1 ? " or another listed value" : "");
    explanation_actual(ret, " = %s", seen[0] != '\0' ? seen : "not in the token");
}

bool token_rules_hold(const struct token_rules *rules, const struct claims *c, struct explanation *ret)
{
    for (size_t i = 0; i < rules->count; i++) {
        char seen[EXPLANATION_TEXT_MAX] = "";
        if (has_match(&rules->at[i], claims_at(c, TOKEN_CLAIMS), 0, seen))
            continue;
        explain(&rules->at[i], seen, ret);
        return false;
    }
    return true;
}

/* ---- comparing */

static bool has_path(const struct token_rule *rule, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (i == rule->path.count || !str_equal(rule->path.at[i], names[i]))
            return false;
    return rule->path.count == count;
}

const struct token_rule *token_rules_find(const struct token_rules *rules, const char *const *path)
{
    size_t count = 0;
    while (path[count] != NULL)
        count++;

    for (size_t i = 0; i < rules->count; i++)
        if (has_path(&rules->at[i], path, count))
            return &rules->at[i];
    return NULL;
}

static bool rule_implies(const struct token_rule *a, const struct token_rule *b)
{
    for (size_t i = 0; i < a->patterns.count; i++)
        if (!token_rule_accepts(b, a->patterns.at[i]))
            return false;
    return has_path(a, b->path.at, b->path.count);
}

bool token_rules_imply(const struct token_rules *a, const struct token_rules *b)
{
    for (size_t j = 0; j < b->count; j++) {
        bool is_implied = false;
        for (size_t i = 0; i < a->count; i++)
            is_implied |= rule_implies(&a->at[i], &b->at[j]);
        if (!is_implied)
            return false;
    }
    return true;
}

bool token_rules_share_subject(const struct reference *a, const struct reference *b)
{
    return has_path(&a->token->at[0], b->token->at[0].path.at, b->token->at[0].path.count);
}

static bool is_refused(const struct token_rules *rules, const struct token_rule *like, const char *text)
{
    for (size_t i = 0; i < rules->count; i++)
        if (has_path(&rules->at[i], like->path.at, like->path.count) && !token_rule_accepts(&rules->at[i], text))
            return true;
    return false;
}

/* A pattern serves as its own example, in which the star stands for text that no other pattern contains. */
static const char *pick(const struct token_rule *rule, const struct reference *const *others, size_t other_count)
{
    size_t best = 0, best_count = 0;
    for (size_t v = 0; v < rule->patterns.count; v++) {
        size_t count = 0;
        for (size_t i = 0; i < other_count; i++)
            count += others[i]->token != NULL && is_refused(others[i]->token, rule, rule->patterns.at[v]);
        if (count > best_count) {
            best = v;
            best_count = count;
        }
    }
    return rule->patterns.at[best];
}

int token_rules_example(const struct reference *want, const struct reference *const *others, size_t other_count,
                        struct claims *to)
{
    for (size_t i = 0; i < want->token->count; i++) {
        const struct token_rule *rule = &want->token->at[i];
        json_t *at = claims_member(to->fields, TOKEN_CLAIMS, json_object);
        for (size_t depth = 0; depth < rule->path.count; depth++)
            at = claims_member(at, rule->path.at[depth], depth + 1 < rule->path.count ? json_object : json_array);

        if (!json_is_string(at) && json_array_append_new(at, json_string(pick(rule, others, other_count))) != 0)
            return ERR_NOMEM;
    }
    return 0;
}
