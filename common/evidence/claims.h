/* claims: what a verifier found: the evidence's fields, the checks that it made, its caveats. */
#ifndef ENFILADE_EVIDENCE_CLAIMS_H
#define ENFILADE_EVIDENCE_CLAIMS_H

#include "common/crypto/hash.h"

/* X(NAME, code). The code of the check that failed is the reason of a refusal: it never changes. */
#define CHECK_TABLE(X)                                                                                                 \
    X(FORMAT, "format")                                                                                                \
    X(ALGORITHM, "algorithm")                                                                                          \
    X(TRUST, "trust")                                                                                                  \
    X(TEST_KEY, "test-key")                                                                                            \
    X(CHAIN, "chain")                                                                                                  \
    X(TIME, "time")                                                                                                    \
    X(KEY, "key")                                                                                                      \
    X(SIGNATURE, "signature")                                                                                          \
    X(BINDING, "binding")                                                                                              \
    X(PCRS, "pcrs")                                                                                                    \
    X(COLLATERAL, "collateral")                                                                                        \
    X(REVOCATION, "revocation")                                                                                        \
    X(TCB, "tcb")                                                                                                      \
    X(STATUS, "status")                                                                                                \
    X(NONCE, "nonce")                                                                                                  \
    X(DEBUG, "debug")                                                                                                  \
    X(VMPL, "vmpl")                                                                                                    \
    X(MANIFEST, "manifest")                                                                                            \
    X(MEASUREMENT, "measurement")                                                                                      \
    X(POLICY, "policy")
#define CHECK_ENUM(name, code) CHECK_##name,
enum check { CHECK_NONE, CHECK_TABLE(CHECK_ENUM) CHECK_COUNT };
#undef CHECK_ENUM
const char *check_code(enum check check); /* "ok" for CHECK_NONE */

/* What speaks against genuine evidence. A policy refuses it unless its name stands in `allow`. */
struct caveat {
    const char *name;
    enum check check;
    bool is_grave; /* refused where there is no policy, too */
    const char *words;
};
extern const struct caveat caveat_debug, caveat_migration, caveat_no_collateral, caveat_stale_collateral,
    caveat_no_revocation, caveat_test_key, caveat_unknown_key, caveat_unmarked_ak;

#define CAVEATS_MAX 12
#define REPORT_DATA_MAX 1024 /* Nitro's nonce */

struct claims {
    struct json_t *fields; /* an object; after a refusal: as far as it was read, and not to be believed */
    bool is_read;          /* it is of this format, and its fields are there */
    uint32_t passed;       /* a bit for each enum check */
    enum check failed;
    const struct caveat *caveats[CAVEATS_MAX];
    size_t caveat_count;
    uint8_t key_hash[HASH_LEN];           /* tells devices apart; as the inventory lists it, if at all */
    uint8_t report_data[REPORT_DATA_MAX]; /* what the evidence is bound to */
    size_t report_data_len;
};

void claims_done(struct claims *c);                                 /* zeroed ones too */
struct json_t *claims_at(const struct claims *c, const char *path); /* "body.mrtd"; NULL: absent */
const char *claims_text(const struct claims *c, const char *path);  /* NULL: no text */
/* Constant time over the whole field. ERR_BIND, also for absent, short or zero report data. */
MUST_CHECK int claims_check_nonce(const struct claims *c, struct bytes nonce);

#endif
