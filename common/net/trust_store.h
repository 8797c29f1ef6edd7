/* trust_store: holds the certificates (anchors) that one TLS context trusts.
 *
 * OpenSSL verifies the peer's certificate in every handshake. A server parses all its anchors at once. A client parses
 * an anchor only when a server names it as its issuer, because a roster may list hundreds of nodes and a walk visits
 * only a few. TLS does not check revocation: each visit does that against the status document. */
#ifndef ENFILADE_COMMON_NET_TRUST_STORE_H
#define ENFILADE_COMMON_NET_TRUST_STORE_H

#include "common/base/bytes.h"

#define TRUST_STORE_MAX 4096 /* certificates */

struct trust_store;

/* Makes ssl_ctx (an SSL_CTX *) trust these certificates, which are copied. The store must outlive ssl_ctx. Returns
 * ERR_TOO_LONG, ERR_NOMEM, or ERR_TLS if a certificate is malformed. A client checks only the length at this point. */
MUST_CHECK int trust_store_new(void *ssl_ctx, bool server, const struct bytes *ders, size_t count,
                               struct trust_store **ret, struct err *err);
void trust_store_free(struct trust_store *store);

#endif
