/* key_file: keys and certificates out of the files that people have.
 *
 * PEM or DER, however an editor saved it (common/base/normalize.h), with text and other blocks around. What cannot be
 * used is refused by name, with the command that makes it usable. Nobody is ever asked for a passphrase. */
#ifndef ENFILADE_CRYPTO_KEY_FILE_H
#define ENFILADE_CRYPTO_KEY_FILE_H

#include "common/base/secret.h"

enum key_file_kind { KEY_FILE_P256, KEY_FILE_ED25519 };

/* Any of PKCS#8, SEC1. ret_pkey: EVP_PKEY *, the caller's. *ret_uid, unless NULL, is the file's owner. Errors:
 * file_read_private's; ERR_CONFIG for whatever is wrong in the file. */
MUST_CHECK int key_file_load(const char *path, enum key_file_kind kind, void **ret_pkey, unsigned *ret_uid,
                             struct err *err);
/* A SubjectPublicKeyInfo of P-256; ret_point: [65]. file_read's errors; ERR_CONFIG. */
MUST_CHECK int key_file_public(const char *path, uint8_t *ret_point, struct err *err);
/* Of a chain the certificate that the others vouch for. ret_x509: X509 *, the caller's. ERR_CONFIG. */
MUST_CHECK int key_file_certificate(struct bytes file, void **ret_x509, struct err *err);

#endif
