/* printed: returns the text of a format as a value, for one argument of a message.
 *
 *     warnings_add("%s has expired", printed_text("policy %s", d->name).text);
 *
 * Such a text lasts until the end of the statement, unless the struct is stored in a variable. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_PRINTED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_PRINTED_H

#include "common/documents/document.h"
#include "orchestrator/cli/description.h"

/* Begins a description. */
struct description printed_text(const char *format, ...) __attribute__((format(printf, 1, 2)));

const char *printed_secret(const struct document *envelope); /* its secret's name, or else its id; borrowed */

#endif
