/* key_operation: the steps before and after a walk that signs or decrypts with an envelope's key. */
#ifndef ENFILADE_ORCHESTRATOR_SEAL_KEY_OPERATION_H
#define ENFILADE_ORCHESTRATOR_SEAL_KEY_OPERATION_H

#include "common/documents/document.h"

#define KEY_OPERATION_INPUT_MAX (512u * 1024u)

struct key_operation {
    enum key_use use;    /* KEY_USE_NONE opens the envelope's secret instead */
    bool is_public_only; /* only the public key is wanted, which needs no walk */
    struct bytes input;  /* borrowed: a digest of 32 bytes, or a compact JWE */
};

/* Checks the request before a walk uses up any quota. *ret_len is the length of the result. Errors: ERR_USAGE if the
 * envelope has no such key or the input is invalid, ERR_NOMEM. */
MUST_CHECK int key_operation_check(const struct key_operation *u, const struct document *envelope, uint64_t *ret_len,
                                   struct err *err);
/* Returns `chain` with the input added. The caller owns the new reference. */
MUST_CHECK int key_operation_chain(const struct key_operation *u, struct document *chain, struct document **ret,
                                   struct err *err);
/* Passes the sink a SubjectPublicKeyInfo, r ‖ s, or the plaintext. `result` comes from payload_key_obtain. Errors:
 * ERR_PAYLOAD and those of the sink. */
MUST_CHECK int key_operation_deliver(const struct key_operation *u, const struct document *envelope,
                                     const struct secret *result, int (*sink)(void *arg, struct bytes piece), void *arg,
                                     struct err *err);

#endif
