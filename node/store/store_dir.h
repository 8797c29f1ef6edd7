/* store_dir: the folder of a store: whose it is, on which kind of disk, and one writer at a time. */
#ifndef ENFILADE_NODE_STORE_STORE_DIR_H
#define ENFILADE_NODE_STORE_STORE_DIR_H

#include "common/base/bytes.h"

/* Opens the folder, which must be the caller's with mode 0700; for writing it is locked until *ret_fd is closed, and
 * made when it is not there. LMDB does not work reliably on network file systems: there the folder is not made, and one
 * that is there is used with a warning in the log. ERR_STORAGE, with the remedy. */
MUST_CHECK int store_dir_open(const char *path, bool read_only, int *ret_fd, struct err *err);

#endif
