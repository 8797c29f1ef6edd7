/* want_hints: defines the entries of a GetDocuments that shape the answer instead of naming a document.
 *
 * They have these words in place of a document type. A node that ignores them gives a correct answer all the same. */
#ifndef ENFILADE_COMMON_DIAL_WANT_HINTS_H
#define ENFILADE_COMMON_DIAL_WANT_HINTS_H

#include "common/documents/document.h"

#define WANT_HELD "held"         /* the client has the note with this digest, so it may be left out */
#define WANT_POLICIES "policies" /* with each envelope, send the policies that it depends on */
#define WANT_SECRET "secret"     /* send the envelope with this name, and its secret's record */

/* The digest covers the signatures too, because an owner may sign a policy after it was published. */
void want_hints_digest(const struct document *d, uint8_t ret[HASH_LEN]);

#endif
