/* dial_test: a node is reached by its host name over IPv6 or IPv4, also after it has moved, and a failure gives its
 * reason. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/dial/dial.h"
#include "tests/lib/fake_names.h"
#include "tests/lib/parties.h"
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <uv.h>

#define PLENTY_MS 60000

static uv_loop_t loop;
static struct net net;
static struct tls_context *server_tls, *client_tls;
static union {
    uv_handle_t handle;
    uv_stream_t stream;
    uv_tcp_t tcp;
} listener;
static unsigned port, accepted;
static struct dial_pool *pool; /* NULL, but for those who dial ahead */

/* ---- the node */

static void on_server_message(struct conn *c, void *arg, struct message *m)
{
    (void)c;
    (void)arg;
    message_free(m);
}

static const struct conn_events server_events = {.on_message = on_server_message};

static void on_connection(uv_stream_t *s, int status)
{
    struct conn *c = NULL;
    assert_int_equal(status, 0);
    accepted++;
    assert_int_equal(conn_accept(&loop, s, server_tls, PLENTY_MS, &server_events, NULL, &c), 0);
}

/* The node is here now; port 0 at first: any. */
static void listen_at(const char *ip)
{
    struct sockaddr_in at;
    int len = sizeof(at);
    assert_int_equal(uv_tcp_init(&loop, &listener.tcp), 0);
    assert_int_equal(uv_ip4_addr(ip, (int)port, &at), 0);
    assert_int_equal(uv_tcp_bind(&listener.tcp, (const struct sockaddr *)&at, 0), 0);
    assert_int_equal(uv_listen(&listener.stream, 16, on_connection), 0);
    assert_int_equal(uv_tcp_getsockname(&listener.tcp, (struct sockaddr *)&at, &len), 0);
    port = ntohs(at.sin_port);
}

