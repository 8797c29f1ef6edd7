/* identity: the certificates of the network, made and read: identities (CA, pathlen 0), leaves, device CAs and devices.
 *
 * Software keys only: a configuration server's identity, a workload's device key, leaf keys of every node. A token's
 * identity signs its leaf in node/token with the same profile of extensions (identity_leaf_template).
 *
 * Every `ret_der` and `ret_pem` is initialised here (buf_init is not needed before); buf_done is the caller's, also
 * after an error. Validity times are whole seconds. Names: 1..64 printable ASCII characters without spaces; the name
 * stands as CN and, in leaves, as a DNS SAN; address is "host", "host:port" or "[v6]:port" and becomes an IP or DNS
 * SAN. Source of the extensions: RFC 5280 §4.2.1. */
#ifndef ENFILADE_NET_IDENTITY_H
#define ENFILADE_NET_IDENTITY_H

#include "common/base/bytes.h"
#include "common/base/secret.h"
#include "common/crypto/hash.h"

#define IDENTITY_CERT_MAX 4096 /* bytes of DER */
#define IDENTITY_FILE_MAX (64u * 1024u)
#define IDENTITY_NO_END_MS UINT64_C(253402300799000) /* 99991231235959Z, RFC 5280 §4.1.2.5 */

MUST_CHECK int identity_key_new(void **ret_pkey); /* EVP_PKEY *, P-256 */
void identity_key_free(void *pkey);
bool identity_key_is_p256(const void *pkey);
MUST_CHECK int identity_key_load(const char *path, void **ret_pkey,
                                 struct err *err); /* P-256 (key_file.h); refuses a file others may read */
MUST_CHECK int identity_key_save(const void *pkey, const char *path, struct err *err); /* 0600, never over */
MUST_CHECK int identity_spki(const void *pkey, struct buf *ret_der);
void identity_spki_hash(const void *pkey, uint8_t ret[HASH_LEN]);
/* Hashes the SubjectPublicKeyInfo field of an X509 *. Returns ERR_FORMAT if OpenSSL cannot use the key. */
MUST_CHECK int identity_x509_key_hash(const void *x509, uint8_t ret[HASH_LEN]);

/* One DER certificate and nothing behind it, at most IDENTITY_CERT_MAX bytes: an X509 * for X509_free, or NULL. */
void *identity_cert(struct bytes der);

/* Self-signed CA with pathlen 0: a node identity or a device CA. */
MUST_CHECK int identity_self_signed(void *pkey, const char *common_name, uint64_t not_before_ms, uint64_t not_after_ms,
                                    struct buf *ret_der, struct err *err);
/* A guest's self-signed client certificate. It vouches for nothing, so it is valid at any time. */
MUST_CHECK int identity_guest(void *pkey, struct buf *ret_der, struct err *err);
/* The same for an enrolled workload, with its name and an organizational unit in the subject. */
MUST_CHECK int identity_enrolled(void *pkey, const char *common_name, const char *unit, struct buf *ret_der,
                                 struct err *err);
/* An unsigned leaf: CA:FALSE, digitalSignature, serverAuth+clientAuth (node) or clientAuth (device), SKI, AKI of
 * issuer, SAN. Returns X509 * to be signed by whoever holds the issuer's key. address may be NULL. */
MUST_CHECK int identity_leaf_template(struct bytes issuer_der, struct bytes spki_der, const char *common_name,
                                      const char *address, bool device, uint64_t not_before_ms, uint64_t not_after_ms,
                                      void **ret_x509, struct err *err);
MUST_CHECK int identity_leaf(void *issuer_key, struct bytes issuer_der, struct bytes spki_der, const char *common_name,
                             const char *address, bool device, uint64_t not_before_ms, uint64_t not_after_ms,
                             struct buf *ret_der, struct err *err);
/* Like identity_leaf, for a device. `unit` becomes the organizational unit of the subject, unless it is NULL. */
MUST_CHECK int identity_device(void *issuer_key, struct bytes issuer_der, struct bytes spki_der,
                               const char *common_name, const char *unit, uint64_t not_before_ms, uint64_t not_after_ms,
                               struct buf *ret_der, struct err *err);
/* Is `leaf` signed by `issuer`, a CA? Says nothing of dates or purpose. ERR_SIGNATURE, ERR_FORMAT. */
MUST_CHECK int identity_issued(struct bytes issuer_der, struct bytes leaf_der);
/* Signs text with ECDSA and SHA-256. The signature is in DER. ERR_INTERNAL. */
#define IDENTITY_SIGNATURE_MAX 72u
MUST_CHECK int identity_sign(void *pkey, struct bytes text, uint8_t ret[IDENTITY_SIGNATURE_MAX], size_t *ret_len);
/* Verifies such a signature with a certificate's P-256 key. ERR_SIGNATURE. */
MUST_CHECK int identity_verify(struct bytes cert_der, struct bytes text, struct bytes signature);
MUST_CHECK int identity_cert_key_hash(struct bytes cert_der, uint8_t ret_spki_hash[HASH_LEN]);
/* The certificate in a file that people have: PEM, a chain, or DER (key_file.h). ERR_CONFIG, ERR_NOT_FOUND; the text of
 * the second names the file. */
MUST_CHECK int identity_cert_from_pem(struct bytes file, struct buf *ret_der, struct err *err);
MUST_CHECK int identity_cert_load(const char *path, struct buf *ret_der, struct err *err);
MUST_CHECK int identity_cert_to_pem(struct bytes der, struct buf *ret_pem);

#endif
