/* key_operation: signing or decrypting with an envelope's key, before and after the walk. */
#ifndef ENFILADE_ORCHESTRATOR_SEAL_KEY_OPERATION_H
#define ENFILADE_ORCHESTRATOR_SEAL_KEY_OPERATION_H

#include "common/documents/document.h"

#define KEY_OPERATION_INPUT_MAX (512u * 1024u)

struct usage {
    enum key_use use;    /* KEY_USE_NONE: the envelope is only opened */
    bool is_public_only; /* the key's public half is wanted, and nothing is walked */
    struct bytes input;  /* borrowed: a digest of 32 bytes, or a compact JWE */
};

/* Before a walk is spent on it. ret_len: of what key_operation_deliver will give. ERR_USAGE: the envelope has no such
 * key, or the input is not what it must be; ERR_NOMEM. */
MUST_CHECK int key_operation_check(const struct usage *u, const struct document *envelope, uint64_t *ret_len,
                                   struct err *err);
/* The chain to walk, a reference of the caller's: `chain` with the input in it. */
MUST_CHECK int key_operation_chain(const struct usage *u, struct document *chain, struct document **ret,
                                   struct err *err);
/* Gives the sink a SubjectPublicKeyInfo, r ‖ s, or the plaintext. result: payload_key_obtain's. ERR_PAYLOAD, the
 * sink's. */
MUST_CHECK int key_operation_deliver(const struct usage *u, const struct document *envelope,
                                     const struct secret *result, int (*sink)(void *arg, struct bytes piece), void *arg,
                                     struct err *err);

#endif
