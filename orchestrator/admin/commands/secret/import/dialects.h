/* dialects: finds the lines of a dotenv file that Docker Compose, python-dotenv or npm's dotenv read differently from
 * orchestrator/fields. It does no I/O.
 *
 * The rules come from running those programs, and tests/integration/names/dotenv_test.py compares with them. A rule may
 * refuse a line on which they happen to agree. What one program alone makes of a byte order mark, of Windows line ends
 * or of a comment after an empty value is no difference, because no author of such a file means that. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_DIALECTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_DIALECTS_H

#include "common/base/bytes.h"
#include "common/base/err.h"

/* ERR_CONFIG, with a text that says how to write the first such line, and has the numbers of the next ones. */
MUST_CHECK int dialects_check(struct bytes text, struct err *err);

#endif
