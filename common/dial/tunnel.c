/* tunnel: connects to the proxy, writes the request and reads the response.
 *
 * It polls a socket of its own, because libuv's streams cannot connect to a vsock address. */
#include "common/dial/tunnel.h"
#include "common/base/secret.h"
#include "common/dial/connect_reply.h"
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include <linux/vm_sockets.h> /* needs sys/socket.h */

#define REQUEST_MAX 4096u

struct tunnel {
    int fd;
    bool is_vsock;
    uv_poll_t poll;
    uv_timer_t timer;
    unsigned handles; /* that are not closed yet */
    struct buf request;
    size_t sent;
    struct connect_reply reply;
    tunnel_done done;
    void *arg;
};

static void on_closed(uv_handle_t *handle)
{
    struct tunnel *t = handle->data;
    if (--t->handles > 0)
        return;

    if (t->request.p != NULL)
        wipe(t->request.p, t->request.len);
    buf_done(&t->request);
    free(t);
}

void tunnel_cancel(struct tunnel *t)
{
    if (t == NULL)
        return;
    uv_close((uv_handle_t *)&t->poll, on_closed);
    uv_close((uv_handle_t *)&t->timer, on_closed);
    if (t->fd >= 0)
        (void)close(t->fd);
}

/* Hands the socket over, unless there is an error. */
static void finish(struct tunnel *t, const struct err *err)
{
    int fd = err == NULL ? t->fd : -1;
    if (err == NULL)
        t->fd = -1;
    tunnel_cancel(t);
    t->done(t->arg, fd, err);
}

static int explain(int error, bool is_vsock, struct err *err)
{
    if (is_vsock && (error == EAFNOSUPPORT || error == ENODEV))
        return err_set(err, ERR_UNAVAILABLE, "this machine has no vsock device: is it an enclave or a VM?");
    if (is_vsock && error == ECONNRESET) /* vsock's way to refuse a connection */
        return err_set(err, ERR_CLOSED, "the connection was reset: is the relay running on the parent?");
    bool has_no_route = error == ENETUNREACH || error == ENETDOWN || error == EHOSTUNREACH || error == EADDRNOTAVAIL;
    return err_set(err, has_no_route ? ERR_UNAVAILABLE : ERR_CLOSED, "%s", uv_strerror(uv_translate_sys_error(error)));
}

static int check_transfer(const struct tunnel *t, ssize_t result, struct err *err)
{
    return result >= 0 || errno == EAGAIN || errno == EINTR ? 0 : explain(errno, t->is_vsock, err);
}

static int send_request(struct tunnel *t, struct err *err)
{
    ssize_t n = send(t->fd, t->request.p + t->sent, t->request.len - t->sent, MSG_NOSIGNAL);
    t->sent += n > 0 ? (size_t)n : 0;
    return check_transfer(t, n, err);
}

static int receive_reply(struct tunnel *t, struct err *err)
{
    char input[1024];
    ssize_t n = recv(t->fd, input, sizeof(input), 0);
    if (n == 0)
        return err_set(err, ERR_CLOSED, "it closed the connection without a response");
    if (n > 0 && connect_reply_feed(&t->reply, BYTES(input, (size_t)n), err) != 0)
        return err->code = ERR_CLOSED; /* the node is unavailable, and has done nothing wrong */
    return check_transfer(t, n, err);
}

static int pending_error(const struct tunnel *t, struct err *err)
{
    int error = 0;
    socklen_t len = sizeof(error);
    (void)getsockopt(t->fd, SOL_SOCKET, SO_ERROR, &error, &len);
    return explain(error != 0 ? error : ECONNRESET, t->is_vsock, err);
}

static void on_poll(uv_poll_t *poll, int status, [[maybe_unused]] int events)
{
    struct tunnel *t = poll->data;
    struct err why = {0};

    int rc;
    if (t->sent == t->request.len)
        rc = receive_reply(t, &why); /* also after an error, because a refusal may have arrived before it */
    else if (status < 0)
        rc = pending_error(t, &why);
    else
        rc = send_request(t, &why);

    if (rc != 0 || t->reply.is_open)
        finish(t, rc != 0 ? &why : NULL);
    else
        (void)uv_poll_start(poll, t->sent < t->request.len ? UV_WRITABLE : UV_READABLE, on_poll);
}

static void on_late(uv_timer_t *timer)
{
    const struct err why = {ERR_DEADLINE, "no response in time"};
    finish(timer->data, &why);
}

static void write_request(const struct tunnel_order *o, struct buf *out)
{
    buf_init(out, REQUEST_MAX);
    buf_printf(out, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n", o->target, o->target);
    if (o->credentials[0] != '\0') {
        buf_str(out, "Proxy-Authorization: Basic ");
        buf_base64(out, bytes_str(o->credentials));
        buf_str(out, "\r\n");
    }
    buf_str(out, "\r\n");
}

static socklen_t length_of(const struct sockaddr *a)
{
    if (a->sa_family == AF_VSOCK)
        return sizeof(struct sockaddr_vm);
    return a->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
}

static int start_connecting(const struct tunnel_order *o, int *ret_fd, struct err *err)
{
    int fd = socket(o->at->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && (o->from == NULL || bind(fd, o->from, length_of(o->from)) == 0) &&
        (connect(fd, o->at, length_of(o->at)) == 0 || errno == EINPROGRESS)) {
        *ret_fd = fd;
        return 0;
    }

    int rc = explain(errno, o->at->sa_family == AF_VSOCK, err);
    if (fd >= 0)
        (void)close(fd);
    return rc;
}

int tunnel_start(uv_loop_t *loop, const struct tunnel_order *order, tunnel_done done, void *arg, struct tunnel **ret,
                 struct err *err)
{
    int fd = -1;
    TRY(start_connecting(order, &fd, err));

    struct tunnel *t = calloc(1, sizeof(*t));
    if (t == NULL || uv_poll_init_socket(loop, &t->poll, fd) != 0) {
        free(t);
        (void)close(fd);
        return err_nomem(err);
    }

    (void)uv_timer_init(loop, &t->timer);
    t->poll.data = t;
    t->timer.data = t;
    t->fd = fd;
    t->is_vsock = order->at->sa_family == AF_VSOCK;
    t->handles = 2;
    t->done = done;
    t->arg = arg;

    write_request(order, &t->request);
    if (!buf_ok(&t->request)) {
        tunnel_cancel(t);
        return err_nomem(err);
    }

    (void)uv_poll_start(&t->poll, UV_WRITABLE, on_poll);
    (void)uv_timer_start(&t->timer, on_late, order->limit_ms, 0);
    *ret = t;
    return 0;
}
