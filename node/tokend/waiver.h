/* waiver: the rules of usage that a configuration may do without.
 *
 * SENSITIVE and EXTRACTABLE are not among them: a key that can leave its token never serves. */
#ifndef ENFILADE_NODE_TOKEND_WAIVER_H
#define ENFILADE_NODE_TOKEND_WAIVER_H

#include "common/base/bytes.h"

/* X(name, what is lost without it) */
#define WAIVER_TABLE(X)                                                                                                \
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
enum waiver {
#define WAIVER_ENUM(name, loss) WAIVER_##name,
    WAIVER_TABLE(WAIVER_ENUM)
#undef WAIVER_ENUM
        WAIVER_COUNT
};
#define WAIVER_BIT(name) (1u << WAIVER_##name) /* sets of rules are such bits */
#define WAIVER_ALL ((1u << WAIVER_COUNT) - 1)
#define WAIVER_NAMES_MAX 256

extern const struct waiver_info {
    const char *name, *loss;
} waivers_table[WAIVER_COUNT];

unsigned waiver_find(const char *name); /* its bit, or 0; in either case, with or without CKA_ */
const char *waiver_names(unsigned set, char ret[WAIVER_NAMES_MAX]); /* "SIGN, UNWRAP" */

#endif
