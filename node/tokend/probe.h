/* probe: what a token can do, found by trying it with keys of its own.
 *
 * Lists of mechanisms are not believed: a profile works when the canary's release opens in software. */
#ifndef ENFILADE_NODE_TOKEND_PROBE_H
#define ENFILADE_NODE_TOKEND_PROBE_H

#include "common/walk/derive.h"
#include "node/tokend/config.h"
#include "node/tokend/pkcs11_slots.h"

struct probe_options {
    const char *module;
    const char *token, *parameters; /* may be NULL */
    const char *pin_file;           /* NULL: only list the tokens */
    uint64_t tag_profile;           /* the network's; 0: any */
    bool has_stored_keys;           /* the keys of the trials are token objects */
};

#define PROBE_UNENFORCED_MAX 2

struct probe {
    char tokens[PKCS11_SLOTS_MAX][PKCS11_SLOTS_URI_MAX];
    size_t token_count;
    bool is_tried; /* all below is known */
    struct probe_profile {
        unsigned tags; /* bit n: it works with tag_profile n */
        struct dialect dialect;
        unsigned per_second; /* derivations, in one session */
        struct err why;      /* not */
    } profile[DERIVE_PROFILE_MAX + 1];
    bool has_ed25519, is_softhsm;
    const char *unenforced[PROBE_UNENFORCED_MAX]; /* rules that the token takes and does not enforce */
    size_t unenforced_count;
    bool fits;
    struct tokend_config config; /* the one that does */
};

/* *ret comes zeroed. The PIN is tried once; a call that hangs raises SIGALRM. ERR_USAGE, and errors as pkcs11_load and
 * pkcs11_login. */
MUST_CHECK int probe_run(const struct probe_options *o, struct probe *ret, struct err *err);
/* To standard output: JSON, or lines for tokend.yaml with the findings as comments. ERR_IO. */
MUST_CHECK int probe_report(const struct probe *p, bool is_json, struct err *err);

#endif
