/* value_check: recognises the values that programs would read otherwise than their user means. It changes no byte.
 *
 * Those are white space alone, one line of text with a final newline, and a dotenv file that `secret import` refuses.
 * A line may end with a newline if it is a JSON object or array, or KEY=VALUE, because programs read its fields. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_VALUE_CHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_VALUE_CHECK_H

#include "common/base/bytes.h"
#include "common/base/err.h"

/* With this path, a user has stdin stored unchecked. Callers read their descriptor, because the path cannot be opened
 * if that is a socket, or another user's pipe. */
#define VALUE_CHECK_UNCHECKED_STDIN "/dev/stdin"

/* For a whole value from stdin. `file_option` is the command's option that names a file. ERR_USAGE, ERR_NOMEM. */
MUST_CHECK int value_check_stdin(struct bytes value, const char *file_option, struct err *err);
/* For a whole value that was stored from a named file: prints the same objections as a warning. */
void value_check_warn_of_file(struct bytes value);
void value_check_warn_of_byte_order_mark(struct bytes value);

#endif
