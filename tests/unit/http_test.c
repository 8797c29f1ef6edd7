/* http_test: the reader, the URL parser, and the server and client on loopback. */
#include "common/http/http_client.h"
#include "common/http/http_reader.h"
#include "common/http/http_server.h"
#include <arpa/inet.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define CHUNKED "Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n"

/* ---- the reader */

static struct http_reader *read_in_pieces(enum http_message_kind kind, const char *text, size_t piece_len, int *ret_rc)
{
    struct http_reader *r = NULL;
    size_t len = strlen(text);
    assert_int_equal(http_reader_new(kind, 256, &r), 0);
    *ret_rc = 0;
    for (size_t at = 0; at < len; at += piece_len)
        *ret_rc = http_reader_feed(r, BYTES(text + at, piece_len < len - at ? piece_len : len - at));
    http_reader_end_of_input(r);
    return r;
}

static void messages_are_parsed_whole_and_byte_by_byte(void **state)
{
    static const struct {
        const char *text, *path, *body;
        enum http_method method;
        unsigned status; /* 0: it is a request */
    } cases[] = {
        {"GET /a?b=c HTTP/1.1\r\nHost: h\r\n\r\n", "/a", "", HTTP_METHOD_GET, 0},
        {"GET /a HTTP/1.0\nHost: h\n\n", "/a", "", HTTP_METHOD_GET, 0},
        {"GET /a HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n", "/a", "", HTTP_METHOD_GET, 0},
        {"HEAD /a HTTP/1.1\r\n\r\nPOST /b HTTP/1.1\r\n\r\n", "/a", "", HTTP_METHOD_HEAD, 0},
        {"POST /a HTTP/1.1\r\nContent-Length: 3\r\n\r\nabcdef", "/a", "abc", HTTP_METHOD_POST, 0},
        {"POST /a HTTP/1.1\nContent-Length: 3\n\n\na\n", "/a", "\na\n", HTTP_METHOD_POST, 0},
        {"POST /a HTTP/1.1\r\n" CHUNKED, "/a", "abc", HTTP_METHOD_POST, 0},
        {"PUT /a HTTP/1.1\r\n\r\n", "/a", "", HTTP_METHOD_PUT, 0},
        {"LIST /a HTTP/1.1\r\n\r\n", "/a", "", HTTP_METHOD_LIST, 0},
        {"LINK /a HTTP/1.1\r\n\r\n", "/a", "", HTTP_METHOD_OTHER, 0},
        {"DELETE /a HTTP/1.1\r\n\r\n", "/a", "", HTTP_METHOD_OTHER, 0},
        {"HTTP/1.1 409 Conflict\r\nContent-Length: 2\r\n\r\n7\n", "", "7\n", HTTP_METHOD_OTHER, 409},
        {"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n" CHUNKED, "", "abc", HTTP_METHOD_OTHER, 200},
        {"HTTP/1.0 200 OK\r\n\r\nuntil the end", "", "until the end", HTTP_METHOD_OTHER, 200},
    };
    (void)state;
    for (size_t i = 0; i < 2 * COUNT(cases); i++) {
        size_t k = i / 2;
        int rc = 0;
        enum http_message_kind kind = cases[k].status == 0 ? HTTP_KIND_REQUEST : HTTP_KIND_RESPONSE;
        struct http_reader *r = read_in_pieces(kind, cases[k].text, i % 2 == 0 ? 1000 : 1, &rc);
        const struct http_message *m = http_reader_message(r);
        if (rc != 0 || m == NULL || m->method != cases[k].method || m->status != cases[k].status ||
            !bytes_is(m->path, cases[k].path) || !bytes_is(m->body, cases[k].body))
            fail_msg("misread: %s", cases[k].text);
        http_reader_free(r);
    }
}

