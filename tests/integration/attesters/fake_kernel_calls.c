/* fake_kernel_calls: preloaded, it hands system calls on files below $ENFILADE_GUEST to fake_kernel.py.
 *
 * A question is "CALL PATH\n" and data, an answer one byte of errno and data. */
#undef _FORTIFY_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

#define NSM_IOCTL_RAW 0xc0200a00u

static uint8_t answer[100000];
static _Thread_local int written = -1; /* an attribute that is open for writing */
static char attribute[2 * PATH_MAX];

static bool is_guests(const char *path)
{
    const char *top = getenv("ENFILADE_GUEST");
    return top != NULL && strncmp(path, top, strlen(top)) == 0;
}

static bool is_guests_fd(int fd, char path[PATH_MAX])
{
    char link[32];
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    memset(path, 0, PATH_MAX);
    return readlink(link, path, PATH_MAX - 1) > 0 && is_guests(path);
}

/* The length of the answer's data, or -1 and errno. */
static ssize_t ask(const char *call, const char *path, void *data, size_t len)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    char head[3 * PATH_MAX];
    (void)snprintf(to.sun_path, sizeof(to.sun_path), "%s/socket", getenv("ENFILADE_GUEST"));
    (void)snprintf(head, sizeof(head), "%s %s\n", call, path);
    struct iovec question[] = {{head, strlen(head)}, {data, len}};
    int fd = socket(AF_UNIX, SOCK_SEQPACKET, 0);
    if (connect(fd, (struct sockaddr *)&to, sizeof(to)) != 0 || writev(fd, question, 2) < 0)
        abort();
    ssize_t n = read(fd, answer, sizeof(answer));
    if (n < 1)
        abort();
    (void)syscall(SYS_close, fd);
    errno = answer[0];
    return answer[0] != 0 ? -1 : n - 1;
}

int mkdir(const char *path, mode_t mode)
{
    return is_guests(path) ? (int)ask("mkdir", path, NULL, 0) : mkdirat(AT_FDCWD, path, mode);
}

int openat(int folder, const char *name, int flags, ...)
{
    char path[PATH_MAX];
    va_list more;
    va_start(more, flags);
    mode_t mode = (flags & O_CREAT) != 0 ? va_arg(more, mode_t) : 0;
    va_end(more);
    if (!is_guests_fd(folder, path))
        return (int)syscall(SYS_openat, folder, name, flags, mode);
    (void)snprintf(attribute, sizeof(attribute), "%s/%s", path, name);
    bool writes = (flags & O_ACCMODE) != O_RDONLY;
    ssize_t len = ask(writes ? "open" : "read", attribute, NULL, 0);
    if (len < 0)
        return -1;
    int fd = memfd_create(name, 0);
    if (pwrite(fd, answer + 1, (size_t)len, 0) != len)
        abort();
    if (writes)
        written = fd;
    return fd;
}

/* As configfs takes a binary attribute: now, and without telling an error. */
int close(int fd)
{
    if (fd >= 0 && fd == written) {
        uint8_t data[4096];
        written = -1;
        (void)ask("write", attribute, data, (size_t)pread(fd, data, sizeof(data), 0));
    }
    return (int)syscall(SYS_close, fd);
}

int ioctl(int fd, unsigned long request, ...)
{
    char path[PATH_MAX];
    va_list more;
    va_start(more, request);
    uint64_t *raw = va_arg(more, uint64_t *);
    va_end(more);
    if (request != NSM_IOCTL_RAW || !is_guests_fd(fd, path))
        return (int)syscall(SYS_ioctl, fd, request, raw);
    ssize_t len = ask("ioctl", path, (void *)(uintptr_t)raw[0], raw[1]);
    if (len < 0)
        return -1;
    if ((uint64_t)len < raw[3])
        raw[3] = (uint64_t)len;
    memcpy((void *)(uintptr_t)raw[2], answer + 1, raw[3]);
    return 0;
}
