/* backup_unpack: decrypts the file of a key backup, and divides its contents between two directories. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_UNPACK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_UNPACK_H

#include "common/base/err.h"

/* Puts BACKUP_DATA and BACKUP_STORE into the directory `large`, and everything else into `keys`. Both must be empty.
 * `identity` is a file of age, or "-". The directory in the archive may have any name, as one that was made by hand
 * has.
 *
 * Errors: ERR_INTEGRITY if the identity does not lead to a whole archive, and ERR_CONFIG if a program is missing, or a
 * directory cannot be written. */
MUST_CHECK int backup_unpack(const char *path, const char *identity, const char *keys, const char *large,
                             struct err *err);

#endif
