/* trust_store: the certificates that one TLS context trusts, and the verdict on a peer's by them.
 *
 * A client parses an anchor only when a peer names it as its issuer: a workload meets four nodes of forty. A server
 * parses all at once, and remembers which leaves it has verified: of such a one, byte for byte, only the dates are
 * judged again. Other anchors mean another context, which remembers nothing. Revocation is no matter of TLS: every
 * visit asks the status. Any thread. */
#ifndef ENFILADE_COMMON_NET_TRUST_STORE_H
#define ENFILADE_COMMON_NET_TRUST_STORE_H

#include "common/base/bytes.h"

#define ANCHORS_MAX 4096
#define ANCHORS_REMEMBERED 1024 /* leaves; a newer one takes the place of an older one whose hash begins alike */

struct anchors;

/* From now on they judge the peers of ssl_ctx (SSL_CTX *), and must live as long. ERR_TOO_LONG, ERR_NOMEM; ERR_TLS: one
 * of a server's is no certificate. */
MUST_CHECK int anchors_new(void *ssl_ctx, bool server, const struct bytes *ders, size_t count, struct anchors **ret,
                           struct err *err);
void anchors_free(struct anchors *a);

#endif
