/* key_operation: the steps before and after a walk that signs or decrypts with an envelope's key. */
#ifndef ENFILADE_ORCHESTRATOR_SEAL_KEY_OPERATION_H
#define ENFILADE_ORCHESTRATOR_SEAL_KEY_OPERATION_H

#include "common/documents/document.h"

#define KEY_OPERATION_INPUT_MAX (512u * 1024u)

struct key_operation {
    enum key_use use;      /* KEY_USE_NONE opens the envelope's secret instead */
    bool is_public_only;   /* only the public key is wanted, which needs no walk */
    struct bytes input;    /* borrowed: a digest, the message for an Ed25519 key, or a compact JWE */
    bool is_digest;        /* the input is a digest even if the key is an Ed25519 key, which then signs `message` */
    struct bytes message;  /* borrowed; with is_digest, the data that was hashed, or empty if it is not available */
    bool uses_pss;         /* for an RSA key */
    bool opens_public_key; /* with KEY_USE_NONE: a key's envelope may be opened, which gives the public key */
    bool wants_der;        /* an ECDSA signature is delivered in DER */
};

/* Checks the request before a walk uses up any quota. *ret_len is the length of the result without wants_der. Errors:
 * ERR_USAGE if the envelope has no such key or the input is invalid, ERR_NOMEM. */
MUST_CHECK int key_operation_check(const struct key_operation *u, const struct document *envelope, uint64_t *ret_len,
                                   struct err *err);
/* The payload of a key's envelope is its public key, which no program must take for a secret. Errors: ERR_USAGE. */
MUST_CHECK int key_operation_check_open(const struct key_operation *u, const struct document *envelope,
                                        const char *name, struct err *err);
/* Returns `chain` with the input added. The caller owns the new reference. */
MUST_CHECK int key_operation_chain(const struct key_operation *u, const struct document *envelope,
                                   struct document *chain, struct document **ret, struct err *err);
/* Passes the sink a SubjectPublicKeyInfo, a signature, or the plaintext. `result` comes from payload_key_obtain.
 * Errors: ERR_PAYLOAD and those of the sink. */
MUST_CHECK int key_operation_deliver(const struct key_operation *u, const struct document *envelope,
                                     const struct secret *result, int (*sink)(void *arg, struct bytes piece), void *arg,
                                     struct err *err);

#endif
