/* nng: calls, answers and refusals between carriers on loopback, each test on a loop of its own. */
#include "common/net/address.h"
#include "tests/lib/carrier_world.h"
#include <openssl/crypto.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

static const struct bytes no_certificate = {(const uint8_t *)"none", 4};
static const struct carrier_anchors nonsense = {&no_certificate, 1}, nobody = {NULL, 0};

static void a_call_is_answered(void **state)
{
    struct node a, b;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    assert_int_equal(carrier_call(b.c, 0, bytes_str("x"), 100, on_done, NULL), ERR_UNAVAILABLE);
    peer(&b, 0, AT[1], A);
    assert_int_equal(carrier_call(b.c, 0, bytes_str("x"), 100, on_done, NULL), ERR_UNAVAILABLE);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "how is the weather");
    assert_memory_equal(a.first, "how is the weather", 18);
    assert_int_equal(a.requests, 1);
    stop(&b);
    stop(&a);
    close_loop();
}

static void the_longest_record_passes(void **state)
{
    struct node a, b;
    uint8_t *record = malloc(RECORD_PEER_MAX + 1);
    (void)state;
    for (size_t i = 0; i < RECORD_PEER_MAX + 1; i++)
        record[i] = (uint8_t)(i * 7 + i / 251);
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "who it is comes first");
    struct result r = {.expect = record};
    call(&b, 0, BYTES(record, RECORD_PEER_MAX), LONG_MS, &r);
    WAIT(r.done);
    assert_int_equal(r.code, 0);
    assert_int_equal(r.len, RECORD_PEER_MAX);
    assert_true(r.same);
    assert_int_equal(carrier_call(b.c, 0, BYTES(record, RECORD_PEER_MAX + 1), 100, on_done, NULL), ERR_TOO_LONG);
    assert_int_equal(carrier_call(b.c, 0, BYTES_NONE, 100, on_done, NULL), ERR_TOO_LONG);
    expect_echo(&b, 0, "and after it");
    assert_int_equal(b.ups, 1);
    stop(&b);
    stop(&a);
    free(record);
    close_loop();
}

static void a_deadline_ends_a_call_and_its_answer_is_dropped(void **state)
{
    struct node a, b;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    a.holds = true;
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    struct result r = {.done = 0};
    uint64_t begin = uv_hrtime();
    call(&b, 0, bytes_str("slow"), 300, &r);
    WAIT(r.done);
    assert_int_equal(r.code, ERR_DEADLINE);
    assert_true(uv_hrtime() - begin >= UINT64_C(290000000));
    struct result next = {.done = 0};
    call(&b, 0, bytes_str("next"), LONG_MS, &next);
    WAIT(a.held_count == 2);
    answer_held(&a, "too late");
    answer_held(&a, "in time");
    WAIT(next.done);
    assert_int_equal(next.code, 0);
    assert_memory_equal(next.first, "in time", 7);
    assert_int_equal(r.done, 1);
    stop(&b);
    stop(&a);
    close_loop();
}

static void no_answer_is_a_deadline(void **state)
{
    struct node a, b;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    a.holds = true;
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    struct result r = {.done = 0};
    call(&b, 0, bytes_str("nothing"), 200, &r);
    WAIT(a.held_count == 1);
    answer_held(&a, "");
    a.holds = false;
    WAIT(r.done);
    assert_int_equal(r.code, ERR_DEADLINE);
    expect_echo(&b, 0, "the context is free again");
    stop(&b);
    stop(&a);
    close_loop();
}

/* Deadlines in a row without any answer end the connection, and another one is made. */
static void a_dead_connection_is_made_anew(void **state)
{
    struct node a, b;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    a.holds = true;
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    struct result r[4] = {{.done = 0}};
    for (int i = 0; i < 4; i++) {
        assert_int_equal(b.downs, 0);
        call(&b, 0, bytes_str("anybody there"), 50, &r[i]);
        WAIT(r[i].done);
        assert_int_equal(r[i].code, ERR_DEADLINE);
    }
    WAIT(b.downs == 1);
    a.holds = false;
    WAIT(b.up[0]);
    expect_echo(&b, 0, "yes");
    stop(&b);
    stop(&a);
    close_loop();
}

