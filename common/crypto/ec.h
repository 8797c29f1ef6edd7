/* ec: P-256 points and keys, Ed25519 signatures, in software.
 *
 * Points are 65 bytes, uncompressed (0x04 ‖ X ‖ Y), validated before any use: on the curve, not infinity. */
#ifndef ENFILADE_CRYPTO_EC_H
#define ENFILADE_CRYPTO_EC_H

#include "common/base/secret.h"

#define EC_POINT_LEN 65
#define EC_SPKI_LEN 91 /* DER SubjectPublicKeyInfo of a P-256 key with an uncompressed point */
#define ED25519_PUBLIC_LEN 32
#define ED25519_SIGNATURE_LEN 64

struct ec_key; /* a P-256 key pair in memory: E, r; wiped by ec_key_free */

MUST_CHECK int ec_key_new(struct ec_key **ret_key); /* fresh */
/* Takes over a P-256 EVP_PKEY *, also when it fails. */
MUST_CHECK int ec_key_adopt(void *pkey, struct ec_key **ret_key);
void *ec_pkey_new(void); /* a fresh one as an EVP_PKEY *, or NULL */
void ec_key_free(struct ec_key *key);
void ec_key_point(const struct ec_key *key, uint8_t ret_point[EC_POINT_LEN]);
MUST_CHECK int ec_point_check(struct bytes point); /* ERR_FORMAT */
/* The point with this x coordinate and an even y. ERR_FORMAT if there is none, as for half of all x. ERR_NOMEM. */
MUST_CHECK int ec_point_from_x(const uint8_t x[32], uint8_t ret_point[EC_POINT_LEN]);
/* The x coordinate of key·point, 32 bytes. ERR_FORMAT for a bad point. */
MUST_CHECK int ec_ecdh(const struct ec_key *key, struct bytes point, struct secret **ret_z);
/* The fixed DER prefix and the point: no d2i, no i2d. */
void ec_point_spki(const uint8_t point[EC_POINT_LEN], uint8_t ret_spki[EC_SPKI_LEN]);
void ec_point_spki_hash(const uint8_t point[EC_POINT_LEN], uint8_t ret_hash[32]);

#define EC_SIGNATURE_LEN 64     /* ECDSA as r ‖ s */
#define EC_SIGNATURE_DER_MAX 72 /* the same as an ECDSA-Sig-Value (RFC 3279) */
/* ERR_SIGNATURE; ERR_FORMAT for a bad point. */
MUST_CHECK int ec_verify(const uint8_t point[EC_POINT_LEN], const uint8_t digest[32],
                         const uint8_t sig[EC_SIGNATURE_LEN]);

struct ed25519_key; /* a private key in memory (files of operators, tests) */
MUST_CHECK int ed25519_key_new(struct ed25519_key **ret_key, struct err *err);
/* Any unencrypted form (key_file.h); the file's mode must not let others read. ERR_CONFIG, ERR_NOT_FOUND. */
MUST_CHECK int ed25519_key_load(const char *path, struct ed25519_key **ret_key, struct err *err);
MUST_CHECK int ed25519_key_save(const struct ed25519_key *key, const char *path,
                                struct err *err); /* 0600, never over */
/* The same as encrypted PKCS#8, with PBKDF2-HMAC-SHA-256 and AES-256-CBC. */
MUST_CHECK int ed25519_key_save_encrypted(const struct ed25519_key *key, const struct secret *passphrase,
                                          const char *path, struct err *err);
/* Takes over an Ed25519 EVP_PKEY *, also when it fails. */
MUST_CHECK int ed25519_key_adopt(void *pkey, struct ed25519_key **ret_key);
void ed25519_key_free(struct ed25519_key *key);
void ed25519_key_public(const struct ed25519_key *key, uint8_t ret_public[ED25519_PUBLIC_LEN]);
MUST_CHECK int ed25519_sign(const struct ed25519_key *key, struct bytes data, uint8_t ret_sig[ED25519_SIGNATURE_LEN]);
MUST_CHECK int ed25519_verify(const uint8_t public[ED25519_PUBLIC_LEN], struct bytes data,
                              struct bytes sig); /* ERR_SIGNATURE */

#endif
