/* control: listens on the control socket. */
#include "node/operator/control.h"
#include "common/net/socket_path.h"
#include "node/operator/clients.h"
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#define PATH_BYTES 108u

struct control {
    uv_pipe_t listener;
    char path[PATH_BYTES];
    struct clients *clients;
    bool is_deaf; /* the next connection found no memory */
    void (*stopped)(void *arg);
    void *arg;
};

static void on_connection(uv_stream_t *listener, int status)
{
    struct control *o = listener->data;
    if (status == 0)
        o->is_deaf = clients_accept_local(o->clients, listener) == ERR_NOMEM;
}

void control_accept_again(struct control *o)
{
    if (o->is_deaf)
        on_connection((uv_stream_t *)&o->listener, 0);
}

size_t control_count_absent_signers(const struct control *o)
{
    return o != NULL ? clients_count_absent_signers(o->clients) : 0;
}

static int prepare(struct control *o, const struct request_context *context, struct err *err)
{
    const char *state = context->node->config->state;
    int len = snprintf(o->path, sizeof(o->path), "%s/control", state);
    if (len <= 0 || (size_t)len >= sizeof(o->path))
        return err_set(err, ERR_CONFIG, "field state: %s is too long to hold the control socket; choose a shorter path",
                       state);
    TRY(socket_path_clear(o->path, "another node is using this state directory; stop it first", err));

    if (clients_start(context, &o->clients) != 0)
        return err_nomem(err);
    return 0;
}

int control_start(uv_loop_t *loop, const struct request_context *context, struct control **ret, struct err *err)
{
    struct control *o = calloc(1, sizeof(*o));
    if (o == NULL)
        return err_nomem(err);

    int rc = prepare(o, context, err);
    if (rc != 0) {
        free(o);
        return rc;
    }

    (void)uv_pipe_init(loop, &o->listener, 0);
    o->listener.data = o;

    /* The socket has mode 0600 from the start, so no other user can connect to it in between. */
    mode_t before = umask(0177);
    rc = uv_pipe_bind(&o->listener, o->path);
    (void)umask(before);
    if (rc == 0)
        rc = uv_listen((uv_stream_t *)&o->listener, 16, on_connection);

    *ret = o; /* the handle is on the loop now: control_stop closes it also after a failure */
    if (rc != 0)
        return err_set(err, ERR_CONFIG, "%s: %s", o->path, uv_strerror(rc));
    return 0;
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct control *o = handle->data;
    clients_stop(o->clients, o->stopped, o->arg);
    free(o);
}

void control_stop(struct control *o, void (*stopped)(void *arg), void *arg)
{
    o->stopped = stopped;
    o->arg = arg;
    (void)unlink(o->path);
    uv_close((uv_handle_t *)&o->listener, on_listener_closed);
}
