/* systemd_sockets: walks the chain while a reader is queued, and accepts the connection only when the secret is
 * ready. */
#include "orchestrator/cli/agent/systemd_sockets.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/log.h"
#include "orchestrator/cli/agent/agent_protocol.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#define OVERFLOW_BYTES ((size_t)16 << 20) /* systemd.exec(5): a unit's credentials have 1 MiB at most */
#define OVERFLOW_TIMEOUT_S 20

struct kind {
    const char *folder, *key; /* the sockets' directory, and the key in agent.yaml */
    const char *mark;         /* in the reader's own address: "\0RANDOM/unit/UNIT/ID", "\0RANDOM/cryptsetup/VOLUME" */
};
static const struct kind credential = {"credentials", "units", "/unit/"}, disk = {"disks", "disks", "/cryptsetup/"};

struct systemd_socket {
    struct enf *e;
    const struct access_secret *secret;
    const struct kind *kind;
    const struct access_names *readers;
    struct sockaddr_un address;
    int fd; /* -1 if it must be recreated */
    struct enf_request *request;
    uint64_t until_ms; /* when the queued reader has waited long enough; monotonic */
    int pause;         /* a timer between a refusal and the next attempt, or -1 */
};

struct systemd_sockets {
    struct systemd_socket at[2 * ACCESS_SECRETS_MAX];
    size_t count;
};

struct reader_name {
    char name[sizeof(struct sockaddr_un)];
};

/* ---- who reads */

/* Returns the unit or volume name from the reader's address, or "" if the reader is not systemd. Any process can choose
 * such an address, so only root and the agent's own user are believed. */
static struct reader_name identify(int fd, const struct kind *kind)
{
    struct reader_name r = {""};
    struct ucred peer;
    socklen_t peer_len = sizeof(peer);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &peer_len) != 0 || (peer.uid != 0 && peer.uid != geteuid()))
        return r;

    struct sockaddr_un from = {0};
    socklen_t from_len = sizeof(from) - 1; /* keeps the name NUL-terminated */
    if (getpeername(fd, (struct sockaddr *)&from, &from_len) != 0 || from.sun_path[0] != '\0')
        return r;

    struct bytes name = agent_protocol_reader(from.sun_path + 1, kind->mark, kind == &credential);
    if (name.len > 0)
        memcpy(r.name, name.p, name.len);
    return r;
}

/* Accepts the first queued reader that is still connected. Returns -1 if there is none. */
static int accept_living(const struct systemd_socket *d)
{
    int fd;
    while ((fd = accept4(d->fd, NULL, NULL, SOCK_CLOEXEC)) >= 0 && (agent_io_events(fd) & POLLHUP) != 0)
        (void)close(fd);
    return fd;
}

/* ---- refusals */

/* The only way to fail a credential after accept is to send more than systemd allows. It then disconnects. */
static void overflow_credential(int fd)
{
    static const uint8_t nothing[4096];
    const struct timeval timeout = {.tv_sec = OVERFLOW_TIMEOUT_S};
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
    for (size_t sent = 0; sent < OVERFLOW_BYTES; sent += sizeof(nothing))
        if (send(fd, nothing, sizeof(nothing), MSG_NOSIGNAL) != (ssize_t)sizeof(nothing))
            break;
}

static void refuse_accepted(const struct systemd_socket *d, int fd, const struct reader_name *r, const char *why)
{
    char text[LOG_LINE_MAX];
    bool is_known = r->name[0] != '\0';
    if (d->kind == &credential)
        overflow_credential(fd);

    (void)snprintf(text, sizeof(text), "secret '%s' is refused to %s: %s", d->secret->name,
                   is_known ? r->name : "a reader that is not systemd", why);
    log_error("%s", text);
    if (d->kind == &credential && is_known)
        agent_io_log_for_unit(r->name, text);
}

/* We cannot identify a queued reader without accepting it, so the error is logged for every unit that may have the
 * secret. */
static void refuse_queued(struct systemd_socket *d, const char *why)
{
    char text[LOG_LINE_MAX];
    (void)snprintf(text, sizeof(text), "secret '%s' is not delivered, so %s: %s", d->secret->name,
                   d->kind == &disk ? "the disk needs its passphrase" : "the unit that asked for it does not start",
                   why);
    log_error("%s", text);

    if (d->kind == &disk) {
        for (int fd; (fd = accept_living(d)) >= 0;)
            (void)close(fd);
        return;
    }

    /* Closing the listener resets the queued connections, which makes their units fail. */
    for (unsigned i = 0; i < d->readers->count; i++)
        agent_io_log_for_unit(d->readers->at[i], text);
    (void)close(d->fd);
    d->fd = -1;
}

/* ---- delivery */

/* If we were killed between accept and send, the reader would silently get an empty secret. Do as little as possible
 * there. */
static void deliver(const struct systemd_socket *d, const struct enf_secret *secret)
{
    struct bytes data = BYTES(enf_secret_data(secret), enf_secret_len(secret));
    char why[128];
    int fd = accept_living(d);
    if (fd < 0) {
        log_warn("secret '%s': the reader disconnected before the secret was ready", d->secret->name);
        return;
    }

    struct reader_name r = identify(fd, d->kind);
    if (r.name[0] == '\0' || !access_is_named(d->readers, r.name)) {
        (void)snprintf(why, sizeof(why), "it is not among the secret's `%s` in agent.yaml", d->kind->key);
        refuse_accepted(d, fd, &r, why);
    } else if (!agent_io_grow_buffer(fd, data.len) || !agent_io_send(fd, data)) {
        refuse_accepted(d, fd, &r, "it could not be sent at once: is net.core.wmem_max below 212992?");
    } else {
        log_info("secret '%s', version %llu, went to %s", d->secret->name,
                 (unsigned long long)enf_secret_generation(secret), r.name);
    }

    (void)close(fd);
}

