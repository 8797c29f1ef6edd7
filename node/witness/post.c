/* post: a socket of ours under OpenSSL's BIOs; http-parser reads the answer.
 *
 * OpenSSL's own HTTP client drops the body of an answer 409, which says where the witness stands. */
#include "node/witness/post.h"
#include "common/base/clock.h"
#include <errno.h>
#include <http_parser.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define LOOK_MS 50      /* at `stop` */
#define CONNECT_MS 3000 /* for an address that has others behind it */

struct exchange {
    const struct witness_peer *to;
    const atomic_bool *stop;
    uint64_t until_ms;
    int fd;
    SSL *tls; /* bio's, or NULL */
    BIO *bio;
    struct buf *body;
};

static uint64_t now_ms(void)
{
    struct clock c = clock_system();
    return c.monotonic_ms(c.arg);
}

static int await(const struct exchange *x, short event, uint64_t until_ms, struct err *err)
{
    struct pollfd p = {.fd = x->fd, .events = event};
    do {
        if (atomic_load(x->stop))
            return err_set(err, ERR_CLOSED, "the node is stopping");
        if (now_ms() >= until_ms)
            return err_set(err, ERR_DEADLINE, "no answer within %u s", POST_MS / 1000);
    } while (poll(&p, 1, LOOK_MS) <= 0);
    return 0;
}

/* ---- connecting */

static int connect_to(struct exchange *x, const struct addrinfo *a, struct err *err)
{
    int error = 0;
    socklen_t len = sizeof(error);
    uint64_t soon_ms = now_ms() + CONNECT_MS;
    if (x->fd >= 0)
        (void)close(x->fd);
    x->fd = socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (x->fd < 0 || (connect(x->fd, a->ai_addr, a->ai_addrlen) != 0 && errno != EINPROGRESS))
        return err_set(err, ERR_UNAVAILABLE, "%s", strerror(errno));
    TRY(await(x, POLLOUT, a->ai_next != NULL && soon_ms < x->until_ms ? soon_ms : x->until_ms, err));
    if (getsockopt(x->fd, SOL_SOCKET, SO_ERROR, &error, &len) != 0)
        error = errno;
    return error == 0 ? 0 : err_set(err, ERR_UNAVAILABLE, "%s", strerror(error));
}

static int dial(struct exchange *x, struct err *err)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct addrinfo *all = NULL;
    int rc = getaddrinfo(x->to->url.host, x->to->url.port, &hints, &all);
    if (rc != 0)
        return err_set(err, ERR_UNAVAILABLE, "%s", gai_strerror(rc));
    rc = ERR_UNAVAILABLE;
    for (const struct addrinfo *a = all; a != NULL && rc != 0 && rc != ERR_CLOSED; a = a->ai_next)
        rc = connect_to(x, a, err);
    freeaddrinfo(all);
    TRY(rc);
    x->bio = BIO_new_socket(x->fd, BIO_NOCLOSE);
    return x->bio != NULL ? 0 : err_set(err, ERR_NOMEM, "out of memory");
}

static bool expect_host(SSL *tls, const char *host)
{
    char name[WITNESS_URL_MAX + 1];
    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), host) == 1)
        return true;
    memcpy(name, host, strlen(host) + 1);
    return SSL_set1_host(tls, name) == 1 && SSL_set_tlsext_host_name(tls, name) == 1;
}

static int add_tls(struct exchange *x, struct err *err)
{
    const char *ca = x->to->ca;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    if (context == NULL || SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) != 1 ||
        (ca != NULL ? SSL_CTX_load_verify_file(context, ca) : SSL_CTX_set_default_verify_paths(context)) != 1) {
        SSL_CTX_free(context);
        return err_set(err, ERR_TLS, "no certificates to trust in %s", ca != NULL ? ca : "the system's store");
    }
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    BIO *layer = BIO_new_ssl(context, 1);
    SSL_CTX_free(context);
    if (layer == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    x->bio = BIO_push(layer, x->bio);
    (void)BIO_get_ssl(layer, &x->tls);
    return expect_host(x->tls, x->to->url.host) ? 0 : err_set(err, ERR_TLS, "TLS: not a host's name");
}

