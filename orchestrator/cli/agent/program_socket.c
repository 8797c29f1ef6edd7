/* program_socket: accept, judge, walk, answer. */
#include "orchestrator/cli/agent/program_socket.h"
#include "common/base/log.h"
#include "common/base/yaml.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ONE_USER_MAX 32 /* connections at once */
#define QUESTION_MS 10000
#define GROUPS_MAX 1024   /* who has more is known by his user and first group alone */
#define STRANGERS_TOLD 10 /* a minute: the journal drops all lines of a service that says too much */

struct caller {
    struct program_socket *all;
    int fd; /* -1: a free place */
    struct ucred peer;
    uint64_t until_ms;
    char line[NAME_MAX_LEN + 2];
    size_t len;
    const struct access_secret *secret; /* once he may have it */
    struct enf_request *request;
};

struct program_socket {
    struct enf *e;
    const struct access *access;
    struct sockaddr_un address;
    int fd;
    uint64_t minute, strangers; /* refused in that minute */
    struct caller at[AGENT_IO_CALLERS_MAX];
};

static bool may_have(const struct caller *c, const struct access_secret *s)
{
    gid_t groups[GROUPS_MAX];
    socklen_t len = sizeof(groups);
    if (access_has_id(&s->users, c->peer.uid) || access_has_id(&s->groups, c->peer.gid))
        return true;
    if (s->groups.count == 0 || getsockopt(c->fd, SOL_SOCKET, SO_PEERGROUPS, groups, &len) != 0)
        return false;
    for (size_t i = 0; i < len / sizeof(groups[0]); i++)
        if (access_has_id(&s->groups, groups[i]))
            return true;
    return false;
}

static void hang_up(struct caller *c)
{
    enf_request_free(c->request);
    (void)close(c->fd);
    *c = (struct caller){.all = c->all, .fd = -1};
}

static bool is_worth_telling(const struct caller *c)
{
    struct program_socket *all = c->all;
    uint64_t minute = agent_io_now_ms() / 60000;
    if (c->secret != NULL)
        return true;
    if (all->minute != minute)
        all->strangers = 0;
    all->minute = minute;
    if (++all->strangers == STRANGERS_TOLD + 1)
        log_warn("more callers are refused in this minute, and not listed");
    return all->strangers <= STRANGERS_TOLD;
}

static void refuse(struct caller *c, int code, const char *why)
{
    struct buf line;
    if (is_worth_telling(c))
        log_warn("user %u, process %d gets no secret: %s", c->peer.uid, c->peer.pid, why);
    buf_init(&line, PROGRAM_SOCKET_LINE_MAX);
    buf_printf(&line, "error %u ", err_wire(code));
    buf_printable(&line, bytes_str(why));
    buf_u8(&line, '\n');
    (void)agent_io_send(c->fd, buf_view(&line));
    buf_done(&line);
    hang_up(c);
}

static void deliver(struct caller *c, const struct enf_secret *secret)
{
    struct bytes data = BYTES(enf_secret_data(secret), enf_secret_len(secret));
    char head[32];
    (void)snprintf(head, sizeof(head), "ok %zu\n", data.len);
    if (!agent_io_grow_buffer(c->fd, data.len)) {
        refuse(c, ERR_CONFIG, "the secret cannot be sent at once: raise net.core.wmem_max to 212992");
        return;
    }
    if (agent_io_send(c->fd, bytes_str(head)) && agent_io_send(c->fd, data))
        log_info("secret '%s', generation %llu, went to user %u, process %d", c->secret->name,
                 (unsigned long long)enf_secret_generation(secret), c->peer.uid, c->peer.pid);
    hang_up(c);
}

/* 0: c->secret is set. ENF_PENDING: more must come. */
static int read_question(struct caller *c, struct err *err)
{
    ssize_t n = recv(c->fd, c->line + c->len, sizeof(c->line) - c->len, 0);
    if (n < 0 && errno == EAGAIN)
        return ENF_PENDING;
    c->len += n > 0 ? (size_t)n : 0;
    char *end = memchr(c->line, '\n', c->len);
    if (end == NULL && n > 0 && c->len < sizeof(c->line))
        return ENF_PENDING;
    if (end == NULL || !name_ok(BYTES(c->line, (size_t)(end - c->line))))
        return err_set(err, ERR_USAGE, "send the name of a secret, and a newline");
    *end = '\0';
    const struct access_secret *s = access_find(c->all->access, c->line);
    if (s == NULL || !may_have(c, s)) /* the same words: which secrets there are is not his business */
        return err_set(err, ERR_POLICY, "agent.yaml gives user %u no secret '%s'", c->peer.uid, c->line);
    c->secret = s;
    return 0;
}

