/* base64url: the base64 of JOSE, with "-" and "_" and without padding (RFC 7515, section 2). */
#ifndef ENFILADE_BASE_BASE64URL_H
#define ENFILADE_BASE_BASE64URL_H

#include "common/base/bytes.h"

void base64url_encode(struct bytes data, struct buf *out);
/* Appends the decoded bytes. Returns false if `out` is full, or if the text is not the one spelling of its value. */
MUST_CHECK bool base64url_decode(struct bytes text, struct buf *out);

#endif
