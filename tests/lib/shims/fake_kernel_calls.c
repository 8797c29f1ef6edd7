/* fake_kernel_calls: preloaded, it hands system calls on files below $ENFILADE_GUEST to fake_kernel.py.
 *
 * A question is "CALL PATH\n" and data, an answer one byte of errno and data. */
#undef _FORTIFY_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/sev-guest.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

#define NSM_IOCTL_RAW 0xc0200a00u

static _Thread_local uint8_t answer[100000];
static _Thread_local int written = -1; /* an attribute that is open for writing */
static _Thread_local char attribute[2 * PATH_MAX];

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
    int fd = (int)syscall(SYS_memfd_create, name, 0);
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

/* ---- devices */

static int ask_module(const char *path, uint64_t *raw)
{
    ssize_t len = ask("ioctl", path, (void *)(uintptr_t)raw[0], raw[1]);
    if (len < 0)
        return -1;
    if ((uint64_t)len < raw[3])
        raw[3] = (uint64_t)len;
    memcpy((void *)(uintptr_t)raw[2], answer + 1, raw[3]);
    return 0;
}

/* It uses the kernel's own structures. The answer holds the firmware's response, and then the certificates. */
static int ask_firmware(const char *path, const struct snp_guest_request_ioctl *x)
{
    struct snp_ext_report_req *request = (void *)(uintptr_t)x->req_data;
    const size_t response_len = sizeof(struct snp_report_resp);
    if (x->msg_version == 0 || request->certs_len % 4096 != 0 || request->certs_len > 16384) {
        errno = EINVAL;
        return -1;
    }
    ssize_t len = ask("report", path, &request->data, sizeof(request->data));
    if (len < 0)
        return -1;
    if ((size_t)len < response_len || (size_t)len - response_len > request->certs_len)
        abort();
    memcpy((void *)(uintptr_t)x->resp_data, answer + 1, response_len);
    memcpy((void *)(uintptr_t)request->certs_address, answer + 1 + response_len, (size_t)len - response_len);
    return 0;
}

int ioctl(int fd, unsigned long request, ...)
{
    char path[PATH_MAX];
    va_list more;
    va_start(more, request);
    void *argument = va_arg(more, void *);
    va_end(more);
    if ((request != NSM_IOCTL_RAW && request != SNP_GET_EXT_REPORT) || !is_guests_fd(fd, path))
        return (int)syscall(SYS_ioctl, fd, request, argument);
    return request == NSM_IOCTL_RAW ? ask_module(path, argument) : ask_firmware(path, argument);
}

/* The TPM is a socket. Like the real device it can be open only once, because all its clients bind the same name. */
static int open_tpm(const char *path)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX}, name = to;
    (void)snprintf(to.sun_path, sizeof(to.sun_path), "%s", path);
    (void)snprintf(name.sun_path + 1, sizeof(name.sun_path) - 1, "%s", path);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 ||
        (bind(fd, (struct sockaddr *)&name, sizeof(name)) == 0 && connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0))
        return fd;
    int error = errno == EADDRINUSE ? EBUSY : errno;
    (void)syscall(SYS_close, fd);
    errno = error;
    return -1;
}

int open(const char *path, int flags, ...)
{
    va_list more;
    va_start(more, flags);
    mode_t mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(more, mode_t) : 0;
    va_end(more);
    if (is_guests(path) && strcmp(strrchr(path, '/'), "/tpm0") == 0)
        return open_tpm(path);
    return (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}
int open64(const char *path, int flags, ...) __attribute__((alias("open")));

/* ---- what differs under Gramine */

static bool is_gramine(void)
{
    char path[PATH_MAX];
    const char *top = getenv("ENFILADE_GUEST");
    (void)snprintf(path, sizeof(path), "%s/attestation", top != NULL ? top : "/dev/null");
    return faccessat(AT_FDCWD, path, F_OK, 0) == 0;
}

int access(const char *path, int mode)
{
    return strcmp(path, "/dev/attestation") == 0 && is_gramine() ? 0 : faccessat(AT_FDCWD, path, mode, 0);
}

int prctl(int option, ...)
{
    unsigned long a[4];
    va_list more;
    va_start(more, option);
    for (size_t i = 0; i < 4; i++)
        a[i] = va_arg(more, unsigned long);
    va_end(more);
    if (!is_gramine())
        return (int)syscall(SYS_prctl, option, a[0], a[1], a[2], a[3]);
    errno = ENOSYS;
    return -1;
}

int madvise(void *at, size_t len, int advice)
{
    if (advice != MADV_DONTDUMP || !is_gramine())
        return (int)syscall(SYS_madvise, at, len, advice);
    errno = ENOSYS;
    return -1;
}

int memfd_create(const char *name, unsigned flags)
{
    if (!is_gramine())
        return (int)syscall(SYS_memfd_create, name, flags);
    errno = ENOSYS;
    return -1;
}
