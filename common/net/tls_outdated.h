/* tls_outdated: tells a server which certificate its handshake has refused because of a date. tls.c implements it.
 *
 * TLS refuses a certificate before the client proves that it has the key, and a certificate is public. Anybody may
 * therefore have sent it, and the result must decide nothing. */
#ifndef ENFILADE_NET_TLS_OUTDATED_H
#define ENFILADE_NET_TLS_OUTDATED_H

#include "common/net/certificate.h"

struct tls;

struct tls_outdated {
    uint8_t key_hash[HASH_LEN];        /* SHA-256 of the leaf key's SPKI */
    uint8_t issuer_hash[HASH_LEN];     /* SHA-256 of the anchor (DER) that has signed the leaf */
    char uri[CERTIFICATE_URI_MAX + 1]; /* see certificate_uri_of */
    bool needs_inventory;              /* see certificate_needs_inventory */
    bool has_expired;                  /* otherwise it is not valid yet */
};

/* Call this after a failed handshake. It returns false unless an anchor has signed the client's certificate, and one of
 * the two is not valid now. */
bool tls_outdated_find(struct tls *t, struct tls_outdated *ret);

#endif
