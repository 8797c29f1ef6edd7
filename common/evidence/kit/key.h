/* key: public keys from their numbers, and signatures as hardware writes them. */
#ifndef ENFILADE_EVIDENCE_KEY_H
#define ENFILADE_EVIDENCE_KEY_H

#include "common/evidence/verification.h"
#include <openssl/evp.h>

/* For EVP_PKEY_free or key_own; NULL for whatever is no such key. */
EVP_PKEY *key_ec(struct bytes x, struct bytes y);  /* P-256, P-384 or P-521 by length; on the curve */
EVP_PKEY *key_rsa(struct bytes n, struct bytes e); /* 2048 to 4096 bits, e of 4 bytes at most */
EVP_PKEY *key_read(struct bytes spki);             /* DER or PEM */
EVP_PKEY *key_own(struct verification *q, EVP_PKEY *key);
struct bytes key_spki(struct verification *q, EVP_PKEY *key);
size_t key_ec_len(const EVP_PKEY *key); /* bytes of a coordinate; 0: not on one of those curves */
bool key_is_published(EVP_PKEY *key);   /* its private half stands in a public repository */

/* key may be NULL, or of another kind: then nothing verifies. */
bool key_verify_ecdsa(EVP_PKEY *key, const EVP_MD *md, struct bytes data, struct bytes r, struct bytes s);
bool key_verify_rsa(EVP_PKEY *key, const EVP_MD *md, bool is_pss, struct bytes data, struct bytes signature);
/* alg as COSE and JOSE call it: ES256, ES384, ES512 (r ‖ s, big-endian), EdDSA. */
bool key_verify(EVP_PKEY *key, const char *alg, struct bytes data, struct bytes signature);
/* By one of the anchors' keys, which becomes the claim `signer`. */
MUST_CHECK int key_verify_anchored(struct verification *q, const char *alg, struct bytes data, struct bytes signature);

struct bytes key_digest(struct verification *q, const EVP_MD *md, struct bytes data);

#endif
