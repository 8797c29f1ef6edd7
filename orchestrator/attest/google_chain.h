/* google_chain: downloads the issuers of the certificate that Google stores in a VM's TPM.
 *
 * Google uses many intermediate certificates, and each certificate names the URL of its issuer. Only Google's hosts are
 * contacted. Plain HTTP is enough, because a node verifies the chain up to a root that it has pinned. */
#ifndef ENFILADE_ATTEST_GOOGLE_CHAIN_H
#define ENFILADE_ATTEST_GOOGLE_CHAIN_H

#include "orchestrator/attest/metadata.h"

#define GOOGLE_URL_MAX 255

/* Returns the URL's path, or NULL unless it is a plain URL on one of Google's hosts. */
const char *google_chain_split_url(const char *url, char ret_host[GOOGLE_URL_MAX + 1]);
/* Writes the issuers of `leaf` (DER) as PEM into the empty `out`, up to the root or to a certificate that names no URL.
 * After an error, `out` is still empty. `mirror` is NULL, or the server that is asked in place of Google's. The limit
 * cannot interrupt a DNS lookup. Errors: ERR_UNAVAILABLE, ERR_DEADLINE, ERR_NOMEM. */
MUST_CHECK int google_chain_fetch(struct bytes leaf, const struct metadata *mirror, const struct time_limit *limit,
                                  struct buf *out, struct err *err);

#endif
