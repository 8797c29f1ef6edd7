/* raw_key: creates public keys from their numbers, and verifies signatures in the formats that hardware uses. */
#ifndef ENFILADE_EVIDENCE_RAW_KEY_H
#define ENFILADE_EVIDENCE_RAW_KEY_H

#include "common/base/bytes.h"
#include <openssl/evp.h>

#define KEY_COORDINATE_MAX 66

/* These return NULL for invalid input. Pass the result to EVP_PKEY_free or key_own. */
EVP_PKEY *key_ec(struct bytes x, struct bytes y);  /* P-256, P-384 or P-521 by length; on the curve */
EVP_PKEY *key_rsa(struct bytes n, struct bytes e); /* 2048 to 4096 bits, e of 4 bytes at most */

size_t key_ec_len(const EVP_PKEY *key); /* bytes of a coordinate, or 0 if it is not on one of those curves */

/* These return false if the key is NULL or of another type. */
bool key_verify_ecdsa(EVP_PKEY *key, const EVP_MD *md, struct bytes data, struct bytes r, struct bytes s);
bool key_verify_rsa(EVP_PKEY *key, const EVP_MD *md, bool is_pss, struct bytes data, struct bytes signature);
/* `alg` is a COSE or JOSE name: ES256, ES384, ES512 (r ‖ s, big-endian) or EdDSA. */
bool key_verify(EVP_PKEY *key, const char *alg, struct bytes data, struct bytes signature);

#endif
