/* agent_io: helpers for the agent's sockets and requests. */
#include "orchestrator/cli/agent/agent_io.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/log.h"
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

void agent_io_poll(struct agent_io_round *r, int fd, short events, agent_io_step step, void *arg)
{
    assert(r->count < AGENT_IO_POLLED_MAX);
    r->fds[r->count] = (struct pollfd){.fd = fd, .events = events};
    r->steps[r->count] = step;
    r->args[r->count++] = arg;
}

short agent_io_events(int fd)
{
    struct pollfd one = {.fd = fd, .events = POLLIN};
    if (poll(&one, 1, 0) != 1)
        one.revents = 0;
    return one.revents;
}

int agent_io_address(const char *folder, const char *name, struct sockaddr_un *ret, struct err *err)
{
    *ret = (struct sockaddr_un){.sun_family = AF_UNIX};
    int n = snprintf(ret->sun_path, sizeof(ret->sun_path), "%s/%s", folder, name);
    if (n < 0 || (size_t)n >= sizeof(ret->sun_path))
        return err_set(err, ERR_CONFIG, "%s/%s: too long for a socket: choose a shorter directory", folder, name);
    return 0;
}

int agent_io_listen(const struct sockaddr_un *at, unsigned mode, int *ret_fd, struct err *err)
{
    (void)unlink(at->sun_path);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && bind(fd, (const struct sockaddr *)at, sizeof(*at)) == 0 && chmod(at->sun_path, mode) == 0 &&
        listen(fd, AGENT_IO_CALLERS_MAX) == 0) {
        *ret_fd = fd;
        return 0;
    }

    int rc = file_fault(at->sun_path, errno, "made", err);
    if (fd >= 0)
        (void)close(fd);
    return rc;
}

static int conclude(struct enf_request *request, struct enf_secret **ret, struct err *err)
{
    const struct enf_result *r = enf_result_of(request);
    bool adds_id = r->denial_id[0] != '\0' && strstr(r->text, r->denial_id) == NULL;
    if (r->code != 0)
        return err_set(err, r->code, "%s%s%s", r->text, adds_id ? ", denial " : "", adds_id ? r->denial_id : "");

    struct enf_secret *secret = enf_take_secret(request);
    if (enf_secret_len(secret) == 0) {
        enf_secret_free(secret);
        return err_set(err, ERR_PAYLOAD, "the secret is empty: put another value");
    }
    *ret = secret;
    return 0;
}

int agent_io_walk(struct enf *e, const struct access_secret *s, struct enf_request **request, struct enf_secret **ret,
                  struct err *err)
{
    int rc;
    if (*request != NULL) {
        rc = enf_step(*request);
    } else {
        rc = enf_request_unseal(e, s->name, request);
        if (rc != 0)
            return err_set(err, rc, "%s", enf_error(NULL));
        (void)enf_set_wait(*request, s->wait_ms);
        rc = enf_start(*request);
    }

    if (rc == ENF_PENDING)
        return rc;

    rc = conclude(*request, ret, err);
    enf_request_free(*request);
    *request = NULL;
    return rc;
}

bool agent_io_grow_buffer(int fd, size_t len)
{
    int capacity = 2 * (int)SECRET_MAX;
    socklen_t size = sizeof(capacity);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &capacity, size);
    /* The kernel counts its own bookkeeping, too. */
    return getsockopt(fd, SOL_SOCKET, SO_SNDBUF, &capacity, &size) == 0 && (size_t)capacity >= len + len / 4;
}

bool agent_io_send(int fd, struct bytes data)
{
    return send(fd, data.p, data.len, MSG_NOSIGNAL | MSG_DONTWAIT) == (ssize_t)data.len;
}

/* journalctl trusts OBJECT_SYSTEMD_UNIT if root sends it. See systemd.journal-fields(7). */
void agent_io_log_for_unit(const char *unit, const char *text)
{
    static const struct sockaddr_un journal = {AF_UNIX, "/run/systemd/journal/socket"};
    if (getenv("JOURNAL_STREAM") == NULL || strpbrk(unit, "*?[") != NULL)
        return;

    CLEANUP(buf_done) struct buf entry = {.max = (size_t)4 * LOG_LINE_MAX};
    buf_str(&entry, "PRIORITY=3\nSYSLOG_IDENTIFIER=enfilade\nOBJECT_SYSTEMD_UNIT=");

    /* The name ends at a control character, because a newline in it would begin another field of the entry. */
    for (const char *c = unit; *c >= ' '; c++)
        buf_u8(&entry, (uint8_t)*c);
    buf_str(&entry, "\nMESSAGE=");
    buf_printable(&entry, bytes_str(text));
    buf_u8(&entry, '\n');

    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return;
    if (buf_ok(&entry))
        (void)!sendto(fd, entry.p, entry.len, MSG_NOSIGNAL, (const struct sockaddr *)&journal, sizeof(journal));
    (void)close(fd);
}
