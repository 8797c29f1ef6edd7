/* fake_vsock: preloaded, it turns every vsock socket into a unix socket in $ENFILADE_VSOCK.
 *
 * All listeners belong to the parent, whose CID is 3. No call reaches the kernel's vsock. Without the variable, the
 * machine has no vsock. */
#undef _GNU_SOURCE /* with it, glibc declares the addresses as transparent unions */
#define _DEFAULT_SOURCE 1
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include <linux/vm_sockets.h> /* needs sys/socket.h */

#define PARENT_CID 3u

static int fail(int error)
{
    errno = error;
    return -1;
}

int socket(int family, int type, int protocol)
{
    if (family == AF_VSOCK && getenv("ENFILADE_VSOCK") == NULL)
        return fail(EAFNOSUPPORT);
    return (int)syscall(SYS_socket, family == AF_VSOCK ? AF_UNIX : family, type, protocol);
}

static int call(long number, int fd, const struct sockaddr *address, socklen_t len)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    struct sockaddr_vm vm;
    if (len < sizeof(vm))
        return fail(EINVAL);
    memcpy(&vm, address, sizeof(vm));
    (void)snprintf(to.sun_path, sizeof(to.sun_path), "%s/vsock-%u-%u", getenv("ENFILADE_VSOCK"),
                   number == SYS_bind ? PARENT_CID : vm.svm_cid, vm.svm_port);
    return (int)syscall(number, fd, &to, sizeof(to));
}

int bind(int fd, const struct sockaddr *address, socklen_t len)
{
    if (address->sa_family != AF_VSOCK)
        return (int)syscall(SYS_bind, fd, address, len);
    return call(SYS_bind, fd, address, len);
}

/* Like vsock, it reports a missing listener as a reset, and never finishes at once on a non-blocking socket. */
int connect(int fd, const struct sockaddr *address, socklen_t len)
{
    if (address->sa_family != AF_VSOCK)
        return (int)syscall(SYS_connect, fd, address, len);
    if (call(SYS_connect, fd, address, len) != 0)
        return fail(errno == ENOENT || errno == ECONNREFUSED ? ECONNRESET : errno);
    return (fcntl(fd, F_GETFL) & O_NONBLOCK) != 0 ? fail(EINPROGRESS) : 0;
}