static void a_peer_goes_and_comes(void **state)
{
    struct node a, b;
    (void)state;
    setup_loop();
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A); /* nobody there yet */
    for (int turn = 0; turn < 3; turn++) {
        start(&a, A, AT[1]);
        WAIT(b.up[0]);
        expect_echo(&b, 0, "up");
        a.holds = true;
        struct result r[3] = {{.done = 0}};
        for (int i = 0; i < 3; i++)
            call(&b, 0, bytes_str("unfinished"), LONG_MS, &r[i]);
        WAIT(a.held_count == 3);
        stop(&a);
        WAIT(!b.up[0]);
        WAIT(r[0].done + r[1].done + r[2].done == 3);
        for (int i = 0; i < 3; i++)
            assert_int_equal(r[i].code, ERR_CLOSED);
        assert_int_equal(carrier_call(b.c, 0, bytes_str("x"), 100, on_done, NULL), ERR_UNAVAILABLE);
    }
    /* nothing was sent twice: what was unfinished did not come to the next listener */
    start(&a, A, AT[1]);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "alone");
    assert_int_equal(a.requests, 1);
    stop(&a);
    stop(&b);
    close_loop();
}

static void only_its_own_identity_is_called(void **state)
{
    struct node a, b;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], C); /* A has a leaf that names this very address, and is of the roster */
    wait_refusals(&a, &b, 3);
    assert_false(b.up[0]);
    assert_int_equal(b.ups, 0);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "the right one");
    stop(&b);
    stop(&a);
    close_loop();
}

struct hearer {
    uv_tcp_t listener, caller;
    char heard[4096];
    size_t len;
};

static void on_room(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    struct hearer *x = h->data;
    (void)suggested;
    *buf = uv_buf_init(x->heard + x->len, (unsigned)(sizeof(x->heard) - x->len));
}

static void on_heard(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    (void)buf;
    ((struct hearer *)s->data)->len += n > 0 ? (size_t)n : 0;
}

static void on_caller(uv_stream_t *s, int status)
{
    struct hearer *x = s->data;
    assert_int_equal(status, 0);
    assert_int_equal(uv_tcp_init(&loop, &x->caller), 0);
    x->caller.data = x;
    assert_int_equal(uv_accept(s, (uv_stream_t *)&x->caller), 0);
    assert_int_equal(uv_read_start((uv_stream_t *)&x->caller, on_room, on_heard), 0);
}

static void only_tls_1_3_is_offered(void **state)
{
    static const uint8_t versions[] = {0, 43, 0, 3, 2, 3, 4}; /* RFC 8446 §4.2.1 */
    struct hearer x = {.len = 0};
    struct sockaddr_storage at;
    struct node b;
    (void)state;
    setup_loop();
    x.listener.data = &x;
    assert_int_equal(address_parse(AT[1], &at), 0);
    assert_int_equal(uv_tcp_init(&loop, &x.listener), 0);
    assert_int_equal(uv_tcp_bind(&x.listener, (struct sockaddr *)&at, 0), 0);
    assert_int_equal(uv_listen((uv_stream_t *)&x.listener, 1, on_caller), 0);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(x.len > 5 && x.len >= 5 + (size_t)(uint8_t)x.heard[3] * 256 + (uint8_t)x.heard[4]); /* a TLS record */
    assert_non_null(memmem(x.heard, x.len, versions, sizeof(versions)));
    uv_close((uv_handle_t *)&x.caller, NULL);
    uv_close((uv_handle_t *)&x.listener, NULL);
    stop(&b);
    close_loop();
}

static void an_outsider_is_refused(void **state)
{
    struct node a, x, b;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start_as(&x, OUTSIDER, NULL, fresh(OUTSIDER), members);
    peer(&x, 0, AT[1], A);
    wait_refusals(&a, &x, 3);
    assert_int_equal(x.ups, 0);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "one of us");
    assert_int_equal(a.requests, 1);
    assert_int_equal(x.ups, 0);
    stop(&b);
    stop(&x);
    stop(&a);
    close_loop();
}

static void an_expired_leaf_is_refused_until_it_is_renewed(void **state)
{
    struct node a, b;
    struct err err = {.code = 0};
    struct carrier_identity good_a = fresh(A), good_b = fresh(B);
    (void)state;
    setup_loop();
    start_as(&a, A, AT[1], expired(A), members);
    start_as(&b, B, NULL, expired(B), members);
    peer(&b, 0, AT[1], A);
    wait_refusals(&a, &b, 2);
    assert_int_equal(carrier_renew(a.c, &good_a, members, &err), 0);
    wait_refusals(&a, &b, 3); /* now it is B's that is refused */
    assert_int_equal(b.ups, 0);
    assert_int_equal(carrier_renew(b.c, &good_b, members, &err), 0);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "renewed");
    stop(&b);
    stop(&a);
    close_loop();
}

