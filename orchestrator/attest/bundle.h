/* bundle: certificates and revocation lists, as vendors publish them and TPMs store them. */
#ifndef ENFILADE_ATTEST_BUNDLE_H
#define ENFILADE_ATTEST_BUNDLE_H

#include "common/base/bytes.h"
#include <openssl/x509.h>

#define BUNDLE_FILE_MAX ((size_t)16 << 20)
#define BUNDLE_ITEMS_MAX 20000 /* certificates and lists; also files in its folders */

struct bundle { /* zeroed: empty */
    STACK_OF(X509) * certificates;
    STACK_OF(X509_CRL) * crls;
    size_t count, file_count;
};
void bundle_done(struct bundle *b);
/* PEM in any editor's encoding, or DER items in a row, which padding may follow.
 * ERR_NOT_FOUND: there is none; ERR_FORMAT: a damaged PEM block; ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int bundle_add(struct bundle *b, struct bytes data, struct err *err);
/* A file, or a folder with its subfolders, where files of other sorts are passed over. ERR_CONFIG.
 */
MUST_CHECK int bundle_load(struct bundle *b, const char *path, struct err *err);
X509 *bundle_at(const struct bundle *b, int index); /* borrowed; NULL beyond the last */
/* These append; a failure shows in buf_ok. NULL appends nothing. */
void bundle_put_der(const X509 *certificate, struct buf *out);
void bundle_put_pem(const X509 *certificate, struct buf *out);

#endif
