/* mlkem: ML-KEM-768 (FIPS 203), from OpenSSL 3.5 or later.
 *
 * The algorithm is looked up by name at run time, so the same program also runs with an older OpenSSL. There the
 * operations fail with ERR_CONFIG and a text that says why. A private key is its 64-byte seed d ‖ z, as from
 * secret_random(MLKEM_SEED_LEN). It is expanded only for the duration of a call. Use it through hybrid.h. */
#ifndef ENFILADE_CRYPTO_MLKEM_H
#define ENFILADE_CRYPTO_MLKEM_H

#include "common/base/secret.h"

#define MLKEM_SEED_LEN 64
#define MLKEM_PUBLIC_LEN 1184
#define MLKEM_CIPHERTEXT_LEN 1088
#define MLKEM_SECRET_LEN 32

/* OpenSSL 3.5 expands a private key in ordinary memory. After this call it uses the secure heap for that. It replaces
 * OpenSSL's allocator, so it is for a program and not for a library, and must precede every other use of OpenSSL.
 * Returns false if it came too late. */
MUST_CHECK bool mlkem_use_locked_memory(void);

/* Returns 0 if this process can use ML-KEM, and otherwise ERR_CONFIG. err may be NULL. */
MUST_CHECK int mlkem_require(struct err *err);
/* Checks the length and the coefficients of a public key (FIPS 203 §7.2). Needs no ML-KEM in OpenSSL. */
bool mlkem_public_is_valid(struct bytes public);
/* Reads a public key from one line of base64 with its newline. Errors: ERR_FORMAT. */
MUST_CHECK int mlkem_public_from_line(struct bytes line, const char *source, uint8_t ret_public[MLKEM_PUBLIC_LEN],
                                      struct err *err);

/* Errors: ERR_CONFIG (as above), ERR_FORMAT (a wrong length, or an invalid public key), ERR_NOMEM, ERR_INTERNAL. */
MUST_CHECK int mlkem_public(const struct secret *seed, uint8_t ret_public[MLKEM_PUBLIC_LEN], struct err *err);
MUST_CHECK int mlkem_encapsulate(struct bytes public, uint8_t ret_ciphertext[MLKEM_CIPHERTEXT_LEN],
                                 struct secret **ret_shared, struct err *err);

/* A ciphertext that was modified, or made for another key, gives an unrelated secret and no error. */
MUST_CHECK int mlkem_decapsulate(const struct secret *seed, struct bytes ciphertext,
                                 uint8_t ret_public[MLKEM_PUBLIC_LEN], struct secret **ret_shared, struct err *err);

#endif
