/* build_file: converts a file with a build statement into a file of collateral. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_BUILDS_BUILD_FILE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_BUILDS_BUILD_FILE_H

#include "common/base/bytes.h"

/* Replaces the content of `file` if it is a statement, and leaves any other file alone. It undoes what an editor or
 * mail program may have changed. Errors: those of build_statement_peek and build_statement_verify. */
MUST_CHECK int build_file_wrap(const char *path, struct buf *file, struct err *err);

#endif
