/* suggest: derives reference values and writes them as the YAML of a factor.
 *
 * The values are a JSON object whose keys are those of a policy. The caller frees it. */
#ifndef ENFILADE_EVIDENCE_SUGGEST_H
#define ENFILADE_EVIDENCE_SUGGEST_H

#include "common/evidence/evidence.h"

#define SUGGEST_MAX (1024u * 1024u) /* bytes of text */

/* Derives values from the claims of a piece of evidence. */
struct json_t *suggest_of_claims(const struct evidence_format *f, const struct claims *c);
/* Derives values from a tool's output for an image. That is a measurement in hex or base64, or JSON with keys named
 * like the policy's or like "PCR0", in any case and at any depth. The object is empty for any other input. */
struct json_t *suggest_of_text(const struct evidence_format *f, struct bytes text);
/* A required key that has no value is written as a comment. */
void suggest_write(const struct evidence_format *f, const struct json_t *values, struct buf *out);

#endif
