/* grpc_server: moves bytes between connections and their grpc_sessions. */
#include "orchestrator/bridge/grpc_server.h"
#include "common/base/secret.h"
#include "common/http/wiped_heap.h"
#include "common/net/socket_path.h"
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#define UNSENT_MAX 4096u /* writes that wait; a peer that does not read its answers is disconnected */

struct connection {
    uv_pipe_t pipe;
    struct grpc_server *server;
    struct grpc_session *session;
    struct connection **slot; /* NULL if it was refused */
    size_t unsent_count;
};

struct grpc_server {
    uv_pipe_t listener;
    struct callers *callers;
    struct grpc_service service;
    struct connection *connections[GRPC_CONNECTIONS_MAX];
    char input[16384]; /* shared by all connections, because each piece is parsed at once */
};

struct output {
    uv_write_t write;
    char data[];
};

static void on_closed(uv_handle_t *handle)
{
    struct connection *c = handle->data;
    grpc_session_free(c->session);
    free(c);
}

static void disconnect(struct connection *c)
{
    if (uv_is_closing((uv_handle_t *)&c->pipe))
        return;
    if (c->slot != NULL)
        *c->slot = NULL;
    uv_close((uv_handle_t *)&c->pipe, on_closed);
}

static void on_written(uv_write_t *write, int status)
{
    struct connection *c = write->handle->data;
    c->unsent_count--;
    wiped_heap_free(write);
    if (status != 0)
        disconnect(c);
}

static int send_piece(struct connection *c, struct bytes piece)
{
    if (c->unsent_count >= UNSENT_MAX)
        return ERR_FULL;
    struct output *output = wiped_heap_alloc(sizeof(*output) + piece.len);
    if (output == NULL)
        return ERR_FULL;

    memcpy(output->data, piece.p, piece.len);
    uv_buf_t data = uv_buf_init(output->data, (unsigned)piece.len);
    if (uv_write(&output->write, (uv_stream_t *)&c->pipe, &data, 1, on_written) != 0) {
        wiped_heap_free(output);
        return ERR_IO;
    }

    c->unsent_count++;
    return 0;
}

static int flush(struct connection *c)
{
    for (;;) {
        struct bytes piece;
        TRY(grpc_session_output(c->session, &piece));
        if (piece.len == 0)
            return 0;
        TRY(send_piece(c, piece));
    }
}

static void on_alloc(uv_handle_t *handle, [[maybe_unused]] size_t suggested_len, uv_buf_t *ret)
{
    struct connection *c = handle->data;
    *ret = uv_buf_init(c->server->input, sizeof(c->server->input));
}

static void on_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *input)
{
    struct connection *c = stream->data;
    if (len < 0 || grpc_session_feed(c->session, BYTES(input->base, (size_t)len)) != 0 || flush(c) != 0)
        disconnect(c);
    if (len > 0)
        wipe(input->base, (size_t)len);
}

static bool admit(struct grpc_server *s, struct connection *c)
{
    struct ucred peer;
    socklen_t len = sizeof(peer);
    uv_os_fd_t fd = -1;
    struct err err = {0};
    if (uv_fileno((uv_handle_t *)&c->pipe, &fd) != 0 || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0 ||
        callers_check(s->callers, peer.uid, BYTES_NONE, &err) != 0)
        return false;

    for (size_t i = 0; i < GRPC_CONNECTIONS_MAX; i++)
        if (s->connections[i] == NULL) {
            c->slot = &s->connections[i];
            *c->slot = c;
            return true;
        }
    return false;
}

static bool start_session(struct grpc_server *s, struct connection *c, uv_stream_t *listener)
{
    if (uv_accept(listener, (uv_stream_t *)&c->pipe) != 0 || !admit(s, c))
        return false;
    if (grpc_session_new(&s->service, &c->session) != 0 || flush(c) != 0)
        return false;
    return uv_read_start((uv_stream_t *)&c->pipe, on_alloc, on_read) == 0;
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct grpc_server *s = listener->data;
    if (status != 0)
        return;

    struct connection *c = calloc(1, sizeof(*c));
    if (c == NULL)
        abort(); /* libuv would never report another connection, so a restart is the only remedy */

    (void)uv_pipe_init(listener->loop, &c->pipe, 0);
    c->pipe.data = c;
    c->server = s;

    if (!start_session(s, c, listener))
        disconnect(c);
}

static int listen_on(struct grpc_server *s, const char *path, struct err *err)
{
    TRY(socket_path_clear(path, "another program listens there; stop it or choose another path", err));
    int rc = uv_pipe_bind(&s->listener, path);
    if (rc == 0)
        rc = uv_pipe_chmod(&s->listener, UV_READABLE | UV_WRITABLE);
    if (rc == 0)
        rc = uv_listen((uv_stream_t *)&s->listener, 512, on_connection);

    if (rc == UV_EACCES) /* libuv reports ENOENT as EACCES here */
        return err_set(err, ERR_CONFIG, "%s: cannot create the socket; choose a directory that exists and is writable",
                       path);
    if (rc != 0)
        return err_set(err, ERR_CONFIG, "%s: %s", path, uv_strerror(rc));
    return 0;
}

int grpc_server_start(uv_loop_t *loop, const char *path, struct callers *callers, const struct grpc_service *service,
                      struct grpc_server **ret, struct err *err)
{
    struct grpc_server *s = wiped_heap_alloc(sizeof(*s));
    if (s == NULL)
        return err_nomem(err);

    (void)uv_pipe_init(loop, &s->listener, 0);
    s->listener.data = s;
    s->callers = callers;
    s->service = *service;

    int rc = listen_on(s, path, err);
    if (rc == 0)
        *ret = s;
    else
        grpc_server_stop(s);
    return rc;
}

void grpc_server_retry(struct grpc_server *s)
{
    for (size_t i = 0; i < GRPC_CONNECTIONS_MAX; i++) {
        struct connection *c = s->connections[i];
        if (c == NULL)
            continue;
        grpc_session_retry(c->session);
        if (flush(c) != 0)
            disconnect(c);
    }
}

static void on_listener_closed(uv_handle_t *handle)
{
    wiped_heap_free(handle->data);
}

void grpc_server_stop(struct grpc_server *s)
{
    for (size_t i = 0; i < GRPC_CONNECTIONS_MAX; i++)
        if (s->connections[i] != NULL)
            disconnect(s->connections[i]);
    uv_close((uv_handle_t *)&s->listener, on_listener_closed);
}
