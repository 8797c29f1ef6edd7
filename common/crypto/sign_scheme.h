/* sign_scheme: the ways in which an owner's key signs, and the verification of such signatures.
 *
 * EdDSA signs a message. The other schemes sign a digest, whose length selects SHA-256, SHA-384 or SHA-512. There is
 * no scheme for raw RSA or for SHA-1. Sources: FIPS 186-5, RFC 8017, RFC 8032. */
#ifndef ENFILADE_CRYPTO_SIGN_SCHEME_H
#define ENFILADE_CRYPTO_SIGN_SCHEME_H

#include "common/crypto/key_type.h"

enum sign_scheme {
    SIGN_SCHEME_P256,  /* ECDSA with P-256 and a digest of 32 bytes */
    SIGN_SCHEME_P384,  /* ECDSA with P-384 */
    SIGN_SCHEME_EDDSA, /* pure Ed25519 */
    SIGN_SCHEME_PKCS1, /* RSASSA-PKCS1-v1_5 */
    SIGN_SCHEME_PSS,   /* RSASSA-PSS; MGF1 uses the digest's hash, and the salt is as long as the digest */
};
#define SIGN_DIGEST_MAX 64
#define SIGN_MESSAGE_MAX 4096 /* for EdDSA; the whole message goes to every node of the chain */
#define SIGN_DIGEST_INFO_MAX (19 + SIGN_DIGEST_MAX)
#define SIGN_DER_MAX 104 /* an ECDSA-Sig-Value of P-384 */

enum sign_scheme sign_scheme_default(enum key_type type); /* for RSA, PKCS1 */
bool sign_scheme_fits(enum sign_scheme scheme, enum key_type type);
bool sign_scheme_takes(enum sign_scheme scheme, size_t data_len);

/* Writes the DigestInfo that PKCS1 signs, and returns its length. Returns 0 if no hash has the digest's length. */
size_t sign_scheme_digest_info(struct bytes digest, uint8_t ret[SIGN_DIGEST_INFO_MAX]);
/* Converts r ‖ s to an ECDSA-Sig-Value, and returns its length. Returns 0 if it is too long or memory runs out. */
size_t sign_scheme_ecdsa_der(struct bytes signature, uint8_t ret[SIGN_DER_MAX]);

/* `public` is in the form of key_type.h, and an ECDSA signature is r ‖ s. ERR_SIGNATURE, also if the scheme does not
 * fit the key or the data; ERR_NOMEM. */
MUST_CHECK int sign_scheme_verify(enum sign_scheme scheme, enum key_type type, const uint8_t *public, struct bytes data,
                                  struct bytes signature);

#endif
