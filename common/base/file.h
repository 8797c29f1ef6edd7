/* file: files that hold a private key: read by their owner alone, and never overwritten; folders. (Other files:
 * yaml.h.)
 */
#ifndef ENFILADE_BASE_FILE_H
#define ENFILADE_BASE_FILE_H

#include "common/base/secret.h"

#define FILE_PRIVATE_MAX 8192u /* bytes */

/* The whole file. It must be a plain file (a FIFO does not hang the caller) which nobody but its owner may touch,
 * or a credential of systemd. *ret_uid, unless NULL, is that owner, for callers who want it to be themselves.
 * ERR_NOT_FOUND, ERR_IO, ERR_CONFIG (not plain, others may read or write it, empty, larger than FILE_PRIVATE_MAX),
 * ERR_NOMEM; the text names the file and the remedy. */
MUST_CHECK int file_read_private(const char *path, struct secret **ret_text, unsigned *ret_uid, struct err *err);
/* The same for a workload's key, which its group may read too if it belongs to root. */
MUST_CHECK int file_read_workload_key(const char *path, struct secret **ret_text, unsigned *ret_uid, struct err *err);
/* Makes the file with mode 0600 and syncs it; what is there already stays. On an error no file is left. ERR_CONFIG
 * (there is one, or the path leads nowhere), ERR_IO. */
MUST_CHECK int file_write_private(const char *path, struct bytes text, struct err *err);
/* Writes "directory/name" to ret_path, which holds `size` bytes. If the path does not fit, ret_path is empty and the
 * result is ERR_CONFIG. */
MUST_CHECK int file_join(const char *directory, const char *name, char *ret_path, size_t size, struct err *err);
/* Makes the folder, unless it is there. ERR_CONFIG, ERR_IO as file_fault says. */
MUST_CHECK int file_make_folder(const char *path, unsigned mode, struct err *err);
/* Removes a file, or a directory with all that it contains, as far as it can. It follows no symbolic link, and does not
 * enter another file system. */
void file_remove_tree(const char *path);
/* What errno means when `path` cannot be `doing` ("read", "written", …): ERR_CONFIG for what the user can mend (a path
 * that leads nowhere, a folder, a mode), with the remedy; else ERR_IO. Returns the code. */
int file_fault(const char *path, int error, const char *doing, struct err *err);
/* Makes the names in the folder of this path durable, as after a rename or link. ERR_IO. */
MUST_CHECK int file_sync_folder(const char *path, struct err *err);
/* Descriptors 0, 1 and 2 that are closed become /dev/null, so that no socket gets their number: libuv ends a process
 * that closes one of them. In the wrong direction: whoever reads or writes there fails as before. ERR_IO. */
MUST_CHECK int file_hold_standard(struct err *err);

#endif