static void caller_step(void *arg)
{
    struct caller *c = arg;
    struct enf_secret *secret = NULL;
    struct err err = {0};
    if (c->fd < 0)
        return;
    if ((agent_io_events(c->fd) & POLLHUP) != 0) {
        hang_up(c);
        return;
    }
    int rc = c->secret == NULL ? read_question(c, &err) : 0;
    if (rc == 0)
        rc = agent_io_walk(c->all->e, c->secret, &c->request, &secret, &err);
    if (rc == 0)
        deliver(c, secret);
    else if (rc != ENF_PENDING)
        refuse(c, rc, err.text);
    enf_secret_free(secret);
}

/* Who may have nothing gets no place, and nobody gets all. */
static void seat(struct program_socket *all, struct caller *c)
{
    struct caller *place = NULL;
    size_t his = 0;
    bool is_named = false;
    for (size_t i = 0; i < all->access->count && !is_named; i++)
        is_named = may_have(c, &all->access->secrets[i]);
    for (size_t i = 0; i < AGENT_IO_CALLERS_MAX; i++) {
        if (all->at[i].fd < 0)
            place = &all->at[i];
        else if (all->at[i].peer.uid == c->peer.uid)
            his++;
    }
    if (!is_named)
        refuse(c, ERR_POLICY, "agent.yaml names neither this user nor one of its groups");
    else if (place == NULL || his >= ONE_USER_MAX)
        refuse(c, ERR_BUSY, "too many callers are waiting: try again");
    else
        *place = *c;
}

static void on_connection(void *arg)
{
    struct program_socket *all = arg;
    struct caller c = {.all = all, .until_ms = agent_io_now_ms() + QUESTION_MS};
    socklen_t len = sizeof(c.peer);
    c.fd = accept4(all->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (c.fd < 0)
        return;
    if (getsockopt(c.fd, SOL_SOCKET, SO_PEERCRED, &c.peer, &len) == 0)
        seat(all, &c);
    else
        hang_up(&c);
}

int program_socket_open(struct enf *e, const struct access *a, struct program_socket **ret, struct err *err)
{
    struct program_socket *all = calloc(1, sizeof(*all));
    if (all == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    all->e = e;
    all->access = a;
    for (size_t i = 0; i < AGENT_IO_CALLERS_MAX; i++)
        all->at[i] = (struct caller){.all = all, .fd = -1};
    int rc = agent_io_address(a->sockets, PROGRAM_SOCKET_NAME, &all->address, err);
    if (rc == 0)
        rc = agent_io_listen(&all->address, 0666, &all->fd, err);
    if (rc == 0)
        *ret = all;
    else
        free(all);
    return rc;
}

void program_socket_close(struct program_socket *all)
{
    if (all == NULL)
        return;
    (void)unlink(all->address.sun_path);
    (void)close(all->fd);
    for (size_t i = 0; i < AGENT_IO_CALLERS_MAX; i++)
        if (all->at[i].fd >= 0)
            refuse(&all->at[i], ERR_UNAVAILABLE, "the agent was stopped");
    free(all);
}

void program_socket_poll(struct program_socket *all, struct agent_io_round *r)
{
    uint64_t now_ms = agent_io_now_ms();
    for (size_t i = 0; i < AGENT_IO_CALLERS_MAX; i++) {
        struct caller *c = &all->at[i];
        if (c->fd >= 0 && c->secret == NULL && now_ms > c->until_ms)
            refuse(c, ERR_DEADLINE, "no question came");
        if (c->fd >= 0)
            agent_io_poll(r, c->fd, c->secret == NULL ? POLLIN : 0, caller_step, c);
        if (c->request != NULL)
            agent_io_poll(r, enf_fd(c->request), POLLIN, caller_step, c);
    }
    agent_io_poll(r, all->fd, POLLIN, on_connection, all);
}