static void malformed_and_truncated_input_gives_no_message(void **state)
{
    static const struct {
        const char *text;
        enum http_message_kind kind;
        int rc;
    } cases[] = {
        {"\x16\x03\x01", HTTP_KIND_REQUEST, ERR_FORMAT},
        {"LISTEN / HTTP/1.1\r\n\r\n", HTTP_KIND_REQUEST, ERR_FORMAT},
        {"LISGET / HTTP/1.1\r\n\r\n", HTTP_KIND_REQUEST, ERR_FORMAT},
        {"LIST", HTTP_KIND_REQUEST, 0},
        {"HTTP/1.1 200 OK\r\n\r\n", HTTP_KIND_REQUEST, ERR_FORMAT},
        {"POST / HTTP/1.1\r\nContent-Length: -1\r\n\r\n", HTTP_KIND_REQUEST, ERR_FORMAT},
        {"POST / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab", HTTP_KIND_REQUEST, ERR_FORMAT},
        {"POST / HTTP/1.1\r\nContent-Length: 3\r\n" CHUNKED, HTTP_KIND_REQUEST, ERR_FORMAT},
        {"POST / HTTP/1.1\r\nContent-Length: 3\r\n\r\nab", HTTP_KIND_REQUEST, 0},
        {"GET / HTTP/1.1\r\n\r\n", HTTP_KIND_RESPONSE, ERR_FORMAT},
        {"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab", HTTP_KIND_RESPONSE, 0},
        {"HTTP/1.1 100 Continue\r\n\r\n", HTTP_KIND_RESPONSE, 0},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        int rc = 0;
        struct http_reader *r = read_in_pieces(cases[i].kind, cases[i].text, 1, &rc);
        if (rc != cases[i].rc || http_reader_message(r) != NULL)
            fail_msg("not refused: %s", cases[i].text);
        http_reader_free(r);
    }
}

static void the_length_limit_is_exact(void **state)
{
    const struct bytes request = bytes_str("POST / HTTP/1.1\r\nContent-Length: 1\r\n\r\nx");
    (void)state;
    for (size_t max = request.len - 1; max <= request.len; max++) {
        struct http_reader *r = NULL;
        assert_int_equal(http_reader_new(HTTP_KIND_REQUEST, max, &r), 0);
        assert_int_equal(http_reader_feed(r, request), max < request.len ? ERR_TOO_LONG : 0);
        assert_int_equal(http_reader_message(r) != NULL, max == request.len);
        http_reader_free(r);
    }
}

/* ---- URLs */

static void urls_are_split(void **state)
{
    static const char *const cases[][5] = {
        {"https://w.example", "w.example", "443", "w.example", ""},
        {"http://w_1.example:8080/a/b//", "w_1.example", "8080", "w_1.example:8080", "/a/b"},
        {"http://[::1]/a?", "::1", "80", "[::1]", "/a"},
        {"https://[fe80::1%eth0]:1/", "fe80::1%eth0", "1", "[fe80::1%eth0]:1", ""},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct http_url url;
        assert_int_equal(http_url_parse(cases[i][0], &url), 0);
        assert_int_equal(url.is_tls, cases[i][0][4] == 's');
        assert_string_equal(url.host, cases[i][1]);
        assert_string_equal(url.port, cases[i][2]);
        assert_string_equal(url.authority, cases[i][3]);
        assert_string_equal(url.prefix, cases[i][4]);
    }
}

static void other_urls_are_refused(void **state)
{
    static const char *const cases[] = {
        "",           "w.example",    "ftp://h",     "http://",     "http://h:", "http://h:x",   "http://h:65536",
        "http://u@h", "http://h/a?b", "http://h/#a", "http://[::1", "http://[]", "http://h/a b", "http://h/\r\nA: b"};
    char too_long[HTTP_URL_MAX + 2] = "http://";
    struct http_url url;
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        if (http_url_parse(cases[i], &url) != ERR_FORMAT)
            fail_msg("accepted: %s", cases[i]);
    memset(too_long + 7, 'h', HTTP_URL_MAX - 7);
    assert_int_equal(http_url_parse(too_long, &url), 0);
    too_long[HTTP_URL_MAX] = 'h';
    assert_int_equal(http_url_parse(too_long, &url), ERR_FORMAT);
}

/* ---- the server, on a unix socket */

static struct {
    uv_loop_t loop;
    char directory[64], path[80];
    struct http_server *server;
    uint64_t post_id; /* of the last POST; the test responds to it */
    size_t post_len;
} world;

static enum http_code on_get(void *arg, struct bytes path, struct buf *body)
{
    (void)arg;
    buf_put(body, path);
    return bytes_is(path, "/here") ? HTTP_OK : HTTP_NOT_FOUND;
}

static void on_post(void *arg, uint64_t request_id, struct bytes path, struct bytes body)
{
    (void)arg;
    (void)path;
    world.post_id = request_id;
    world.post_len = body.len;
}