static int setup(void **state)
{
    (void)state;
    net = make_net();
    server_tls = make_context(true, &net.node, &net.device_ca);
    client_tls = make_context(false, &net.device, &net.identity);
    assert_int_equal(uv_loop_init(&loop), 0);
    port = accepted = 0;
    listen_at("127.0.0.1");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    dial_pool_free(pool);
    pool = NULL;
    uv_close(&listener.handle, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    tls_context_unref(server_tls);
    tls_context_unref(client_tls);
    drop_net(&net);
    return 0;
}

/* ---- who calls it */

struct caller {
    struct dial *dial;
    unsigned ready, closed;
    char at[64]; /* where it found the node */
    struct err why;
};

static void on_ready(void *arg, struct conn *c, const struct tls_peer *peer)
{
    struct caller *x = arg;
    uint8_t v6[16];
    (void)peer;
    x->ready++;
    conn_address(c, v6, x->at);
}

static void on_message(void *arg, struct message *m)
{
    (void)arg;
    message_free(m);
}

static void on_close(void *arg, const struct err *why)
{
    struct caller *x = arg;
    x->closed++;
    x->why = *why;
}

static bool allowed(void *arg, enum message_type type)
{
    (void)arg;
    (void)type;
    return false;
}

static const struct dial_events events = {on_ready, on_message, on_close, allowed};

/* "%u" in the addresses is the node's port. x NULL: ahead. */
static void begin(struct caller *x, const char *first, const char *second, const char *source)
{
    char addresses[2][64];
    struct roster_node node = {.name = "n1", .addresses = addresses, .address_count = second != NULL ? 2 : 1};
    struct dial_target to = {.node = &node, .source = source, .pool = pool};
    node.identity.der = net.identity.cert.p;
    node.identity.len = net.identity.cert.len;
    (void)snprintf(addresses[0], sizeof(addresses[0]), "%s:%u", first, port);
    (void)snprintf(addresses[1], sizeof(addresses[1]), "%s:%u", second != NULL ? second : "", port);
    if (x == NULL) {
        dial_ahead(&loop, client_tls, &to);
        return;
    }
    *x = (struct caller){.ready = 0};
    x->closed = dial_start(&loop, client_tls, &to, &events, x, &x->dial, &x->why) != 0;
}

static struct caller call(const char *first, const char *second, const char *source)
{
    struct caller x;
    begin(&x, first, second, source);
    while (x.ready == 0 && x.closed == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    dial_close(x.dial);
    return x;
}

static void check_found(const struct caller *x, const char *at)
{
    if (x->ready != 1)
        fail_msg("%s", x->why.text);
    assert_string_equal(x->at, at);
}

static void check_lost(const struct caller *x, int code, const char *words)
{
    assert_int_equal(x->ready, 0);
    if (x->why.code != code || strstr(x->why.text, words) == NULL)
        fail_msg("%s: %s", err_name(x->why.code), x->why.text);
}

/* ---- */

static void both_versions_are_tried(void **state)
{
    (void)state;
    fake_name("n1.test", "::1 127.0.0.1"); /* nobody listens at the first */
    struct caller x = call("n1.test", NULL, NULL);
    check_found(&x, "127.0.0.1");
    x = call("N1.test", "127.0.0.1", NULL); /* the fake knows no other case */
    check_found(&x, "127.0.0.1");
}

static void a_node_that_moved_is_found(void **state)
{
    (void)state;
    fake_name("n1.test", "127.0.0.1");
    struct caller x = call("n1.test", NULL, NULL);
    check_found(&x, "127.0.0.1");
    uv_close(&listener.handle, NULL);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    listen_at("127.0.0.2");
    x = call("n1.test", NULL, NULL);
    check_lost(&x, ERR_CLOSED, "cannot connect to 127.0.0.1");
    fake_name("n1.test", "127.0.0.2");
    x = call("n1.test", NULL, NULL);
    check_found(&x, "127.0.0.2");
}

static void an_unknown_name_may_be_known_later(void **state)
{
    (void)state;
    struct caller x = call("later.test", NULL, NULL);
    check_lost(&x, ERR_UNAVAILABLE, "'later.test'");
    fake_name("later.test", "127.0.0.1");
    x = call("later.test", NULL, NULL);
    check_found(&x, "127.0.0.1");
}

static void a_silent_name_server_is_passed_by(void **state)
{
    struct caller x;
    (void)state;
    fake_name("n1.test", "127.0.0.1");
    fake_name_silent("n1.test");
    x = call("n1.test", "127.0.0.1", NULL);
    check_found(&x, "127.0.0.1");
    begin(&x, "n1.test", NULL, NULL);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    dial_close(x.dial); /* its loop ends in teardown, whether or not the name server speaks */
    assert_int_equal(x.ready + x.closed, 0);
}

static int speak(void **state)
{
    int rc = teardown(state);
    fake_names_speak();
    return rc;
}

static void without_a_way_is_another_thing_than_refused(void **state)
{
    (void)state;
    struct caller x = call("127.0.0.1", NULL, "192.0.2.1"); /* not an address of this host */
    check_lost(&x, ERR_UNAVAILABLE, "cannot connect to 127.0.0.1: address not available");
    x = call("[::1]", NULL, "127.0.0.1");
    check_lost(&x, ERR_UNAVAILABLE, "different IP versions");
    x = call("127.0.0.3", "nobody.test", NULL);
    check_lost(&x, ERR_CLOSED, "cannot connect to 127.0.0.3: connection refused");
}

/* Both ends are on this loop, and loopback delivers at once: a handshake takes a few rounds. */
static void let_it_run(void)
{
    for (int i = 0; i < 100; i++)
        (void)uv_run(&loop, UV_RUN_NOWAIT);
}

static void what_was_dialled_ahead_is_taken_over(void **state)
{
    (void)state;
    assert_int_equal(dial_pool_new(NULL, &pool), 0);
    for (unsigned is_ready = 0; is_ready < 2; is_ready++) {
        begin(NULL, "127.0.0.1", NULL, NULL);
        begin(NULL, "127.0.0.1", NULL, NULL);
        if (is_ready)
            let_it_run();
        struct caller x = call("127.0.0.1", NULL, NULL);
        check_found(&x, "127.0.0.1");
        let_it_run();
        assert_int_equal(accepted, is_ready + 1);
    }
}

static void a_failure_ahead_is_met_by_who_dials(void **state)
{
    (void)state;
    assert_int_equal(dial_pool_new(NULL, &pool), 0);
    for (unsigned has_failed = 0; has_failed < 2; has_failed++) {
        begin(NULL, "127.0.0.3", NULL, NULL);
        begin(NULL, "nobody.test", NULL, NULL);
        if (has_failed)
            let_it_run();
        struct caller x = call("127.0.0.3", NULL, NULL);
        check_lost(&x, ERR_CLOSED, "connection refused");
        x = call("nobody.test", NULL, NULL);
        check_lost(&x, ERR_UNAVAILABLE, "'nobody.test'");
    }
}

static void a_settled_pool_has_no_half_handshake(void **state)
{
    (void)state;
    assert_int_equal(dial_pool_new(NULL, &pool), 0);
    begin(NULL, "127.0.0.1", NULL, NULL);
    dial_pool_drop_unready(pool);
    let_it_run();
    unsigned before = accepted;
    struct caller x = call("127.0.0.1", NULL, NULL);
    check_found(&x, "127.0.0.1");
    assert_int_equal(accepted, before + 1);
}

/* Connects without verifying the server, verifies it afterwards as `identity`, and dials it again. */
static struct caller call_after_verifying(struct bytes identity)
{
    const struct tls_settings settings = {
        .any_server = true, .leaf_der = buf_view(&net.device.cert), .leaf_key = net.device.key};
    char addresses[1][64];
    struct roster_node node = {.name = "n1", .addresses = addresses, .address_count = 1};
    struct dial_target to = {.node = &node, .pool = pool, .peer = DIAL_ANYBODY};
    struct tls_context *unverified = NULL;
    struct caller x = {.ready = 0};
    (void)snprintf(addresses[0], sizeof(addresses[0]), "127.0.0.1:%u", port);
    assert_int_equal(tls_context_new(&settings, &unverified, NULL), 0);
    dial_ahead(&loop, unverified, &to);
    tls_context_unref(unverified);
    let_it_run();
    node.identity.der = (uint8_t *)(uintptr_t)identity.p;
    node.identity.len = identity.len;
    to.peer = DIAL_THAT_NODE;
    dial_pool_verify(&loop, client_tls, &to);
    assert_int_equal(dial_start(&loop, client_tls, &to, &events, &x, &x.dial, NULL), 0);
    while (x.ready == 0 && x.closed == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    dial_close(x.dial);
    return x;
}

static void a_server_is_verified_after_its_handshake(void **state)
{
    (void)state;
    assert_int_equal(dial_pool_new(NULL, &pool), 0);
    assert_int_equal(call_after_verifying(buf_view(&net.identity.cert)).ready, 1);
    assert_int_equal(accepted, 1);
    assert_int_equal(call_after_verifying(buf_view(&net.device_ca.cert)).ready, 0); /* another issuer */
    tls_context_unref(server_tls);
    server_tls = make_context(true, &net.device, &net.device_ca);
    assert_int_equal(call_after_verifying(buf_view(&net.device_ca.cert)).ready,
                     0); /* its certificate is only for clients */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(both_versions_are_tried, setup, teardown),
        cmocka_unit_test_setup_teardown(what_was_dialled_ahead_is_taken_over, setup, teardown),
        cmocka_unit_test_setup_teardown(a_failure_ahead_is_met_by_who_dials, setup, teardown),
        cmocka_unit_test_setup_teardown(a_settled_pool_has_no_half_handshake, setup, teardown),
        cmocka_unit_test_setup_teardown(a_server_is_verified_after_its_handshake, setup, teardown),
        cmocka_unit_test_setup_teardown(a_node_that_moved_is_found, setup, teardown),
        cmocka_unit_test_setup_teardown(an_unknown_name_may_be_known_later, setup, teardown),
        cmocka_unit_test_setup_teardown(a_silent_name_server_is_passed_by, setup, speak),
        cmocka_unit_test_setup_teardown(without_a_way_is_another_thing_than_refused, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
