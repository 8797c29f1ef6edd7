/* env_file: writes a file for `enfilade run --env-file` that maps each imported key to its secret. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_ENV_FILE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_ENV_FILE_H

#include "orchestrator/admin/commands/secret/import/entries.h"

/* Returns ERR_CONFIG if `run` would refuse the file, or if the path holds a file that env_file_write did not write.
 * Also ERR_IO, ERR_NOMEM. */
MUST_CHECK int env_file_check(const char *path, const struct entries *entries, bool skips_empty, struct err *err);
/* An empty entry becomes an empty variable, unless skips_empty is set. It keeps the file's other variables. Errors:
 * those of file_write. */
MUST_CHECK int env_file_write(const char *path, const struct entries *entries, bool skips_empty, struct err *err);

#endif