static int start_server(void **state)
{
    const struct http_handlers handlers = {
        .get = on_get, .post = *state != NULL ? on_post : NULL, .content_type = "text/plain"};
    struct err err = {.code = 0};
    world.post_id = 0;
    (void)snprintf(world.directory, sizeof(world.directory), "/tmp/enfilade-http-XXXXXX");
    assert_non_null(mkdtemp(world.directory));
    (void)snprintf(world.path, sizeof(world.path), "%s/http", world.directory);
    assert_int_equal(uv_loop_init(&world.loop), 0);
    return http_server_start(&world.loop, world.path, &handlers, &world.server, &err);
}

/* rmdir fails unless the server has removed its socket. */
static int stop_server(void **state)
{
    (void)state;
    http_server_stop(world.server);
    (void)uv_run(&world.loop, UV_RUN_DEFAULT);
    return uv_loop_close(&world.loop) != 0 || rmdir(world.directory) != 0;
}

static int send_request(struct bytes request)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    memcpy(to.sun_path, world.path, sizeof(world.path));
    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof(to)), 0);
    while (request.len > 0) {
        ssize_t len = send(fd, request.p, request.len, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (len > 0)
            request = BYTES(request.p + len, request.len - (size_t)len);
        (void)uv_run(&world.loop, UV_RUN_NOWAIT);
    }
    return fd;
}

static bool is_readable(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) == 1;
}

/* Runs the loop until the server closes the connection. The text is valid until the next call. */
static const char *response_on(int fd)
{
    static char text[1024];
    size_t len = 0;
    for (ssize_t got = 1; got > 0; len += got > 0 ? (size_t)got : 0) {
        while (!is_readable(fd))
            (void)uv_run(&world.loop, UV_RUN_ONCE);
        got = read(fd, text + len, sizeof(text) - 1 - len);
    }
    text[len] = '\0';
    (void)close(fd);
    return text;
}

static void assert_status(struct bytes request, const char *status)
{
    assert_memory_equal(response_on(send_request(request)) + strlen("HTTP/1.1 "), status, strlen(status));
}

/* A POST of exactly `len` bytes. Valid until the next call. */
static struct bytes long_post(size_t len, size_t missing_len)
{
    static char text[HTTP_POST_MAX];
    const size_t head_len = strlen("POST / HTTP/1.1\r\nContent-Length: 123456\r\n\r\n");
    (void)snprintf(text, sizeof(text), "POST / HTTP/1.1\r\nContent-Length: %06zu\r\n\r\n",
                   len - head_len + missing_len);
    return BYTES(text, len);
}

static void get_and_head_are_served(void **state)
{
#define HEADERS                                                                                                        \
    "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 5\r\nAllow: GET, HEAD\r\nConnection: "             \
    "close\r\n\r\n"
    struct stat st;
    (void)state;
    assert_string_equal(response_on(send_request(bytes_str("GET /here?x HTTP/1.1\r\n\r\n"))), HEADERS "/here");
    assert_string_equal(response_on(send_request(bytes_str("HEAD /here HTTP/1.1\r\n\r\n"))), HEADERS);
    assert_status(bytes_str("GET /there HTTP/1.1\r\n\r\n"), "404 Not Found");
    assert_status(bytes_str("\x16\x03\x01"), "400 Bad Request");
    assert_status(long_post(HTTP_REQUEST_MAX, 0), "405 Method Not Allowed");
    assert_status(long_post(HTTP_REQUEST_MAX, 1), "400 Bad Request");
    assert_int_equal(stat(world.path, &st), 0);
    assert_int_equal(st.st_mode & 0666, 0666);
}

static void a_post_is_answered_later(void **state)
{
    (void)state;
    assert_status(long_post(HTTP_POST_MAX, 1), "400 Bad Request");
    int fd = send_request(long_post(HTTP_POST_MAX, 0));
    while (world.post_id == 0)
        (void)uv_run(&world.loop, UV_RUN_ONCE);
    assert_true(world.post_len > HTTP_POST_MAX - 64);
    assert_false(is_readable(fd));
    http_server_respond(world.server, world.post_id, HTTP_CONFLICT, "text/x.size", bytes_str("7\n"));
    assert_string_equal(response_on(fd), "HTTP/1.1 409 Conflict\r\nContent-Type: text/x.size\r\nContent-Length: 2\r\n"
                                         "Allow: GET, HEAD, POST\r\nConnection: close\r\n\r\n7\n");
}

