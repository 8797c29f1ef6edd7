/* unplug: preloaded into a node, breaks some of its TCP connections while the file $ENFILADE_UNPLUG exists.
 *
 * If the file begins with "w", the connections on the port for workloads break. Otherwise all others do, so the node is
 * cut off from its peers. A connection breaks when the node next reads from it. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define WORKLOAD_PORT 7600

static bool is_broken(int fd)
{
    const char *path = getenv("ENFILADE_UNPLUG");
    struct sockaddr_in own = {0};
    socklen_t len = sizeof(own);
    char mode = '\0';
    if (path == NULL || getsockname(fd, (struct sockaddr *)&own, &len) != 0 || own.sin_family != AF_INET)
        return false;
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return false;
    bool has_mode = syscall(SYS_read, file, &mode, 1) == 1;
    (void)close(file);
    errno = ECONNRESET;
    return has_mode && (mode == 'w') == (ntohs(own.sin_port) == WORKLOAD_PORT);
}

ssize_t read(int fd, void *buf, size_t nbytes)
{
    return is_broken(fd) ? -1 : syscall(SYS_read, fd, buf, nbytes);
}

ssize_t readv(int fd, const struct iovec *iovec, int count)
{
    return is_broken(fd) ? -1 : syscall(SYS_readv, fd, iovec, count);
}
