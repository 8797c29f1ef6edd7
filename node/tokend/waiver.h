/* waiver: the rules on key usage that tokend.yaml may waive (`accept`, `log_accept`), for HSMs that cannot meet them.
 *
 * SENSITIVE and EXTRACTABLE cannot be waived: tokend never uses a key that can leave its token. */
#ifndef ENFILADE_NODE_TOKEND_WAIVER_H
#define ENFILADE_NODE_TOKEND_WAIVER_H

#include "common/base/bytes.h"

/* X(name, the risk that an operator accepts by waiving it) */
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
#define WAIVER_BIT(name) (1u << WAIVER_##name) /* a set of waivers is a mask of these bits */
#define WAIVER_ALL ((1u << WAIVER_COUNT) - 1)
#define WAIVER_NAMES_MAX 256

extern const struct waiver_info {
    const char *name, *loss;
} waivers_table[WAIVER_COUNT];

/* Returns the waiver's bit, or 0 for an unknown name. Letter case and a leading "CKA_" are ignored. */
unsigned waiver_find(const char *name);
/* Writes the names of a set, such as "SIGN, UNWRAP", and returns ret. */
const char *waiver_names(unsigned set, char ret[WAIVER_NAMES_MAX]);

#endif
