/* printed: returns the text of a time, of bytes or of a format as a value, for one argument of a message.
 *
 *     warnings_add("it expires at %s", printed_time(d->expires_ms).text);
 *
 * Such a text lasts until the end of the statement, unless the struct is stored in a variable. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_PRINTED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_PRINTED_H

#include "common/documents/document.h"
#include "orchestrator/cli/description.h"

#define PRINTED_HEX_MAX 64u /* bytes */

struct printed {
    char text[2 * PRINTED_HEX_MAX + 1];
};

struct printed printed_time(uint64_t ms);      /* as clock_text writes it */
struct printed printed_hex(struct bytes data); /* not for secrets, because nothing wipes the text */

/* Begins a description. */
struct description printed_text(const char *format, ...) __attribute__((format(printf, 1, 2)));

const char *printed_secret(const struct document *envelope); /* its secret's name, or else its id; borrowed */

#endif
