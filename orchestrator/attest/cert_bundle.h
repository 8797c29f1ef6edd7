/* cert_bundle: certificates and revocation lists, as vendors publish them and TPMs store them. */
#ifndef ENFILADE_ORCHESTRATOR_ATTEST_CERT_BUNDLE_H
#define ENFILADE_ORCHESTRATOR_ATTEST_CERT_BUNDLE_H

#include "common/base/bytes.h"
#include <openssl/x509.h>

#define CERT_BUNDLE_FILE_MAX ((size_t)16 << 20)
#define CERT_BUNDLE_ITEMS_MAX 20000 /* certificates and lists; also files in its folders */

struct cert_bundle { /* zeroed: empty */
    STACK_OF(X509) * certificates;
    STACK_OF(X509_CRL) * crls;
    size_t count, file_count;
};
void cert_bundle_done(struct cert_bundle *b);
/* PEM in any editor's encoding, or DER items in a row, which padding may follow.
 * ERR_NOT_FOUND: there is none; ERR_FORMAT: a damaged PEM block; ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int cert_bundle_add(struct cert_bundle *b, struct bytes data, struct err *err);
/* A file, or a folder with its subfolders, where files of other sorts are passed over. ERR_CONFIG.
 */
MUST_CHECK int cert_bundle_load(struct cert_bundle *b, const char *path, struct err *err);
X509 *cert_bundle_at(const struct cert_bundle *b, int index); /* borrowed; NULL beyond the last */
/* These append; a failure shows in buf_ok. NULL appends nothing. */
void cert_bundle_put_der(const X509 *certificate, struct buf *out);
void cert_bundle_put_pem(const X509 *certificate, struct buf *out);

#endif
