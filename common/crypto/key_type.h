/* key_type: the types of key that a token can hold for an owner, and the encodings of their public keys.
 *
 * A public key is stored in its short form, whose length follows from the type: the uncompressed point for P-256 and
 * P-384, the 32 bytes of RFC 8032 for Ed25519, and the modulus for RSA. RSA's public exponent is always 65537. */
#ifndef ENFILADE_CRYPTO_KEY_TYPE_H
#define ENFILADE_CRYPTO_KEY_TYPE_H

#include "common/base/bytes.h"

enum key_type {
    KEY_TYPE_P256, /* the only type that can decrypt */
    KEY_TYPE_P384,
    KEY_TYPE_ED25519,
    KEY_TYPE_RSA2048,
    KEY_TYPE_RSA3072,
    KEY_TYPE_RSA4096,
    KEY_TYPE_COUNT
};
#define KEY_TYPE_NAMES "p256, p384, ed25519, rsa2048, rsa3072 or rsa4096"
#define KEY_TYPE_PUBLIC_MAX 512
#define KEY_TYPE_SPKI_MAX 550
#define KEY_TYPE_SIGNATURE_MAX 512
#define KEY_TYPE_RSA_EXPONENT BYTES("\x01\x00\x01", 3)

const char *key_type_name(enum key_type type);
MUST_CHECK int key_type_parse(const char *name, enum key_type *ret); /* ERR_FORMAT */
bool key_type_is_rsa(enum key_type type);
size_t key_type_public_len(enum key_type type);
size_t key_type_signature_len(enum key_type type); /* for ECDSA, of r ‖ s */

/* Returns ERR_FORMAT for a wrong length, a point that is not on its NIST curve, or a modulus that is even or has fewer
 * bits than the type says. */
MUST_CHECK int key_type_check(enum key_type type, struct bytes public);

/* Writes the SubjectPublicKeyInfo in DER, and returns its length. */
size_t key_type_to_spki(enum key_type type, const uint8_t *public, uint8_t ret[KEY_TYPE_SPKI_MAX]);
/* Accepts only what key_type_to_spki writes for a valid key. ret_public is a view into spki. ERR_FORMAT. */
MUST_CHECK int key_type_from_spki(struct bytes spki, enum key_type *ret_type, struct bytes *ret_public);

#endif