/* ---- attempts */

static void end_pause(struct systemd_socket *d)
{
    if (d->pause >= 0)
        (void)close(d->pause);
    d->pause = -1;
}

/* The reader stays queued during a pause, so that a host boots by itself once the administrators have admitted it. */
static void pause_or_refuse(struct systemd_socket *d, const struct err *why)
{
    const uint64_t retry_s = d->secret->retry_s;
    const bool has_time = retry_s > 0 && clock_system_monotonic_ms() + retry_s * 1000 < d->until_ms;
    if (has_time && err_exit(why->code) == EXIT_DENIED)
        d->pause = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);

    const struct itimerspec once = {.it_value.tv_sec = (time_t)retry_s};
    if (d->pause >= 0 && timerfd_settime(d->pause, 0, &once, NULL) == 0) {
        log_warn("secret '%s' is requested again in %u s: %s", d->secret->name, (unsigned)retry_s, why->text);
        return;
    }
    end_pause(d);
    refuse_queued(d, why->text);
}

static void socket_step(void *arg)
{
    struct systemd_socket *d = arg;
    const uint64_t at_ms = clock_system_monotonic_ms();
    if (d->request == NULL && d->pause < 0)
        d->until_ms = at_ms + d->secret->wait_ms;
    end_pause(d);

    struct access_secret wanted = *d->secret;
    wanted.wait_ms = d->until_ms > at_ms ? d->until_ms - at_ms : 0;

    struct enf_secret *secret = NULL;
    struct err err = {0};
    int rc = agent_io_walk(d->e, &wanted, &d->request, &secret, &err);
    if (rc == 0)
        deliver(d, secret);
    else if (rc != ENF_PENDING)
        pause_or_refuse(d, &err);
    enf_secret_free(secret);
}

/* ---- all sockets */

/* The slashes in a secret's name become directories. */
static int make_parents(const struct sockaddr_un *socket_at, size_t from, struct err *err)
{
    struct sockaddr_un parent = *socket_at;
    for (char *slash = strchr(parent.sun_path + from, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        TRY(file_make_folder(parent.sun_path, 0700, err));
        *slash = '/';
    }
    return 0;
}

static bool is_parent(const char *path, const char *other)
{
    size_t len = strlen(path);
    return strncmp(path, other, len) == 0 && other[len] == '/';
}

static int check_paths(const struct systemd_sockets *all, const struct systemd_socket *d, struct err *err)
{
    for (const struct systemd_socket *o = all->at; o < all->at + all->count; o++)
        if (is_parent(o->address.sun_path, d->address.sun_path) || is_parent(d->address.sun_path, o->address.sun_path))
            return err_set(err, ERR_CONFIG,
                           "the secrets '%s' and '%s' cannot both have a socket, because one name is a directory of "
                           "the other: rename one",
                           o->secret->name, d->secret->name);
    return 0;
}

static int add(struct systemd_sockets *all, struct systemd_socket d, const char *sockets, struct err *err)
{
    struct sockaddr_un folder;
    if (d.readers->count == 0)
        return 0;

    TRY(agent_io_address(sockets, d.kind->folder, &folder, err));
    TRY(agent_io_address(folder.sun_path, d.secret->name, &d.address, err));
    TRY(check_paths(all, &d, err));

    TRY(make_parents(&d.address, strlen(folder.sun_path), err));
    TRY(agent_io_listen(&d.address, 0600, &d.fd, err));
    d.pause = -1;
    all->at[all->count++] = d;
    return 0;
}

static int add_all(struct systemd_sockets *all, struct enf *e, const struct access *a, struct err *err)
{
    for (size_t i = 0; i < a->count; i++) {
        const struct access_secret *s = &a->secrets[i];
        TRY(add(all, (struct systemd_socket){.e = e, .secret = s, .kind = &credential, .readers = &s->units},
                a->sockets, err));
        TRY(add(all, (struct systemd_socket){.e = e, .secret = s, .kind = &disk, .readers = &s->disks}, a->sockets,
                err));
    }
    return 0;
}

int systemd_sockets_open(struct enf *e, const struct access *a, struct systemd_sockets **ret, struct err *err)
{
    struct systemd_sockets *all = calloc(1, sizeof(*all));
    if (all == NULL)
        return err_nomem(err);

    int rc = add_all(all, e, a, err);
    if (rc == 0)
        *ret = all;
    else
        systemd_sockets_close(all);
    return rc;
}

void systemd_sockets_close(struct systemd_sockets *all)
{
    if (all == NULL)
        return;

    for (size_t i = 0; i < all->count; i++) {
        struct systemd_socket *d = &all->at[i];
        (void)unlink(d->address.sun_path);
        if (d->fd >= 0 && (agent_io_events(d->fd) & POLLIN) != 0)
            refuse_queued(d, "the agent was stopped");
        if (d->fd >= 0)
            (void)close(d->fd);
        end_pause(d);
        enf_request_free(d->request);
    }
    free(all);
}

int systemd_sockets_poll(struct systemd_sockets *all, struct agent_io_round *r, struct err *err)
{
    for (size_t i = 0; i < all->count; i++) {
        struct systemd_socket *d = &all->at[i];
        if (d->fd < 0)
            TRY(agent_io_listen(&d->address, 0600, &d->fd, err));
        const int idle_fd = d->pause >= 0 ? d->pause : d->fd;
        agent_io_poll(r, d->request != NULL ? enf_fd(d->request) : idle_fd, POLLIN, socket_step, d);
    }
    return 0;
}
