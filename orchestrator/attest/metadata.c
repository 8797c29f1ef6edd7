/* metadata: as much of HTTP/1.1 (RFC 9112) as one answer in JSON takes. */
#include "orchestrator/attest/metadata.h"
#include "common/base/yaml.h"
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REQUEST_MAX 4096

int metadata_init(struct metadata *m, const char *address, struct err *err)
{
    char host[INET_ADDRSTRLEN] = "";
    size_t len = strcspn(address, ":");
    uint64_t port = 80;
    *m = (struct metadata){address, {.sin_family = AF_INET}};
    if (len < sizeof(host))
        memcpy(host, address, len);
    if (inet_pton(AF_INET, host, &m->address.sin_addr) != 1 ||
        (address[len] == ':' && text_u64(address + len + 1, "", 1, UINT16_MAX, &port, NULL) != 0))
        return err_set(err, ERR_CONFIG, "service: '%s' must be IPV4 or IPV4:PORT", address);
    m->address.sin_port = htons((uint16_t)port);
    return 0;
}

/* ---- the answer is text, so a NUL ends it */

static const char *header(const char *answer, const char *body, const char *line)
{
    const char *at = strcasestr(answer, line);
    return at != NULL && at < body ? at + strlen(line) : NULL;
}

static bool take_chunks(const char *at, struct buf *out)
{
    for (;;) {
        char *end = NULL;
        size_t len = strtoul(at, &end, 16);
        const char *data = strstr(end, "\r\n");
        if (end == at || data == NULL || len > METADATA_ANSWER_MAX)
            return false;
        if (len == 0)
            return true;
        if (strnlen(data, len + 4) < len + 4)
            return false;
        buf_put(out, BYTES(data + 2, len));
        at = data + len + 4;
    }
}

/* false: it is not whole yet. */
static bool take_body(const char *answer, bool closed, struct buf *out)
{
    const char *gap = strstr(answer, "\r\n\r\n");
    if (gap == NULL)
        return false;
    const char *body = gap + 4, *length = header(answer, gap, "\nContent-Length:");
    if (header(answer, gap, "\nTransfer-Encoding:") != NULL)
        return take_chunks(body, out);
    size_t len = length != NULL ? strtoul(length, NULL, 10) : strlen(body);
    if (length != NULL ? strlen(body) < len : !closed)
        return false;
    buf_put(out, BYTES(body, len));
    return true;
}

static int check_status(const char *answer, struct err *err)
{
    unsigned long status = strtoul(answer + strcspn(answer, " "), NULL, 10);
    if (strncmp(answer, "HTTP/1.", 7) != 0)
        return err_set(err, ERR_UNAVAILABLE, "its answer is not HTTP");
    return status == 200 ? 0 : err_set(err, ERR_UNAVAILABLE, "HTTP status %lu", status);
}

/* ---- the socket */

static int await(int fd, short event, const struct limit *limit, struct err *err)
{
    struct pollfd p = {.fd = fd, .events = event};
    do {
        TRY(limit_check(limit, err));
    } while (poll(&p, 1, LIMIT_TICK_MS) <= 0);
    return 0;
}

static int check(ssize_t result, struct err *err)
{
    if (result >= 0 || errno == EINPROGRESS || errno == EAGAIN)
        return 0;
    return err_set(err, ERR_UNAVAILABLE, "%s", strerror(errno));
}

static int call(int fd, const struct metadata *m, struct bytes request, const struct limit *limit,
                struct err *err)
{
    TRY(check(connect(fd, (const struct sockaddr *)&m->address, sizeof(m->address)), err));
    for (size_t sent = 0; sent < request.len;) {
        TRY(await(fd, POLLOUT, limit, err));
        ssize_t n = send(fd, request.p + sent, request.len - sent, MSG_NOSIGNAL);
        TRY(check(n, err));
        sent += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

static int receive(int fd, const struct limit *limit, struct buf *answer, struct buf *out,
                   struct err *err)
{
    for (size_t before = out->len;; out->len = before) {
        uint8_t block[4096];
        TRY(await(fd, POLLIN, limit, err));
        ssize_t n = recv(fd, block, sizeof(block), 0);
        TRY(check(n, err));
        buf_put(answer, BYTES(block, n > 0 ? (size_t)n : 0));
        const char *text = buf_cstr(answer);
        if (text == NULL)
            return err_set(err, ERR_UNAVAILABLE, "its answer is too long");
        if (take_body(text, n == 0, out))
            return check_status(text, err);
        if (n == 0)
            return err_set(err, ERR_UNAVAILABLE, "its answer is cut off");
    }
}

int metadata_ask(const struct metadata *m, const char *path, const char *json,
                 const struct limit *limit, struct buf *out, struct err *err)
{
    struct buf request, answer;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return err_set(err, ERR_UNAVAILABLE, "no socket: %s", strerror(errno));
    buf_init(&request, REQUEST_MAX);
    buf_init(&answer, METADATA_ANSWER_MAX);
    buf_printf(&request, "%s %s HTTP/1.1\r\nHost: %s\r\nMetadata: true\r\nConnection: close\r\n",
               json != NULL ? "POST" : "GET", path, m->name);
    if (json != NULL)
        buf_printf(&request, "Content-Type: application/json\r\nContent-Length: %zu\r\n",
                   strlen(json));
    buf_printf(&request, "\r\n%s", json != NULL ? json : "");
    int rc = buf_ok(&request) ? call(fd, m, buf_view(&request), limit, err)
                              : err_set(err, ERR_NOMEM, "out of memory");
    if (rc == 0)
        rc = receive(fd, limit, &answer, out, err);
    (void)close(fd);
    buf_done(&request);
    buf_done(&answer);
    return rc != 0 ? err_wrap(err, rc, "service %s%s", m->name, path) : 0;
}
