/* control: a loop of its own per question. */
#include "orchestrator/client/control.h"
#include "common/base/cleanup.h"
#include "common/net/conn.h"
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

struct asking {
    const struct message *question;
    enum message_type expected;
    struct message *answer;
    struct err err;
};

static void on_ready(struct conn *c, void *arg)
{
    struct asking *a = arg;
    if (conn_send(c, a->question, &a->err) != 0)
        conn_abort(c, a->err.code, a->err.text);
    else
        conn_deadline(c, CONTROL_MS, "waiting for the node's answer");
}

static void on_message(struct conn *c, void *arg, struct message *m)
{
    struct asking *a = arg;
    if (m->type == a->expected && a->answer == NULL) {
        a->answer = m;
        conn_close(c);
        return;
    }
    if (m->type == MESSAGE_DENY) {
        int code = m->deny.code <= UINT32_MAX ? err_from_wire((unsigned)m->deny.code) : ERR_INTERNAL;
        err_plain(&a->err, code);
    }
    message_free(m);
    conn_close(c);
}

static void on_close(struct conn *, void *arg, const struct err *why)
{
    struct asking *a = arg;
    if (a->answer == NULL && a->err.code == 0)
        err_set(&a->err, why->code != 0 ? why->code : ERR_CLOSED, "%s",
                why->text[0] != '\0' ? why->text : "the node closed the connection");
}

static bool allowed(void *arg, enum message_type type)
{
    const struct asking *a = arg;
    return type == a->expected || type == MESSAGE_DENY;
}

static const struct conn_events events = {on_ready, on_message, on_close, allowed};

/* A socket's address has room for about 100 bytes, so a longer path goes through a descriptor of its directory. */
static int dial(uv_loop_t *loop, const char *path, struct asking *a)
{
    struct conn *conn;
    char directory[PATH_MAX], shorter[PATH_MAX];
    const char *name = strrchr(path, '/');
    int rc = conn_dial_unix(loop, path, &events, a, &conn);
    if (rc != ERR_TOO_LONG || name == NULL)
        return rc;
    (void)snprintf(directory, sizeof(directory), "%.*s", (int)(name - path), path);
    const int fd = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return rc;
    (void)snprintf(shorter, sizeof(shorter), "/proc/self/fd/%d%s", fd, name);
    rc = conn_dial_unix(loop, shorter, &events, a, &conn);
    (void)close(fd);
    return rc;
}

int control_ask(const char *socket_path, const struct message *question, enum message_type expected,
                struct message **ret_answer, struct err *err)
{
    struct asking a = {.question = question, .expected = expected};
    uv_loop_t loop;
    if (uv_loop_init(&loop) != 0)
        return err_set(err, ERR_NOMEM, "no event loop");
    int rc = dial(&loop, socket_path, &a);
    if (rc != 0)
        err_plain(&a.err, rc);
    sighandler_t before = signal(SIGPIPE, SIG_IGN); /* a node may close before it has read the question */
    uv_run(&loop, UV_RUN_DEFAULT);
    (void)signal(SIGPIPE, before);
    uv_loop_close(&loop);
    if (a.answer != NULL) {
        *ret_answer = a.answer;
        return 0;
    }
    return err_set(err, a.err.code, "%s: %s", socket_path, a.err.text);
}

struct message *control_get(const char *socket_path, enum message_type type, enum message_type expected,
                            struct err *err)
{
    struct message question = {.type = type}, *answer = NULL;
    return control_ask(socket_path, &question, expected, &answer, err) == 0 ? answer : NULL;
}

uint64_t control_status_version(const char *socket_path)
{
    CLEANUP_POINTER(message_free)
    struct message *m = control_get(socket_path, MESSAGE_STATUS_GET, MESSAGE_STATUS, &(struct err){0});
    for (size_t i = 0; m != NULL && i < m->status.documents.count; i++)
        if (bytes_is(m->status.documents.at[i].type, "status"))
            return m->status.documents.at[i].version;
    return 0;
}