/* ---- the exchange */

/* After a read or write that moved nothing. */
static int go_on(const struct exchange *x, struct err *err)
{
    if (BIO_should_retry(x->bio))
        return await(x, BIO_should_read(x->bio) ? POLLIN : POLLOUT, x->until_ms, err);
    long verdict = x->tls != NULL ? SSL_get_verify_result(x->tls) : X509_V_OK;
    if (verdict != X509_V_OK)
        return err_set(err, ERR_TLS, "its certificate: %s; see `ca`", X509_verify_cert_error_string(verdict));
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    return err_set(err, ERR_UNAVAILABLE, "%s", reason != NULL ? reason : "it closed the connection");
}

static int send_request(const struct exchange *x, const char *path, struct bytes body, struct err *err)
{
    struct buf request;
    buf_init(&request, body.len + 1024);
    buf_printf(&request, "POST %s%s HTTP/1.1\r\nHost: %s\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n",
               x->to->url.prefix, path, x->to->url.authority, body.len);
    buf_put(&request, body);
    int rc = buf_ok(&request) ? 0 : err_set(err, ERR_NOMEM, "out of memory");
    for (size_t sent = 0, len = 0; rc == 0 && sent < request.len;) {
        ERR_clear_error();
        if (BIO_write_ex(x->bio, request.p + sent, request.len - sent, &len) == 1)
            sent += len; /* after a failure len is anything */
        else
            rc = go_on(x, err);
    }
    buf_done(&request);
    return rc;
}

static int on_body(http_parser *parser, const char *piece, size_t len)
{
    const struct exchange *x = parser->data;
    buf_put(x->body, BYTES(piece, len));
    return 0;
}

static int on_complete(http_parser *parser)
{
    if (parser->status_code >= 200) /* else the answer is still to come */
        http_parser_pause(parser, 1);
    return 0;
}

static int receive(struct exchange *x, unsigned *ret_status, struct err *err)
{
    static const http_parser_settings settings = {.on_body = on_body, .on_message_complete = on_complete};
    http_parser parser = {.data = x};
    http_parser_init(&parser, HTTP_RESPONSE);
    for (size_t total = 0, len = 0; parser.http_errno == HPE_OK; total += len) {
        char block[4096];
        if (total > POST_ANSWER_MAX)
            return err_set(err, ERR_UNAVAILABLE, "its answer is too long");
        ERR_clear_error();
        bool has_read = BIO_read_ex(x->bio, block, sizeof(block), &len) == 1;
        len = has_read ? len : 0;
        if (has_read || !BIO_should_retry(x->bio)) /* no bytes: the end, at which a body without a length ends too */
            (void)http_parser_execute(&parser, &settings, block, len);
        if (!has_read && parser.http_errno != HPE_PAUSED)
            TRY(go_on(x, err));
    }
    if (parser.http_errno != HPE_PAUSED || !buf_ok(x->body))
        return err_set(err, ERR_UNAVAILABLE, "its answer is not HTTP, or too long");
    *ret_status = parser.status_code;
    return 0;
}

int post_send(const struct witness_peer *to, const char *path, struct bytes body, const atomic_bool *stop,
              unsigned *ret_status, struct buf *ret_body, struct err *err)
{
    struct exchange x = {.to = to, .stop = stop, .until_ms = now_ms() + POST_MS, .fd = -1, .body = ret_body};
    int rc = dial(&x, err);
    if (rc == 0 && to->url.is_tls)
        rc = add_tls(&x, err);
    if (rc == 0)
        rc = send_request(&x, path, body, err);
    if (rc == 0)
        rc = receive(&x, ret_status, err);
    BIO_free_all(x.bio);
    ERR_clear_error();
    if (x.fd >= 0)
        (void)close(x.fd);
    return rc == 0 ? 0 : err_wrap(err, rc, "%s", to->url.authority);
}
