/* suggest: reference values as the text of a factor. Values are an object by the keys of a policy.
 */
#ifndef ENFILADE_EVIDENCE_SUGGEST_H
#define ENFILADE_EVIDENCE_SUGGEST_H

#include "common/evidence/evidence.h"

#define SUGGEST_MAX (1024u * 1024u) /* bytes of text */

/* Both results are the caller's. Of a piece of evidence: */
struct json_t *suggest_of_claims(const struct evidence_format *f, const struct claims *c);
/* Of what a tool has computed for an image: the measurement in hex or base64, or JSON with keys
 * that are called like the policy's or like "PCR0", in any case and depth. Empty when it is
 * neither. */
struct json_t *suggest_of_text(const struct evidence_format *f, struct bytes text);
/* A key that is needed and has no value becomes a comment. */
void suggest_write(const struct evidence_format *f, const struct json_t *values, struct buf *out);

#endif
