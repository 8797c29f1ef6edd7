/* key: creates public keys and verifies signatures in the formats that hardware uses. */
#ifndef ENFILADE_EVIDENCE_KEY_H
#define ENFILADE_EVIDENCE_KEY_H

#include "common/evidence/verification.h"
#include <openssl/evp.h>

/* These return NULL for invalid input. Pass the result to EVP_PKEY_free or key_own. */
EVP_PKEY *key_ec(struct bytes x, struct bytes y);  /* P-256, P-384 or P-521 by length; on the curve */
EVP_PKEY *key_rsa(struct bytes n, struct bytes e); /* 2048 to 4096 bits, e of 4 bytes at most */
EVP_PKEY *key_read(struct bytes spki);             /* DER or PEM */
EVP_PKEY *key_own(struct verification *q, EVP_PKEY *key);
struct bytes key_spki(struct verification *q, EVP_PKEY *key);
size_t key_ec_len(const EVP_PKEY *key); /* bytes of a coordinate, or 0 if it is not on one of those curves */
bool key_is_published(EVP_PKEY *key);   /* it is a test key whose private key is in a public repository */

/* These return false if the key is NULL or of another type. */
bool key_verify_ecdsa(EVP_PKEY *key, const EVP_MD *md, struct bytes data, struct bytes r, struct bytes s);
bool key_verify_rsa(EVP_PKEY *key, const EVP_MD *md, bool is_pss, struct bytes data, struct bytes signature);
/* `alg` is a COSE or JOSE name: ES256, ES384, ES512 (r ‖ s, big-endian) or EdDSA. */
bool key_verify(EVP_PKEY *key, const char *alg, struct bytes data, struct bytes signature);
/* Verifies with each of the trusted keys in q->anchors. The key that matches becomes the claim `signer`. */
MUST_CHECK int key_verify_anchored(struct verification *q, const char *alg, struct bytes data, struct bytes signature);

struct bytes key_digest(struct verification *q, const EVP_MD *md, struct bytes data);

#endif
