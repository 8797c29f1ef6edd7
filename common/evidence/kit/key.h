/* key: reads public keys for a verification, and finds the trusted key that has signed. */
#ifndef ENFILADE_EVIDENCE_KEY_H
#define ENFILADE_EVIDENCE_KEY_H

#include "common/evidence/kit/raw_key.h"
#include "common/evidence/verification.h"

/* Returns NULL for invalid input. Pass the result to EVP_PKEY_free or key_own. */
EVP_PKEY *key_read(struct bytes spki); /* DER or PEM */
EVP_PKEY *key_own(struct verification *q, EVP_PKEY *key);
struct bytes key_spki(struct verification *q, EVP_PKEY *key);
bool key_is_published(EVP_PKEY *key); /* it is a test key whose private key is in a public repository */

/* Verifies with each of the trusted keys in q->anchors. The key that matches becomes the claim `signer`. */
MUST_CHECK int key_verify_anchored(struct verification *q, const char *alg, struct bytes data, struct bytes signature);

struct bytes key_digest(struct verification *q, const EVP_MD *md, struct bytes data);

#endif