/* Sends the body in two pieces, and returns all that the server has written before the first. */
static const char *before_the_body(const char *head)
{
    static char text[64];
    const uint64_t id = world.post_id;
    const int fd = send_request(bytes_str(head));
    (void)uv_run(&world.loop, UV_RUN_NOWAIT); /* the first turn has only accepted the connection */
    const ssize_t len = recv(fd, text, sizeof(text) - 1, MSG_DONTWAIT);
    text[len > 0 ? len : 0] = '\0';

    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(send(fd, "x", 1, MSG_NOSIGNAL), 1);
        (void)uv_run(&world.loop, UV_RUN_ONCE);
    }
    assert_true(world.post_id != id && world.post_len == 2);
    http_server_respond(world.server, world.post_id, HTTP_OK, NULL, BYTES_NONE);
    assert_memory_equal(response_on(fd), "HTTP/1.1 200 ", strlen("HTTP/1.1 200 "));
    return text;
}

static void a_client_that_expects_it_is_told_once_to_continue(void **)
{
    assert_string_equal(before_the_body("POST / HTTP/1.1\r\nexpect: 100-Continue\r\nContent-Length: 2\r\n\r\n"),
                        "HTTP/1.1 100 Continue\r\n\r\n");
    assert_string_equal(before_the_body("POST / HTTP/1.0\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n"), "");
    assert_string_equal(before_the_body("POST / HTTP/1.1\r\nContent-Length: 2\r\n\r\n"), "");
    assert_status(bytes_str("GET /here HTTP/1.1\r\nExpect: 100-continue\r\n\r\n"), "200 OK");
}

static void a_new_connection_replaces_the_oldest(void **state)
{
    int fds[HTTP_CLIENTS_MAX + 1];
    (void)state;
    fds[0] = send_request(bytes_str("POST / HTTP/1.1\r\n\r\n"));
    while (world.post_id == 0)
        (void)uv_run(&world.loop, UV_RUN_ONCE);
    for (size_t i = 1; i < COUNT(fds); i++)
        fds[i] = send_request(bytes_str("GET /here"));
    assert_string_equal(response_on(fds[0]), "");
    http_server_respond(world.server, world.post_id, HTTP_OK, NULL, bytes_str("not for the slot's next user"));
    for (size_t i = 1; i < COUNT(fds); i++)
        assert_false(is_readable(fds[i]));
    assert_status(bytes_str("GET /here HTTP/1.1\r\n\r\n"), "200 OK");
    for (size_t i = 1; i < COUNT(fds); i++)
        (void)close(fds[i]);
}