static void new_anchors_let_a_new_node_in(void **state)
{
    struct node a, b;
    struct err err = {.code = 0};
    struct carrier_identity id = fresh(A);
    (void)state;
    setup_loop();
    start_as(&a, A, AT[1], fresh(A), only_f);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    wait_refusals(&a, &b, 2);
    assert_int_equal(b.ups, 0);
    assert_int_equal(carrier_renew(a.c, &id, members, &err), 0);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "welcome");
    stop(&b);
    stop(&a);
    close_loop();
}

/* What does not work as a leaf or as anchors takes nobody's place, neither for who calls nor for who is called. */
static void what_cannot_be_renewed_changes_nothing(void **state)
{
    struct node a, b;
    struct err err = {.code = 0};
    struct carrier_identity good = fresh(A), swapped = {good.der, fresh(B).key};
    size_t secrets = CRYPTO_secure_used();
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, AT[2]);
    size_t used = CRYPTO_secure_used();
    assert_int_equal(carrier_renew(a.c, &good, nonsense, &err), ERR_TLS);
    assert_int_equal(carrier_renew(a.c, &good, nobody, &err), ERR_TLS);
    assert_int_equal(carrier_renew(a.c, &swapped, members, &err), ERR_TLS);
    assert_int_equal(CRYPTO_secure_used(), used);
    peer(&a, 0, AT[2], B);
    peer(&b, 0, AT[1], A);
    WAIT(a.up[0] && b.up[0]);
    assert_int_equal(refusals(&a, &b) + refusals(&b, &a), 0);
    stop(&b);
    stop(&a);
    assert_int_equal(CRYPTO_secure_used(), secrets);
    close_loop();
}

/* Not even the accept that was waiting when they came takes the old ones. */
static void new_anchors_are_for_the_next_connection(void **state)
{
    struct node a, b;
    struct err err = {.code = 0};
    struct carrier_identity id = fresh(A);
    (void)state;
    setup_loop();
    start_as(&a, A, AT[1], fresh(A), only_f);
    assert_int_equal(carrier_renew(a.c, &id, members, &err), 0);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    assert_int_equal(refusals(&a, &b), 0);
    stop(&b);
    stop(&a);
    close_loop();
}

static void a_peer_moves_and_changes_its_identity(void **state)
{
    struct node a, c, b;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&c, C, AT[2]);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    peer(&b, 0, AT[1], A); /* the same: nothing happens */
    expect_echo(&b, 0, "one");
    assert_int_equal(b.downs, 0);
    struct result r = {.done = 0};
    a.holds = true;
    call(&b, 0, bytes_str("left behind"), LONG_MS, &r);
    WAIT(a.held_count == 1);
    peer(&b, 0, AT[2], C);
    WAIT(r.done);
    assert_int_equal(r.code, ERR_CLOSED);
    WAIT(b.downs == 1 && b.up[0]);
    expect_echo(&b, 0, "two");
    assert_int_equal(a.requests, 2);
    assert_int_equal(c.requests, 1);
    peer(&b, 0, NULL, 0);
    WAIT(!b.up[0]);
    assert_int_equal(carrier_call(b.c, 0, bytes_str("x"), 100, on_done, NULL), ERR_UNAVAILABLE);
    peer(&b, 0, NULL, 0);
    a.holds = false;
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "three");
    stop(&b);
    stop(&c);
    stop(&a);
    close_loop();
}

static void stopping_ends_every_call_once(void **state)
{
    struct node a, b[4];
    struct result r[32] = {{.done = 0}};
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    for (int i = 0; i < 4; i++) {
        start(&b[i], B + i, NULL);
        peer(&b[i], 0, AT[1], A);
        peer(&b[i], 1, AT[3], C); /* nobody there: its dialer is stopped while it tries */
    }
    WAIT(b[0].up[0] && b[1].up[0] && b[2].up[0] && b[3].up[0]);
    a.holds = true;
    for (unsigned i = 0; i < 32; i++)
        call(&b[i / 8], 0, bytes_str("in the midst"), LONG_MS, &r[i]);
    WAIT(a.held_count >= 16);
    carrier_stop(b[0].c, on_stopped, &b[0]);    /* whatever is on its way */
    assert_int_equal(r[0].done + r[1].done, 0); /* not from inside */
    carrier_stop(b[1].c, on_stopped, &b[1]);
    WAIT(b[0].stopped && b[1].stopped);
    for (unsigned i = 0; i < 16; i++) {
        assert_int_equal(r[i].done, 1);
        assert_int_equal(r[i].code, ERR_CLOSED);
    }
    stop(&a);
    WAIT(b[2].downs == 1 && b[3].downs == 1);
    stop(&b[2]);
    stop(&b[3]);
    for (unsigned i = 0; i < 32; i++) {
        assert_int_equal(r[i].done, 1);
        assert_int_equal(r[i].code, ERR_CLOSED);
    }
    close_loop();
}

