/* bell: the socket of a stream, found by its two addresses and polled by the loop. */
#include "node/replication/carrier/bell.h"
#include <errno.h>
#include <netinet/in.h>
#include <nng/nng.h>
#include <stdlib.h>
#include <string.h>

/* After so many unused descriptors in a row no more are looked at: the kernel gives the lowest first. */
#define UNUSED_MAX 1024

struct bell {
    uv_poll_t poll;
    void (*rings)(void *arg, bool is_over);
    void *arg;
};

union socket_address {
    struct sockaddr any;
    struct sockaddr_in in;
    struct sockaddr_in6 in6;
};

static bool is_same(const union socket_address *a, const nng_sockaddr *b)
{
    if (a->any.sa_family == AF_INET && b->s_family == NNG_AF_INET)
        return a->in.sin_port == b->s_in.sa_port && a->in.sin_addr.s_addr == b->s_in.sa_addr;
    return a->any.sa_family == AF_INET6 && b->s_family == NNG_AF_INET6 && a->in6.sin6_port == b->s_in6.sa_port &&
           memcmp(&a->in6.sin6_addr, b->s_in6.sa_addr, sizeof(b->s_in6.sa_addr)) == 0;
}

/* errno is EBADF afterwards if fd is not open. */
static bool connects(int fd, const nng_sockaddr *here, const nng_sockaddr *there)
{
    union socket_address a = {.any.sa_family = AF_UNSPEC};
    socklen_t len = sizeof(a);
    errno = 0;
    if (getpeername(fd, &a.any, &len) != 0 || !is_same(&a, there))
        return false;
    len = sizeof(a);
    return getsockname(fd, &a.any, &len) == 0 && is_same(&a, here);
}

/* nng does not say which is its descriptor, but no two connections have the same ends. -1: not found.
 *
 * That is one system call for each open descriptor below it: with the 8,192 of the unit, about as much as the handshake
 * that came before. Only a member gets that far, and it can make this node shake hands as often anyway. */
static int find_socket(nng_stream *s)
{
    nng_sockaddr here, there;
    if (nng_stream_get_addr(s, NNG_OPT_LOCADDR, &here) != 0 || nng_stream_get_addr(s, NNG_OPT_REMADDR, &there) != 0)
        return -1;
    for (int fd = 0, unused = 0; unused < UNUSED_MAX; fd++) {
        if (connects(fd, &here, &there))
            return fd;
        unused = errno == EBADF ? unused + 1 : 0;
    }
    return -1;
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct bell *b = poll->data;
    b->rings(b->arg, status < 0 || (events & UV_DISCONNECT) != 0);
}

struct bell *loop_wakeup_new(uv_loop_t *loop, void *stream, void (*rings)(void *arg, bool is_over), void *arg)
{
    int fd = find_socket(stream);
    if (fd < 0)
        return NULL;
    struct bell *b = calloc(1, sizeof(*b));
    if (b == NULL || uv_poll_init(loop, &b->poll, fd) != 0) {
        free(b);
        return NULL;
    }
    b->poll.data = b;
    b->rings = rings;
    b->arg = arg;
    return b;
}

/* To start what is started would cost libuv two system calls. */
void bell_set(struct bell *b, bool is_on)
{
    if (!is_on)
        (void)uv_poll_stop(&b->poll);
    else if (!uv_is_active((uv_handle_t *)&b->poll))
        (void)uv_poll_start(&b->poll, UV_READABLE | UV_DISCONNECT, on_poll); /* fails only if fd is polled already */
}

static void on_closed(uv_handle_t *poll)
{
    free(poll->data);
}

void bell_free(struct bell *b)
{
    if (b != NULL)
        uv_close((uv_handle_t *)&b->poll, on_closed);
}
