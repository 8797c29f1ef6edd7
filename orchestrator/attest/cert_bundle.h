/* cert_bundle: a set of certificates and revocation lists, read as vendors publish them and as TPMs store them. */
#ifndef ENFILADE_ORCHESTRATOR_ATTEST_CERT_BUNDLE_H
#define ENFILADE_ORCHESTRATOR_ATTEST_CERT_BUNDLE_H

#include "common/base/bytes.h"
#include <openssl/x509.h>

#define CERT_BUNDLE_FILE_MAX ((size_t)16 << 20)
#define CERT_BUNDLE_ITEMS_MAX 20000 /* limits certificates and lists, and also the number of files */

struct cert_bundle { /* zeroed: empty */
    STACK_OF(X509) * certificates;
    STACK_OF(X509_CRL) * crls;
    size_t count, file_count;
};
void cert_bundle_done(struct cert_bundle *b);
/* Adds PEM in any common text encoding, or concatenated DER items with optional padding. Errors: ERR_NOT_FOUND if
 * there is no item, ERR_FORMAT for a damaged PEM block, ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int cert_bundle_add(struct cert_bundle *b, struct bytes data, struct err *err);
/* Adds a file, or a directory and its subdirectories. Files of other types are skipped. Errors: ERR_CONFIG. */
MUST_CHECK int cert_bundle_load(struct cert_bundle *b, const char *path, struct err *err);
X509 *cert_bundle_at(const struct cert_bundle *b, int index); /* borrowed; NULL beyond the last */
/* These append to `out`, and buf_ok shows a failure. A NULL certificate appends nothing. */
void cert_bundle_put_der(const X509 *certificate, struct buf *out);
void cert_bundle_put_pem(const X509 *certificate, struct buf *out);

#endif