struct stopper {
    struct node *n;
    unsigned done;
};

static void on_done_stop(void *arg, struct bytes record, const struct err *err)
{
    struct stopper *s = arg;
    (void)record;
    (void)err;
    if (s->done++ == 0)
        carrier_stop(s->n->c, on_stopped, s->n);
}

static void stopping_from_a_callback(void **state)
{
    struct node a, b;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    struct stopper s = {.n = &b};
    for (int i = 0; i < 8; i++)
        assert_int_equal(carrier_call(b.c, 0, bytes_str("last"), LONG_MS, on_done_stop, &s), 0);
    WAIT(b.stopped);
    assert_int_equal(s.done, 8);
    stop(&a);
    close_loop();
}

static void wrong_settings_are_refused(void **state)
{
    struct carrier *c = NULL;
    struct node a, b;
    struct carrier_handlers h = {.request = on_request, .connected = on_connected};
    struct carrier_identity good = fresh(A), swapped = {good.der, fresh(B).key}, none = {good.der, NULL};
    struct {
        const char *listen;
        const struct carrier_identity *id;
        struct carrier_anchors anchors;
        int code;
    } wrong[] = {
        {"127.41.12.1", &good, members, ERR_CONFIG},
        {"127.41.12.1:99999", &good, members, ERR_CONFIG},
        {"192.0.2.1:7700", &good, members, ERR_UNAVAILABLE},
        {"", &good, members, ERR_CONFIG},
        {NULL, &swapped, members, ERR_TLS},
        {NULL, &none, members, ERR_TLS},
        {NULL, &good, nonsense, ERR_TLS},
        {NULL, &good, nobody, ERR_TLS},
    };
    (void)state;
    setup_loop();
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
        struct err err = {.code = 0};
        int rc = carrier_start(&loop, wrong[i].listen, wrong[i].id, wrong[i].anchors, &h, &c, &err);
        if (rc != wrong[i].code)
            fail_msg("row %zu: %s: %s", i, err_name(rc), err.text);
        assert_true(err.text[0] != '\0');
    }
    assert_null(c);
    start(&a, A, AT[1]);
    struct err err = {.code = 0};
    assert_int_equal(carrier_start(&loop, AT[1], &good, members, &h, &c, &err), ERR_CONFIG);
    start(&b, B, NULL);
    assert_int_equal(carrier_peer(b.c, CARRIER_PEERS_MAX, AT[1], buf_view(&parties[A].der), &err), ERR_FULL);
    assert_int_equal(carrier_peer(b.c, 0, "", buf_view(&parties[A].der), &err), ERR_CONFIG);
    assert_int_equal(carrier_peer(b.c, 0, "127.41.12.1", buf_view(&parties[A].der), &err), ERR_CONFIG);
    assert_int_equal(carrier_peer(b.c, 0, AT[1], bytes_str("nonsense"), &err), ERR_TLS);
    assert_int_equal(carrier_peer(b.c, 0, AT[1], BYTES_NONE, &err), ERR_TLS);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    stop(&b);
    stop(&a);
    close_loop();
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_call_is_answered),
        cmocka_unit_test(the_longest_record_passes),
        cmocka_unit_test(a_deadline_ends_a_call_and_its_answer_is_dropped),
        cmocka_unit_test(no_answer_is_a_deadline),
        cmocka_unit_test(a_dead_connection_is_made_anew),
        cmocka_unit_test(a_peer_goes_and_comes),
        cmocka_unit_test(only_its_own_identity_is_called),
        cmocka_unit_test(only_tls_1_3_is_offered),
        cmocka_unit_test(an_outsider_is_refused),
        cmocka_unit_test(an_expired_leaf_is_refused_until_it_is_renewed),
        cmocka_unit_test(new_anchors_let_a_new_node_in),
        cmocka_unit_test(what_cannot_be_renewed_changes_nothing),
        cmocka_unit_test(new_anchors_are_for_the_next_connection),
        cmocka_unit_test(a_peer_moves_and_changes_its_identity),
        cmocka_unit_test(stopping_ends_every_call_once),
        cmocka_unit_test(stopping_from_a_callback),
        cmocka_unit_test(wrong_settings_are_refused),
    };
    if (argc == 2) /* one test, by its name */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests_name("nng", tests, make_parties, drop_parties);
}
