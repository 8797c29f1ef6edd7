/* own_secrets: declares the factor that lets each caller open only the secrets below its own name.
 *
 * Under the prefix shop/, the caller `web` opens shop/web/db. The caller is an enrolled workload, or the part of a
 * token's subject for which the factor has a star. */
#ifndef ENFILADE_FACTORS_OWN_SECRETS_H
#define ENFILADE_FACTORS_OWN_SECRETS_H

#include "common/factors/factor.h"

#define OWN_SECRETS_TEXT_MAX 124u /* of a prefix or a subject; leaves room for a caller in a secret's name */

struct own_secrets_terms {
    char prefix[OWN_SECRETS_TEXT_MAX + 1];  /* ends with a slash */
    char subject[OWN_SECRETS_TEXT_MAX + 1]; /* has one star; "" if the caller is an enrolled workload */
    const struct reference *token;          /* with a subject: the factor that the token must meet */
};

struct own_secrets_caller {
    char text[OWN_SECRETS_TEXT_MAX + NAME_MAX_LEN]; /* a workload's name or a whole subject */
};

/* Returns NULL if f is another kind of factor. */
const struct own_secrets_terms *own_secrets_of(const struct factor *f);
/* Returns the first such factor of the tree, or NULL. */
const struct own_secrets_terms *own_secrets_in(const struct factor *tree);
/* Lists each prefix of the tree with `rest` after it in `expected`, as in "shop/NAME or test/NAME". */
struct explanation own_secrets_places(const struct factor *tree, const char *rest);
/* Returns the only caller that may open a secret with this valid name. Its text is "" if there is none. */
struct own_secrets_caller own_secrets_caller(const struct own_secrets_terms *t, const char *secret_name);
/* Returns whether this subject, or one that this pattern matches, is the caller of some secret. */
bool own_secrets_has_caller_among(const struct own_secrets_terms *t, const char *pattern);
/* Sets `token` in each factor of a tree that has just been read. Returns ERR_FORMAT unless a factor with a subject is
 * in an `all` beside exactly one token. */
MUST_CHECK int own_secrets_find_tokens(struct reader *r, const struct factor *tree);

#endif
