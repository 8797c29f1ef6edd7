/* path: file names as values. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PATH_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PATH_H

#include "common/base/err.h"
#include <limits.h>

struct path {
    char text[PATH_MAX]; /* "": none. A name that is too long becomes "", which no call can open */
};

struct path path_in(const char *folder, const char *name); /* an absolute name stays as it is */
bool path_exists(const char *folder, const char *name);
bool path_is_file(const char *path); /* a regular file, not a pipe or a terminal */
bool path_is_directory(const char *path);
bool path_is_empty_directory(const char *path);
/* For a configuration file in `folder`: relative if it lies below. Borrowed from p. */
const char *path_from(const char *folder, const struct path *p);
/* flock() on a folder, until *ret_fd is closed. ERR_BUSY (with LOCK_NB), file_fault's. */
MUST_CHECK int path_lock(const char *folder, int how, int *ret_fd, struct err *err);
/* A small file without secrets, atomically. */
MUST_CHECK int path_copy(const char *from, const char *to, struct err *err);

#endif
