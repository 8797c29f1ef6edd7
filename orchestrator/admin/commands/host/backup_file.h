/* backup_file: converts between the directory of a key backup and the file that `tar -c key-backup | age` makes of it.
 *
 * That directory is in memory, so no key reaches a disk. Only its link `data` leads to $TMPDIR or /var/tmp, because the
 * network's data may be large, and holds no key. A child process deletes both if the command is killed. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_FILE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_FILE_H

#include "common/base/options.h"
#include "orchestrator/client/path.h"
#include <sys/types.h>

struct backup_file {       /* Zero it first, and call backup_file_close also after a failure. */
    struct path directory; /* of the backup */

    struct path memory, disk; /* the temporary directories */
    pid_t cleaner;
    int lifeline; /* the cleaner waits until this is closed */
};

/* Makes a directory that has only an empty `data`. ERR_USAGE if `path` is something that no backup may replace. */
MUST_CHECK int backup_file_create(struct backup_file *f, const char *path, struct err *err);
/* Encrypts the directory. `path` is replaced only once the new file is complete, and on the disk. The earlier
 * file then gets the name keep_as, unless that is NULL. */
MUST_CHECK int backup_file_write(const struct backup_file *f, const struct cli_list *recipients, const char *path,
                                 const char *keep_as, struct err *err);
/* Decrypts `path` if it is a file. Otherwise it becomes f->directory itself. `identity` is a file of age, "-" or NULL.
 * ERR_USAGE without an identity, ERR_INTEGRITY if that does not lead to a finished backup. */
MUST_CHECK int backup_file_open(struct backup_file *f, const char *path, const char *identity, struct err *err);
void backup_file_close(struct backup_file *f);

#endif
