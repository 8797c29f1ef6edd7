/* count_bytes: counts what a program sends and receives over IPv4, and records its peak memory when it exits.
 *
 * The counts are 64-bit numbers, in the order of `enum count`, in the file $ENFILADE_BYTES/PID. They continue across an
 * exec, and forked children add to those of their parent. tests/lib/costs.py reads them. */
#undef _FORTIFY_SOURCE /* it would define read and recv in their headers */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

enum count { BYTES, WRITES, PEAK_KIB, COUNTS };

static _Atomic uint64_t *counts; /* NULL if this program is not counted */

__attribute__((constructor)) static void start(void)
{
    const char *directory = getenv("ENFILADE_BYTES");
    if (directory == NULL)
        return;

    char path[4096];
    (void)snprintf(path, sizeof(path), "%s/%ld", directory, (long)getpid());
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || ftruncate(fd, COUNTS * sizeof(*counts)) != 0)
        abort();

    void *shared = mmap(NULL, COUNTS * sizeof(*counts), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (shared == MAP_FAILED)
        abort();
    counts = shared;
    (void)close(fd);
}

/* The peak that wait4 reports would include the memory of the test, from before the exec. */
__attribute__((destructor)) static void record_peak(void)
{
    if (counts == NULL)
        return;
    FILE *status = fopen("/proc/self/status", "re");
    if (status == NULL)
        return;

    char line[256];
    while (fgets(line, sizeof(line), status) != NULL)
        if (strncmp(line, "VmHWM:", 6) == 0)
            counts[PEAK_KIB] = strtoull(line + 6, NULL, 10);
    (void)fclose(status);
}

static void add(int fd, ssize_t moved, unsigned writes)
{
    if (counts == NULL || moved <= 0)
        return;

    const int saved = errno;
    int domain = 0;
    socklen_t len = sizeof(domain);
    if (getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &len) == 0 && domain == AF_INET) {
        counts[BYTES] += (uint64_t)moved;
        counts[WRITES] += writes;
    }
    errno = saved;
}

#define COUNTED(writes, name, parameters, arguments)                                                                   \
    ssize_t name parameters                                                                                            \
    {                                                                                                                  \
        static void *_Atomic found;                                                                                    \
        if (found == NULL)                                                                                             \
            found = dlsym(RTLD_NEXT, #name);                                                                           \
        void *symbol = found;                                                                                          \
        __typeof__(name) *real = NULL;                                                                                 \
        memcpy(&real, &symbol, sizeof(real));                                                                          \
        const ssize_t moved = real arguments;                                                                          \
        add(fd, moved, writes);                                                                                        \
        return moved;                                                                                                  \
    }

COUNTED(0, read, (int fd, void *buf, size_t nbytes), (fd, buf, nbytes))
COUNTED(0, readv, (int fd, const struct iovec *iovec, int count), (fd, iovec, count))
COUNTED(0, recv, (int fd, void *buf, size_t n, int flags), (fd, buf, n, flags))
COUNTED(0, recvmsg, (int fd, struct msghdr *message, int flags), (fd, message, flags))
COUNTED(1, write, (int fd, const void *buf, size_t n), (fd, buf, n))
COUNTED(1, writev, (int fd, const struct iovec *iovec, int count), (fd, iovec, count))
COUNTED(1, send, (int fd, const void *buf, size_t n, int flags), (fd, buf, n, flags))
COUNTED(1, sendmsg, (int fd, const struct msghdr *message, int flags), (fd, message, flags))
