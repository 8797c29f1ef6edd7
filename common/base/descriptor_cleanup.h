/* descriptor_cleanup: lets CLEANUP close a file descriptor, and CLEANUP_POINTER a directory stream.
 *
 *     CLEANUP(descriptor_close) int fd = open(path, O_RDONLY | O_CLOEXEC);
 *
 * A negative descriptor is left alone. Do not use it where a failure of close() must be reported. */
#ifndef ENFILADE_BASE_DESCRIPTOR_CLEANUP_H
#define ENFILADE_BASE_DESCRIPTOR_CLEANUP_H

#include "common/base/cleanup.h"
#include <dirent.h>
#include <unistd.h>

static inline void descriptor_close(const int *fd)
{
    if (*fd >= 0)
        (void)close(*fd);
}

DEFINE_CLEANUP_POINTER(DIR, closedir)

#endif
