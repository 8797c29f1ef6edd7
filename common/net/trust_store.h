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

/* Makes ssl_ctx (an SSL_CTX *) trust these certificates, which are copied. All of a client's are nodes' identities, and
 * so are the first identity_count of a server's. The store must outlive ssl_ctx. Returns ERR_TOO_LONG, ERR_NOMEM, or
 * ERR_TLS if a certificate is malformed. A client checks only the length at this point. */
MUST_CHECK int trust_store_new(void *ssl_ctx, bool server, const struct bytes *ders, size_t count,
                               size_t identity_count, struct trust_store **ret, struct err *err);
void trust_store_free(struct trust_store *store);

struct x509_store_st;
struct x509_store_ctx_st;
bool trust_store_add_identity(struct x509_store_st *store, struct bytes der);
/* OpenSSL's verify callback. It ignores the dates of an identity, because the roster says whether that one counts. The
 * dates of the certificate that the peer has sent, and those of a device CA, must still be valid. */
int trust_store_on_verify(int ok, struct x509_store_ctx_st *chain);

#endif
