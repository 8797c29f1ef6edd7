/* path: file paths that can be passed by value, and small operations on them. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_PATH_H
#define ENFILADE_ORCHESTRATOR_CLIENT_PATH_H

#include "common/base/err.h"
#include <limits.h>

struct path {
    char text[PATH_MAX]; /* "" means none; a path that is too long becomes "", which cannot be opened */
};

struct path path_in(const char *directory, const char *name); /* an absolute name is returned unchanged */
struct path path_in_sysfs(const char *name);                  /* in /sys, or in $ENFILADE_SYSFS if that is set */
bool path_exists(const char *directory, const char *name);
bool path_is_file(const char *path); /* a regular file, not a pipe or a terminal */
bool path_is_directory(const char *path);
bool path_is_empty_directory(const char *path);
/* Returns p relative to the directory if it is inside it, for use in a configuration file. Borrowed from p. */
const char *path_from(const char *directory, const struct path *p);
/* Calls flock() on a directory. The lock is held until *ret_fd is closed. Errors: ERR_BUSY with LOCK_NB, and those
 * of file_fault. */
MUST_CHECK int path_lock(const char *directory, int how, int *ret_fd, struct err *err);
/* Creates a directory and those above it, as far as they are missing. The errors are those of file_make_folder. */
MUST_CHECK int path_make_directories(const char *directory, unsigned mode, struct err *err);
/* Atomically copies a small file that holds no secret. */
MUST_CHECK int path_copy(const char *from, const char *to, struct err *err);

#endif
