/* claims: holds the result of a verifier: the fields of the evidence, the checks that it passed, and its caveats. */
#ifndef ENFILADE_EVIDENCE_CLAIMS_H
#define ENFILADE_EVIDENCE_CLAIMS_H

#include "common/crypto/hash.h"

/* X(NAME, code). Programs see the code of the failed check as the reason for a refusal, so codes never change. */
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

/* A weakness in genuine evidence. A policy refuses such evidence unless its `allow` lists the caveat's name. */
struct caveat {
    const char *name;
    enum check check;
    bool is_grave; /* refused even when evidence is verified without a policy */
    const char *words;
};
extern const struct caveat caveat_debug, caveat_migration, caveat_no_collateral, caveat_stale_collateral,
    caveat_no_revocation, caveat_test_key, caveat_unknown_key, caveat_unmarked_ak;

#define CAVEATS_MAX 12
#define REPORT_DATA_MAX 1024 /* Nitro's nonce */

struct claims {
    struct json_t *fields; /* a JSON object; after a refusal it is partial and untrusted */
    bool is_read;          /* the evidence was parsed, and `fields` is filled in */
    uint32_t passed;       /* a bit for each enum check */
    enum check failed;
    const struct caveat *caveats[CAVEATS_MAX];
    size_t caveat_count;
    uint8_t key_hash[HASH_LEN];           /* identifies the device; the inventory lists the same hash */
    uint8_t report_data[REPORT_DATA_MAX]; /* what the evidence is bound to */
    size_t report_data_len;
};

void claims_done(struct claims *c);                                 /* accepts a zeroed struct */
struct json_t *claims_at(const struct claims *c, const char *path); /* such as "body.mrtd"; NULL if absent */
const char *claims_text(const struct claims *c, const char *path);  /* NULL unless it is a string */
/* Returns the member, which is added with `make` if it is absent. NULL if memory runs out. */
struct json_t *claims_member(struct json_t *object, const char *name, struct json_t *(*make)(void));
/* Compares in constant time. Returns ERR_BIND if the report data differs, or is absent, short or all zeros. */
MUST_CHECK int claims_check_nonce(const struct claims *c, struct bytes nonce);

#endif