static void an_unusable_address_is_a_configuration_error(void **state)
{
    const struct http_handlers handlers = {.get = on_get, .content_type = "text/plain"};
    char missing[100];
    (void)state;
    (void)snprintf(missing, sizeof(missing), "%s/none/http", world.directory);
    const char *const cases[][2] = {{world.path, "another program listens"}, {missing, "choose a directory"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct http_server *s = NULL;
        struct err err = {.code = 0};
        assert_int_equal(http_server_start(&world.loop, cases[i][0], &handlers, &s, &err), ERR_CONFIG);
        assert_non_null(strstr(err.text, cases[i][1]));
    }
    assert_status(bytes_str("GET /here HTTP/1.1\r\n\r\n"), "200 OK");
}

/* ---- the client, against a thread that sends a fixed response */

struct peer {
    int listener;
    struct bytes response; /* empty: it cancels the call instead */
    char request[256];
    atomic_bool cancel;
};

static void *run_peer(void *arg)
{
    struct peer *p = arg;
    int fd = accept(p->listener, NULL, NULL);
    char next = 0;
    for (size_t len = 0; strstr(p->request, "\r\n\r\nbody") == NULL && read(fd, &next, 1) == 1; len++)
        p->request[len] = next;
    (void)send(fd, p->response.p, p->response.len, MSG_NOSIGNAL);
    if (p->response.len == 0) {
        atomic_store(&p->cancel, true);
        (void)!read(fd, &next, 1); /* until the client closes */
    }
    (void)close(fd);
    return NULL;
}

static int post_to_peer(struct bytes response, unsigned *ret_status, struct buf *ret_body, struct err *err)
{
    struct peer p = {.listener = socket(AF_INET, SOCK_STREAM, 0), .response = response};
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(at);
    char text[sizeof(p.request)];
    struct http_url url;
    pthread_t thread;
    assert_int_equal(bind(p.listener, (struct sockaddr *)&at, len), 0);
    assert_int_equal(listen(p.listener, 1), 0);
    assert_int_equal(getsockname(p.listener, (struct sockaddr *)&at, &len), 0);
    (void)snprintf(text, sizeof(text), "http://127.0.0.1:%u/prefix/", ntohs(at.sin_port));
    assert_int_equal(http_url_parse(text, &url), 0);
    assert_int_equal(pthread_create(&thread, NULL, run_peer, &p), 0);
    const struct http_post post = {.url = &url, .path = "/add", .body = bytes_str("body"), .cancel = &p.cancel};
    int rc = http_client_post(&post, ret_status, ret_body, err);
    assert_int_equal(pthread_join(thread, NULL), 0);
    (void)close(p.listener);
    (void)snprintf(
        text, sizeof(text),
        "POST /prefix/add HTTP/1.1\r\nHost: 127.0.0.1:%u\r\nContent-Length: 4\r\nConnection: close\r\n\r\nbody",
        ntohs(at.sin_port));
    assert_string_equal(p.request, text);
    return rc;
}

static void the_client_returns_the_body_of_any_status(void **state)
{
    static const char *const responses[] = {"HTTP/1.1 409 Conflict\r\n" CHUNKED, "HTTP/1.0 409 Conflict\r\n\r\nabc"};
    (void)state;
    for (size_t i = 0; i < COUNT(responses); i++) {
        struct buf body;
        unsigned status = 0;
        buf_init(&body, HTTP_CLIENT_RESPONSE_MAX);
        assert_int_equal(post_to_peer(bytes_str(responses[i]), &status, &body, NULL), 0);
        assert_int_equal(status, 409);
        assert_true(bytes_is(buf_view(&body), "abc"));
        buf_done(&body);
    }
}

static void the_client_reports_failures(void **state)
{
    static const char endless[HTTP_CLIENT_RESPONSE_MAX + 1] = "HTTP/1.0 200 OK\r\n\r\n";
    const struct {
        struct bytes response;
        int rc;
        const char *text;
    } cases[] = {
        {BYTES_OF(endless), ERR_UNAVAILABLE, "too long"},
        {bytes_str("SSH-2.0\r\n"), ERR_UNAVAILABLE, "not HTTP"},
        {bytes_str("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab"), ERR_UNAVAILABLE, "closed the connection"},
        {BYTES_NONE, ERR_CLOSED, "cancelled"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct buf body;
        struct err err = {.code = 0};
        unsigned status = 0;
        buf_init(&body, HTTP_CLIENT_RESPONSE_MAX);
        assert_int_equal(post_to_peer(cases[i].response, &status, &body, &err), cases[i].rc);
        assert_non_null(strstr(err.text, cases[i].text));
        assert_int_equal(body.len, 0);
        buf_done(&body);
    }
}

int main(void)
{
    static bool with_post = true;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_are_parsed_whole_and_byte_by_byte),
        cmocka_unit_test(malformed_and_truncated_input_gives_no_message),
        cmocka_unit_test(the_length_limit_is_exact),
        cmocka_unit_test(urls_are_split),
        cmocka_unit_test(other_urls_are_refused),
        cmocka_unit_test_setup_teardown(get_and_head_are_served, start_server, stop_server),
        cmocka_unit_test_prestate_setup_teardown(a_post_is_answered_later, start_server, stop_server, &with_post),
        cmocka_unit_test_prestate_setup_teardown(a_client_that_expects_it_is_told_once_to_continue, start_server,
                                                 stop_server, &with_post),
        cmocka_unit_test_prestate_setup_teardown(a_new_connection_replaces_the_oldest, start_server, stop_server,
                                                 &with_post),
        cmocka_unit_test_setup_teardown(an_unusable_address_is_a_configuration_error, start_server, stop_server),
        cmocka_unit_test(the_client_returns_the_body_of_any_status),
        cmocka_unit_test(the_client_reports_failures),
    };
    (void)alarm(120); /* a response that never comes must fail the test */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
