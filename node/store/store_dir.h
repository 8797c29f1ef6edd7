/* store_dir: opens a store's directory after checking its owner, mode and file system. */
#ifndef ENFILADE_NODE_STORE_STORE_DIR_H
#define ENFILADE_NODE_STORE_STORE_DIR_H

#include "common/base/bytes.h"

/* The directory must belong to the caller and have mode 0700. For writing, it is created if necessary and locked until
 * *ret_fd is closed. LMDB is unreliable on network file systems, so there this function refuses to create the directory
 * and logs a warning if it already exists. Errors: ERR_STORAGE, with a message that gives the remedy. */
MUST_CHECK int store_dir_open(const char *path, bool read_only, int *ret_fd, struct err *err);

#endif
