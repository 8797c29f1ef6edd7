/* probe: the command `enfilade-tokend probe`, which finds out what a token can do by testing it with temporary keys.
 *
 * It does not trust the token's list of mechanisms. A profile works if the canary's release can be opened in
 * software. */
#ifndef ENFILADE_NODE_TOKEND_PROBE_H
#define ENFILADE_NODE_TOKEND_PROBE_H

#include "common/walk/derive.h"
#include "node/tokend/config.h"
#include "node/tokend/pkcs11_slots.h"

struct probe_options {
    const char *module;
    const char *token, *parameters; /* may be NULL */
    const char *pin_file;           /* NULL: only list the tokens */
    uint64_t tag_profile;           /* the network's tag profile, or 0 for any */
    unsigned long kdf;              /* a vendor's number for the X9.63 KDF with SHA-256, or 0 to search for it */
    bool has_stored_keys;           /* test with token objects instead of session objects */
    bool is_report;                 /* print only models, versions, rates and verdicts */
};

#define PROBE_UNENFORCED_MAX 2
#define PROBE_MODEL_MAX 256

/* How much a failed attempt says about the token, the least first. */
enum probe_progress {
    PROBE_NOT_FAILED,
    PROBE_GUESS_REFUSED, /* CKA_VALUE_LEN in the template for unwrapping, which only some tokens want */
    PROBE_ECDH_FAILED,
    PROBE_LATER_STEP_FAILED,
    PROBE_ATTRIBUTE_REFUSED,
};

struct probe {
    char tokens[PKCS11_SLOTS_MAX][PKCS11_SLOTS_URI_MAX];
    char models[PKCS11_SLOTS_MAX][PROBE_MODEL_MAX]; /* the maker, model and firmware of each */
    size_t token_count;
    struct err failure; /* what ended the test of the one token early */
    bool is_tried;      /* the profiles were tested, so the members below are valid */
    struct probe_profile {
        unsigned tags; /* bit n is set if the profile works with tag_profile n */
        struct dialect dialect;
        unsigned per_second;          /* derivations, in one session */
        struct err why;               /* why the profile does not work */
        enum probe_progress progress; /* of that attempt */
    } profile[DERIVE_PROFILE_MAX + 1];
    bool has_ed25519, is_softhsm;
    struct err why_no_ed25519;
    bool imports_p256, imports_ed25519;           /* tested only if some profile works */
    struct err why_no_import;                     /* the first failure */
    const char *unenforced[PROBE_UNENFORCED_MAX]; /* attributes that the token accepts but does not enforce */
    size_t unenforced_count;
    bool fits;                   /* some profile works */
    struct tokend_config config; /* a configuration with the best such profile */
};

/* *ret must be zeroed. The PIN is tried only once. A call into the module that hangs raises SIGALRM. Errors: ERR_USAGE,
 * and those of pkcs11_load and pkcs11_login. After an error, *ret can be reported if it has a failure. */
MUST_CHECK int probe_run(const struct probe_options *o, struct probe *ret, struct err *err);
/* Prints to stdout either JSON, or lines for tokend.yaml with the findings as comments. For a report, it first removes
 * the names of tokens from *p. Errors: ERR_IO. */
MUST_CHECK int probe_report(struct probe *p, const struct probe_options *o, bool is_json, struct err *err);

#endif
