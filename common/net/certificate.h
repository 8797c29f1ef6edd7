/* certificate: reads single values from DER certificates, and checks device CAs and device certificates. */
#ifndef ENFILADE_NET_CERTIFICATE_H
#define ENFILADE_NET_CERTIFICATE_H

#include "common/base/bytes.h"
#include "common/crypto/hash.h"

#define CERTIFICATE_NAME_MAX 64 /* RFC 5280 ub-common-name */

/* Writes the subject's CN as a C string. Returns ERR_FORMAT if the certificate is malformed or has no CN. */
MUST_CHECK int certificate_name(struct bytes der, char ret[CERTIFICATE_NAME_MAX + 1]);
#define CERTIFICATE_URI_MAX 255
/* Writes the URI among the alternative names of an X509 *. It writes "" unless there is exactly one, and it fits. */
void certificate_uri_of(const void *x509, char ret[CERTIFICATE_URI_MAX + 1]);
void certificate_uri(struct bytes der, char ret[CERTIFICATE_URI_MAX + 1]); /* the same for DER */
/* A device certificate with this organizational unit in its subject counts only while the inventory lists its key. */
#define CERTIFICATE_INVENTORY_UNIT "enfilade-inventory"
bool certificate_needs_inventory_of(const void *x509);
bool certificate_needs_inventory(struct bytes der); /* the same for DER */
/* Reads the validity period. Returns ERR_FORMAT. */
MUST_CHECK int certificate_times(struct bytes der, uint64_t *ret_not_before_ms, uint64_t *ret_not_after_ms);
/* Like certificate_times, for an X509 *. */
MUST_CHECK int certificate_times_of(const void *x509, uint64_t *ret_not_before_ms, uint64_t *ret_not_after_ms);

struct certificate_summary {
    uint8_t key_hash[HASH_LEN];
    char name[CERTIFICATE_NAME_MAX + 1]; /* empty if the CN or the validity period cannot be read */
    uint64_t from_ms, to_ms;
};

/* Reads the certificate that belongs to a private key (an EVP_PKEY *). Returns ERR_KEYS if it certifies another key,
 * and ERR_FORMAT if it is malformed. */
MUST_CHECK int certificate_summarize(struct bytes der, const void *private_key, struct certificate_summary *ret);

/* Initialises ret_der and writes the certificate's SubjectPublicKeyInfo to it. Returns ERR_FORMAT. */
MUST_CHECK int certificate_spki(struct bytes der, struct buf *ret_der);

/* Checks that devices can use certificates from this CA until until_ms. This requires that it is a CA (CA:TRUE and
 * keyCertSign), may issue for TLS clients, has a key that is strong enough for TLS, and is valid that long. It need not
 * be self-signed, and its own issuer is not checked, because the root document makes it trusted. Returns ERR_CONFIG
 * with a remedy. */
MUST_CHECK int certificate_check_ca(struct bytes der, uint64_t now_ms, uint64_t until_ms, struct err *err);
/* Checks that TLS would accept this device certificate under this CA now. Only this check detects a violation of the
 * CA's name constraints. Returns ERR_CONFIG. */
MUST_CHECK int certificate_check_device(struct bytes ca_der, struct bytes der, struct err *err);

#endif
