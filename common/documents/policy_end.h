/* policy_end: distinguishes a policy's end date, which its author chose, from an expiry that renewals may postpone.
 *
 * The signed text marks an end date with a comment after the value of `expires`. Nodes ignore the
 * comment, and stop using the policy at that time. */
#ifndef ENFILADE_DOCUMENTS_POLICY_END_H
#define ENFILADE_DOCUMENTS_POLICY_END_H

#include "common/documents/document.h"

/* Does this text have a marked `expires`? */
bool policy_end_is_marked(struct bytes text);
/* Returns the end date, or 0 if the document is no policy or has none. */
uint64_t policy_end_ms(const struct document *d);

#endif
