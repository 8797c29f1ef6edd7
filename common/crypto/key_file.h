/* key_file: reads keys and certificates from files in the formats that users commonly have.
 *
 * A file may be DER or PEM. PEM may have a byte-order mark of UTF-8 and Windows line ends, and a private key or a
 * certificate may stand among other text and PEM blocks. The module itself never prompts for a passphrase. */
#ifndef ENFILADE_CRYPTO_KEY_FILE_H
#define ENFILADE_CRYPTO_KEY_FILE_H

#include "common/base/secret.h"
#include "common/crypto/key_type.h"

enum key_file_kind { KEY_FILE_P256, KEY_FILE_ED25519 };

/* Explains a failure with a key. Returns ERR_CONFIG if OpenSSL, as it is configured, has no keys of this kind. */
MUST_CHECK int key_file_check_support(enum key_file_kind kind, struct err *err);
/* Reads a PKCS#8 or SEC1 private key. The caller frees *ret_pkey, an EVP_PKEY *. *ret_uid, unless NULL, receives the
 * file's owner. Returns the errors of file_read_private, or ERR_CONFIG for unusable content. */
MUST_CHECK int key_file_load(const char *path, enum key_file_kind kind, void **ret_pkey, unsigned *ret_uid,
                             struct err *err);
/* The same, but if the file is encrypted, it calls `ask` once for the passphrase. Also returns the errors of `ask`. */
typedef int (*key_file_ask)(const char *path, struct secret **ret_passphrase, struct err *err);
MUST_CHECK int key_file_load_asking(const char *path, enum key_file_kind kind, key_file_ask ask, void **ret_pkey,
                                    unsigned *ret_uid, struct err *err);
/* Reads a workload's P-256 key, with the rules of file_read_workload_key. */
MUST_CHECK int key_file_load_workload(const char *path, void **ret_pkey, unsigned *ret_uid, struct err *err);
/* Parses an unencrypted private key of one of the types in key_type.h. The caller frees *ret_pkey. ERR_CONFIG. */
MUST_CHECK int key_file_parse_any(const struct secret *file, void **ret_pkey, enum key_type *ret_type,
                                  uint8_t ret_public[KEY_TYPE_PUBLIC_MAX], struct err *err);
/* Reads a SubjectPublicKeyInfo of one of the types in key_type.h. Returns the errors of file_read, or ERR_CONFIG. */
MUST_CHECK int key_file_public(const char *path, enum key_type *ret_type, uint8_t ret_public[KEY_TYPE_PUBLIC_MAX],
                               struct err *err);
/* Reads a certificate, or the leaf of a chain. The caller frees *ret_x509, an X509 *. Returns ERR_CONFIG. */
MUST_CHECK int key_file_certificate(struct bytes file, void **ret_x509, struct err *err);

#endif
