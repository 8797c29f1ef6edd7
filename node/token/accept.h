/* accept: the rules of usage that a configuration may do without.
 *
 * SENSITIVE and EXTRACTABLE are not among them: a key that can leave its token never serves. */
#ifndef ENFILADE_NODE_TOKEN_ACCEPT_H
#define ENFILADE_NODE_TOKEN_ACCEPT_H

#include "common/base/bytes.h"

/* X(name, what is lost without it) */
#define ACCEPT_TABLE(X)                                                                                                \
    X(ALLOWED_MECHANISMS, "a key is not bound to one mechanism")                                                       \
    X(COPYABLE, "a derived key may be copied")                                                                         \
    X(MODIFIABLE, "a key's usage may be changed while tokend runs")                                                    \
    X(PRIVATE, "a key may be usable without a login")                                                                  \
    X(SIGN, "a key for ECDH may sign")                                                                                 \
    X(DERIVE, "a key for signatures may derive")                                                                       \
    X(SIGN_RECOVER, "a key may sign with recovery")                                                                    \
    X(DECRYPT, "a key may decrypt")                                                                                    \
    X(UNWRAP, "a key may unwrap")                                                                                      \
    X(ALWAYS_SENSITIVE, "a key may have been readable once")                                                           \
    X(NEVER_EXTRACTABLE, "a key may have been outside the token")                                                      \
    X(WRAP_WITH_TRUSTED, "a key is marked for export under trusted keys")                                              \
    X(OTHER_KEYS, "the token holds other keys, whose users have the same PIN")
enum accept {
#define ACCEPT_ENUM(name, loss) ACCEPT_##name,
    ACCEPT_TABLE(ACCEPT_ENUM)
#undef ACCEPT_ENUM
        ACCEPT_COUNT
};
#define ACCEPT_BIT(name) (1u << ACCEPT_##name) /* sets of rules are such bits */
#define ACCEPT_ALL ((1u << ACCEPT_COUNT) - 1)
#define ACCEPT_TEXT_MAX 256

extern const struct accept_rule {
    const char *name, *loss;
} accept_rules[ACCEPT_COUNT];

unsigned accept_find(const char *name); /* its bit, or 0; in either case, with or without CKA_ */
const char *accept_text(unsigned set, char ret[ACCEPT_TEXT_MAX]); /* "SIGN, UNWRAP" */

#endif
