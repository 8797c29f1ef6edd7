/* leaves: a file that is mapped, and made anew when it is full. */
#include "orchestrator/admin/commands/audit/leaves.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define ROOM_MIN 4096u

static int make_file(uint64_t len)
{
    const char *tmp = getenv("TMPDIR");
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%.4000s/enfilade-leaves-XXXXXX", tmp != NULL ? tmp : "/tmp");
    int fd = mkstemp(path);
    if (fd < 0)
        return -1;
    (void)unlink(path);
    int failed = posix_fallocate(fd, 0, (off_t)len); /* a full disk is found here, not by a signal later */
    if (failed == 0)
        return fd;
    (void)close(fd);
    errno = failed;
    return -1;
}

int leaves_reserve(struct leaves *l, uint64_t count, struct err *err)
{
    uint64_t room = l->room > 0 ? l->room : ROOM_MIN;
    while (room < count && room < INT64_MAX / (2 * HASH_LEN))
        room *= 2;
    if (l->at != NULL && room == l->room)
        return 0;
    int fd = make_file(room * HASH_LEN);
    void *at = fd >= 0 ? mmap(NULL, room * HASH_LEN, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0) : MAP_FAILED;
    int why = errno;
    if (fd >= 0)
        (void)close(fd);
    if (at == MAP_FAILED)
        return err_set(err, ERR_IO, "cannot create a temporary file for the hashes of %llu entries: %s",
                       (unsigned long long)count, strerror(why));
    if (l->at != NULL)
        memcpy(at, l->at, l->room * HASH_LEN);
    leaves_done(l);
    *l = (struct leaves){at, room};
    return 0;
}

void leaves_done(struct leaves *l)
{
    if (l->at != NULL)
        (void)munmap(l->at, l->room * HASH_LEN);
    *l = (struct leaves){0};
}
