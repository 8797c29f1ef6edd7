/* jose: parses JSON, base64url and JWKs (RFC 7515, 7517). The verification owns every result. */
#ifndef ENFILADE_EVIDENCE_JOSE_H
#define ENFILADE_EVIDENCE_JOSE_H

#include "common/evidence/kit/field.h"
#include "common/evidence/kit/key.h"

json_t *jose_parse(struct verification *q, struct bytes text); /* NULL if it is malformed or has a duplicate key */
/* Parses the value after the first "key", and also returns its exact bytes. It is for signed values inside JSON. */
json_t *jose_slice(struct verification *q, struct bytes text, const char *key, struct bytes *ret_text);
const char *jose_text(const json_t *object, const char *key); /* "" if it is absent or not a string */
/* Both return {NULL, 0} for malformed input. */
struct bytes jose_base64url(struct verification *q, struct bytes text); /* canonical, without padding */
struct bytes jose_hex(struct verification *q, const char *text);        /* in either case */
EVP_PKEY *jose_key(struct verification *q, const json_t *jwk);          /* EC or RSA; or NULL */

#endif
