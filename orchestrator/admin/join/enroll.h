/* enroll: a device's identity: its certified key, which an inventory lists. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_ENROLL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_ENROLL_H

#include "common/documents/document.h"

#define ENROLL_CERTIFICATE_MS (365ull * 24 * 3600 * 1000)

/* A certificate for this public key, from the device CA, into a PEM file. It ends with the CA at
 * the latest. */
MUST_CHECK int enroll_certify(const char *ca_certificate, const char *ca_key, const char *id, struct bytes spki,
                              const char *out_certificate, struct err *err);
/* The same in memory, with a chosen lifetime. For needs_inventory, see certificate_needs_inventory. The caller calls
 * buf_done(ret_der), also after an error. */
MUST_CHECK int enroll_issue(struct bytes ca, const char *ca_key, const char *id, struct bytes spki, uint64_t span_ms,
                            bool needs_inventory, struct buf *ret_der, struct err *err);
MUST_CHECK int enroll_save_certificate(struct bytes der, const char *path, struct err *err); /* as PEM */
/* Loads a P-256 key, or generates and saves one if the file does not exist. Free it with identity_key_free. */
MUST_CHECK int enroll_load_or_make_key(const char *path, void **ret_key, struct err *err);
/* Another one for the same name and key, with new dates. The old one must be of this CA, or its id
 * and key must stand in the inventory (NULL: none). ERR_DEVICE. */
MUST_CHECK int enroll_renew(const char *ca_certificate, const char *ca_key, const char *certificate,
                            const struct document *inventory, const char *out_certificate, struct err *err);
/* A new key in a file (0600, never over) and its certificate. */
MUST_CHECK int enroll_new_key(const char *ca_certificate, const char *ca_key, const char *id,
                              const char *out_certificate, const char *out_key, uint8_t ret_key_hash[HASH_LEN],
                              struct err *err);
/* The inventory in force, unverified: who signs the next one answers for it. */
MUST_CHECK int enroll_inventory(const char *path, struct document **ret, struct err *err);
/* SHA-256 of the SPKI of the key in a certificate file. */
MUST_CHECK int enroll_key_hash(const char *certificate, uint8_t ret_key_hash[HASH_LEN], struct err *err);

#endif
