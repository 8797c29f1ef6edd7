/* backup_file: converts between the directory of a key backup and the file that `tar -c key-backup | age` makes of it.
 *
 * That directory is in memory, so no key reaches a disk. Only the network's data and a move's store are in $TMPDIR or
 * /var/tmp, because they may be large, and hold no key. The directory has links to them. A child process deletes both
 * places and an unfinished file if the command is killed. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_FILE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_FILE_H

#include "common/base/options.h"
#include "orchestrator/client/path.h"
#include <sys/types.h>

#define BACKUP_FILE_OUTPUT "-" /* as a path: standard output */

struct backup_file {       /* Zero it first, and call backup_file_close also after a failure. */
    struct path directory; /* of the backup */
    struct path disk;      /* the temporary directory for BACKUP_DATA and BACKUP_STORE */

    struct path memory, part; /* the temporary directory for the rest, and the unfinished file */
    int out;                  /* the descriptor of that file or of standard output, or 0 */
    pid_t cleaner;
    int lifeline; /* the cleaner waits until this is closed */
};

/* Makes the empty directories, opens the output, and has age test the recipients. With BACKUP_FILE_OUTPUT, all that the
 * process prints from now on goes to standard error. ERR_USAGE if `path` is a terminal, or something that no backup may
 * replace. */
MUST_CHECK int backup_file_create(struct backup_file *f, const struct cli_list *recipients, const char *path,
                                  struct err *err);
/* Is the output a pipe or a socket? Only then can another program carry it away. */
bool backup_file_is_stream(const struct backup_file *f);
/* Gives the directory its links to what is in f->disk. */
MUST_CHECK int backup_file_link(const struct backup_file *f, struct err *err);
/* Encrypts the directory. `path` is the one of backup_file_create, or a name beside it. It is replaced only once the
 * new file is complete, and on the disk. The earlier file then gets the name keep_as, unless that is NULL. */
MUST_CHECK int backup_file_write(const struct backup_file *f, const struct cli_list *recipients, const char *path,
                                 const char *keep_as, struct err *err);
/* Decrypts `path` if it is a file. Otherwise it becomes f->directory itself. `identity` is a file of age, "-" or NULL.
 * ERR_USAGE without an identity, or if everybody can read it. ERR_INTEGRITY if it does not lead to a finished backup.
 */
MUST_CHECK int backup_file_open(struct backup_file *f, const char *path, const char *identity, struct err *err);
void backup_file_close(struct backup_file *f);

#endif
