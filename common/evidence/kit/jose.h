/* jose: JSON, base64url and keys as JWK (RFC 7515, 7517). The inquiry owns every result. */
#ifndef ENFILADE_EVIDENCE_JOSE_H
#define ENFILADE_EVIDENCE_JOSE_H

#include "common/evidence/kit/field.h"
#include "common/evidence/kit/key.h"

json_t *jose_parse(struct verification *q, struct bytes text); /* NULL: malformed, or a key is there twice */
/* The value behind the first "key": and its very bytes, for what is signed inside a JSON text. */
json_t *jose_slice(struct verification *q, struct bytes text, const char *key, struct bytes *ret_text);
const char *jose_text(const json_t *object, const char *key); /* "": absent, or no text */
/* Both give {NULL, 0} for what is malformed. */
struct bytes jose_base64url(struct verification *q, struct bytes text); /* canonical, without padding */
struct bytes jose_hex(struct verification *q, const char *text);        /* in either case */
EVP_PKEY *jose_key(struct verification *q, const json_t *jwk);          /* EC or RSA; or NULL */

#endif
