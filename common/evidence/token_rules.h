/* token_rules: the keys `subject`, `subject_claim` and `claims`, with which a policy restricts a signed token.
 *
 * A token's claims have names that only its issuer knows, so a table of rules cannot list them. A value is a pattern
 * with at most one star, so that tools can compare two policies exactly. */
#ifndef ENFILADE_EVIDENCE_TOKEN_RULES_H
#define ENFILADE_EVIDENCE_TOKEN_RULES_H

#include "common/evidence/explanation.h"
#include "common/evidence/format.h"

#define TOKEN_CLAIMS "token" /* the member of a verifier's claims that holds the token's payload */

struct token_texts {
    const char **at;
    size_t count;
};
struct token_rule { /* It is met if a value at the path matches one of the patterns. */
    struct token_texts path, patterns;
};
struct token_rules {
    struct token_rule *at; /* the first is the rule for the subject */
    size_t count;
};

struct raw_token_list { /* as libcyaml has read it; `value` is NULL if the key is absent */
    const void *value;
    unsigned count;
};
extern const cyaml_schema_value_t token_path_schema, token_patterns_schema, token_claims_schema;
/* The reader's arena owns the result. */
MUST_CHECK int token_rules_read(struct reader *r, struct raw_token_list subject, struct raw_token_list subject_claim,
                                struct raw_token_list claims, const struct token_rules **ret);

/* Returns whether the claims meet all rules, and writes an explanation if they do not. */
bool token_rules_hold(const struct token_rules *rules, const struct claims *c, struct explanation *ret);
/* Returns true only if every token that meets `a` also meets `b`. */
bool token_rules_imply(const struct token_rules *a, const struct token_rules *b);
/* Returns whether both take the subject from the same claim. */
bool token_rules_share_subject(const struct reference *a, const struct reference *b);
/* If `text` is a pattern, this tells whether the rule accepts everything that it matches. */
bool token_rule_accepts(const struct token_rule *rule, const char *text);
/* Adds claims that meet the rules of `want` and, if possible, those of none of `others`. Returns ERR_NOMEM, also
 * if one path is the beginning of another. */
MUST_CHECK int token_rules_example(const struct reference *want, const struct reference *const *others,
                                   size_t other_count, struct claims *to);

/* Returns the first rule for this path, or NULL if there is none. `path` is a list of names that ends with NULL. */
const struct token_rule *token_rules_find(const struct token_rules *rules, const char *const *path);

#endif
