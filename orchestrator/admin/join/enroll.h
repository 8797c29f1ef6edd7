/* enroll: creates the keys of devices, and issues and renews their certificates.
 *
 * ca_certificate, ca_key, certificate and the parameters out_* are paths of PEM files. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_ENROLL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_ENROLL_H

#include "common/documents/document.h"

#define ENROLL_CERTIFICATE_MS (365ull * 24 * 3600 * 1000)

/* Issues a certificate for the public key `spki` from the device CA. It is valid for span_ms, but not longer than the
 * CA's own certificate. `ca` and ret_der are certificates in DER. With needs_inventory,
 * the certificate counts only while the inventory lists its key. Call buf_done(ret_der) also after an error. */
MUST_CHECK int enroll_issue(struct bytes ca, const char *ca_key, const char *id, struct bytes spki, uint64_t span_ms,
                            bool needs_inventory, struct buf *ret_der, struct err *err);

/* Issues a certificate with the name and key of `certificate`, and with new dates. `inventory` may be NULL.
 *
 * Returns ERR_DEVICE unless this CA issued the old certificate, or the inventory lists its name and key. Otherwise
 * anybody could get a certificate by presenting a self-made one for renewal. */
MUST_CHECK int enroll_renew(const char *ca_certificate, const char *ca_key, const char *certificate,
                            const struct document *inventory, const char *out_certificate, struct err *err);

/* Generates a key, saves it with mode 0600, and certifies it. An existing key file is never overwritten. */
MUST_CHECK int enroll_new_key(const char *ca_certificate, const char *ca_key, const char *id,
                              const char *out_certificate, const char *out_key, uint8_t ret_key_hash[HASH_LEN],
                              struct err *err);

/* Reads an inventory from a file, and does not verify it. Whoever signs the next version is responsible for giving the
 * current one. ERR_USAGE: the file has another type of document. */
MUST_CHECK int enroll_read_inventory(const char *path, struct document **ret, struct err *err);

/* Computes the SHA-256 of the SubjectPublicKeyInfo in a certificate file. */
MUST_CHECK int enroll_key_hash(const char *certificate, uint8_t ret_key_hash[HASH_LEN], struct err *err);

#endif
