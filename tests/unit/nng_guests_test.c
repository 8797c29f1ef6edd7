/* nng_guests: who keeps to no rule, as a guest or as a peer that answers, harms nobody but itself. */
#include "tests/lib/carrier_world.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

static void what_is_not_a_record_ends_the_connection(void **state)
{
    static const struct {
        const char *what;
        size_t len;
    } wrong[] = {
        {"enfgsp1\n\0\x08\0\x02\0\0\0\0\0\0\0\1", 20},     /* a record of RECORD_PEER_MAX + 1 */
        {"enfgsp1\n\xff\xff\xff\xff\0\0\0\0\0\0\0\1", 20}, /* of 2^32 - 1 */
        {"enfgsp1\n\0\0\0\0\0\0\0\0\0\0\0\1", 20},         /* of nothing */
        {"enfgsp1\n\0\0\x40\1\0\0\0\0\0\0\0\1", 20},       /* of STRANGER_RECORD_MAX + 1 by a stranger */
        {"enfgsp2\n", 8},                                  /* another protocol */
        {"\0SP\0\0\x30\0\0", 8},
    };
    struct node a;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
        struct raw r;
        raw_open(&r);
        raw_send(&r, BYTES(wrong[i].what, wrong[i].len));
        wait_nobody(&a, i + 1);
        raw_done(&r);
    }
    assert_int_equal(a.requests, 0);
    stop(&a);
    close_loop();
}

static void a_record_that_does_not_end_ends_its_connection(void **state)
{
    struct carrier_limits l = patient;
    struct node a;
    struct raw r;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    l.record_ms = 100;
    carrier_limit(a.c, &l);
    raw_open(&r);
    raw_send(&r, bytes_str(PREFACE));
    raw_record(&r, 1, 1000, "and then");
    wait_nobody(&a, 1);
    raw_done(&r);
    assert_int_equal(a.requests, 0);
    stop(&a);
    close_loop();
}

static void who_does_not_say_who_it_is_leaves(void **state)
{
    struct carrier_limits l = patient;
    struct node a, b, c;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    start(&c, C, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "it is me");
    l.name_ms = 100;
    carrier_limit(a.c, &l);
    peer(&c, 0, AT[1], A);
    WAIT(c.downs == 1);
    expect_echo(&b, 0, "still");
    assert_int_equal(b.downs, 0);
    stop(&c);
    stop(&b);
    stop(&a);
    close_loop();
}

static void many_strangers_push_out_one_another_and_no_member(void **state)
{
    struct carrier_limits l = patient;
    struct node a, b;
    struct raw r[4];
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "it is me");
    l.strangers = 2;
    carrier_limit(a.c, &l);
    for (int i = 0; i < 4; i++) {
        raw_open(&r[i]);
        WAIT(accepted(&a) == (uint64_t)i + 2);
        assert_int_equal(strangers(&a), i == 0 ? 1 : 2);
    }
    for (int i = 2; i < 4; i++) { /* the newest */
        raw_send(&r[i], bytes_str(PREFACE));
        raw_record(&r[i], 1, 2, "me");
        WAIT(a.requests == (size_t)i);
    }
    expect_echo(&b, 0, "still");
    assert_int_equal(b.downs, 0);
    for (int i = 0; i < 4; i++)
        raw_done(&r[i]);
    stop(&b);
    stop(&a);
    close_loop();
}

static void of_one_member_the_two_newest_connections_stay(void **state)
{
    struct node a, b[4];
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    for (uint32_t i = 0; i < 4; i++) {
        start(&b[i], B + (int)i, NULL);
        peer(&b[i], 0, AT[1], A);
        WAIT(b[i].up[0]);
        a.members = i == 0 ? 9 : 7; /* the first is somebody else */
        expect_echo(&b[i], 0, "here");
    }
    WAIT(b[1].downs == 1);
    a.members = 9;
    expect_echo(&b[0], 0, "here");
    a.members = 7;
    expect_echo(&b[2], 0, "here");
    expect_echo(&b[3], 0, "here");
    assert_int_equal(b[0].downs + b[2].downs + b[3].downs, 0);
    for (int i = 0; i < 4; i++)
        stop(&b[i]);
    stop(&a);
    close_loop();
}

/* What one has begun to send takes a share, until it is there or its time is over; who needs more of it waits. */
static void records_that_arrive_share_one_room(void **state)
{
    struct carrier_limits l = patient;
    struct node a, b, d;
    struct raw r;
    struct result waits = {.expect = big};
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    start(&d, D, NULL);
    peer(&b, 0, AT[1], A);
    peer(&d, 0, AT[1], A);
    WAIT(b.up[0] && d.up[0]);
    expect_echo(&b, 0, "it is me");
    expect_echo(&d, 0, "and me");
    l.arriving = 600 * 1024;
    carrier_limit(a.c, &l);
    raw_open(&r);
    raw_send(&r, bytes_str(PREFACE));
    raw_record(&r, 1, 4, "hear");
    WAIT(a.requests == 3);
    raw_record(&r, 2, RECORD_PEER_MAX, "and then");
    WAIT(arriving(&a) == RECORD_PEER_MAX);
    call(&b, 0, BYTES(big, sizeof(big)), LONG_MS, &waits);
    for (int i = 0; i < 50; i++)
        expect_echo(&d, 0, "a little one passes");
    assert_int_equal(waits.done, 0);
    raw_send(&r, BYTES(big, RECORD_PEER_MAX - strlen("and then")));
    WAIT(waits.done);
    assert_int_equal(waits.code, 0);
    assert_true(waits.same);
    WAIT(arriving(&a) == 0);
    assert_int_equal(a.requests, 3 + 50 + 2);
    raw_done(&r);
    stop(&d);
    stop(&b);
    stop(&a);
    close_loop();
}

/* Answers that are not read hold no context: four who do not read have 32 of them. */
static void who_does_not_read_keeps_nobody_from_being_answered(void **state)
{
    struct node a, b;
    struct raw r[4];
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    for (int i = 0; i < 4; i++) {
        raw_open(&r[i]);
        raw_send(&r[i], bytes_str(PREFACE));
        for (uint64_t k = 0; k < 2 * CARRIER_CALLS_PER_PEER; k++)
            raw_record(&r[i], k, 3, "big");
    }
    WAIT(a.requests >= CARRIER_CONTEXTS);
    expect_echo(&b, 0, "and me");
    assert_in_range(a.requests, CARRIER_CONTEXTS, 4 * 2 * CARRIER_CALLS_PER_PEER); /* the rest waits for its reader */
    stop(&b);
    stop(&a);
    for (int i = 0; i < 4; i++)
        raw_done(&r[i]);
    close_loop();
}

/* Eight requests are there; then all are answered at once, with as much as can be. */
static void eight_big_answers(struct node *a, struct raw *r, const struct carrier_limits *l)
{
    a->holds = true;
    raw_open(r);
    raw_send(r, bytes_str(PREFACE));
    for (uint64_t k = 0; k < CARRIER_CALLS_PER_PEER; k++)
        raw_record(r, k, 4, "keep");
    WAIT(a->held_count == CARRIER_CALLS_PER_PEER);
    a->holds = false;
    carrier_limit(a->c, l);
    for (size_t k = 0; k < CARRIER_CALLS_PER_PEER; k++)
        carrier_answer(a->c, a->held[k], BYTES(big, sizeof(big)));
}

static void of_one_guest_eight_requests_are_read(void **state)
{
    struct node a, b;
    struct raw r;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    a.holds = true;
    raw_open(&r);
    raw_send(&r, bytes_str(PREFACE));
    for (uint64_t k = 0; k <= CARRIER_CALLS_PER_PEER; k++)
        raw_record(&r, k, 4, "keep");
    WAIT(a.held_count >= CARRIER_CALLS_PER_PEER);
    a.holds = false;
    for (int i = 0; i < 20; i++)
        expect_echo(&b, 0, "others are read");
    assert_int_equal(a.requests, CARRIER_CALLS_PER_PEER + 20);
    answer_held(&a, "one is done");
    WAIT(a.requests == CARRIER_CALLS_PER_PEER + 20 + 1);
    raw_done(&r);
    stop(&b);
    stop(&a);
    close_loop();
}

static void who_reads_least_makes_room_for_the_others(void **state)
{
    struct carrier_limits l = patient;
    struct node a, b;
    struct raw r;
    struct result read = {.expect = big};
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    l.leaving = 2 * sizeof(big);
    eight_big_answers(&a, &r, &l);
    wait_nobody(&a, 1);
    raw_done(&r);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    call(&b, 0, bytes_str("big"), LONG_MS, &read);
    WAIT(read.done);
    assert_true(read.same);
    stop(&b);
    stop(&a);
    close_loop();
}

static void who_does_not_read_is_left(void **state)
{
    struct carrier_limits l = patient;
    struct node a;
    struct raw r;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    l.send_ms = 500;
    eight_big_answers(&a, &r, &l);
    wait_nobody(&a, 1);
    raw_done(&r);
    stop(&a);
    close_loop();
}

/* ---- answers that nobody asked for */

static void only_what_was_asked_is_answered_and_once(void **state)
{
    struct node b;
    struct raw r;
    (void)state;
    setup_loop();
    raw_listen(&r);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);

    raw_accept(&r, &b);
    raw_record(&r, 1, 3, "not"); /* nothing was asked */
    WAIT(b.downs == 1);
    raw_close(&r);

    raw_accept(&r, &b);
    struct result one = {.done = 0}, all[8] = {{.done = 0}};
    call(&b, 0, bytes_str("one"), LONG_MS, &one);
    raw_take(&r, strlen(PREFACE) + 4 + 8 + 3); /* the question, with its length and number */
    raw_record(&r, 1, 3, "yes");
    WAIT(one.done);
    assert_int_equal(one.code, 0);
    assert_int_equal(b.downs, 1);
    raw_record(&r, 1, 3, "yes"); /* again */
    WAIT(b.downs == 2);
    raw_close(&r);

    raw_accept(&r, &b);
    raw_record(&r, 1, 3, "yes"); /* was asked on another connection */
    WAIT(b.downs == 3);
    raw_close(&r);

    raw_accept(&r, &b);
    call(&b, 0, bytes_str("two"), LONG_MS, &one);
    raw_record(&r, 3, 3, "yes"); /* to the next one */
    WAIT(b.downs == 4);
    assert_int_equal(one.done, 2);
    raw_close(&r);

    raw_accept(&r, &b);
    for (int i = 0; i < 8; i++)
        call(&b, 0, BYTES(big, sizeof(big)), LONG_MS, &all[i]);
    raw_record(&r, 10, 3, "yes"); /* the last, of which nothing was sent yet: nobody reads the first */
    WAIT(b.downs == 5);
    for (int i = 0; i < 8; i++) {
        assert_int_equal(all[i].done, 1);
        assert_int_equal(all[i].code, ERR_CLOSED);
    }
    stop(&b);
    raw_done(&r);
    close_loop();
}

/* ---- nng's threads report when they please: the wrapped calls keep back that something was sent */

int __real_nng_aio_alloc(nng_aio **ret, void (*done)(void *), void *arg);
int __wrap_nng_aio_alloc(nng_aio **ret, void (*done)(void *), void *arg);
void __real_nng_stream_send(nng_stream *s, nng_aio *aio);
void __wrap_nng_stream_send(nng_stream *s, nng_aio *aio);

static atomic_bool keeping, keeps; /* what is asked of nng now; reports of it */
static struct reporter {
    nng_aio *aio;
    void (*done)(void *);
    void *arg;
    atomic_bool keep, kept;
} reporters[16];
static size_t reporter_count;

static void on_reported(void *arg)
{
    struct reporter *r = arg;
    if (atomic_load(&r->keep) && atomic_load(&keeps))
        atomic_store(&r->kept, true);
    else
        r->done(r->arg);
}

int __wrap_nng_aio_alloc(nng_aio **ret, void (*done)(void *), void *arg)
{
    if (!atomic_load(&keeping) || reporter_count == sizeof(reporters) / sizeof(*reporters))
        return __real_nng_aio_alloc(ret, done, arg);
    struct reporter *r = &reporters[reporter_count++];
    *r = (struct reporter){.done = done, .arg = arg};
    int rc = __real_nng_aio_alloc(ret, done != NULL ? on_reported : NULL, r);
    r->aio = *ret;
    return rc;
}

void __wrap_nng_stream_send(nng_stream *s, nng_aio *aio)
{
    for (size_t i = 0; i < reporter_count; i++) {
        if (reporters[i].aio != aio)
            continue;
        atomic_store(&reporters[i].keep, atomic_load(&keeps));
        if (reporters[i].done == NULL && atomic_load(&keeps) && nng_aio_begin(aio)) { /* the socket is full just now */
            nng_aio_finish(aio, NNG_ECANCELED);
            return;
        }
    }
    __real_nng_stream_send(s, aio);
}

static void release_reports(void)
{
    atomic_store(&keeps, false);
    for (size_t i = 0; i < reporter_count; i++)
        if (atomic_exchange(&reporters[i].kept, false))
            reporters[i].done(reporters[i].arg);
}

/* Eight calls are under way; the answer to one is here before the report that it was sent. There is room again. */
static void an_answer_may_come_before_its_call_is_reported_sent(void **state)
{
    struct node a, b;
    struct result r[9] = {{.done = 0}};
    unsigned done = 0;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    atomic_store(&keeping, true);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    atomic_store(&keeping, false);
    expect_echo(&b, 0, "not kept");
    atomic_store(&keeps, true);
    for (int i = 0; i < 8; i++)
        call(&b, 0, bytes_str("how far"), LONG_MS, &r[i]);
    assert_int_equal(carrier_call(b.c, 0, bytes_str("x"), 100, on_done, NULL), ERR_FULL);
    WAIT(r[0].done);
    call(&b, 0, bytes_str("and on"), LONG_MS, &r[8]);
    assert_int_equal(carrier_call(b.c, 0, bytes_str("x"), 100, on_done, NULL), ERR_FULL);
    release_reports();
    for (int i = 0; i < 9; i++) {
        WAIT(r[i].done);
        assert_int_equal(r[i].code, 0);
        done += r[i].done;
    }
    assert_int_equal(done, 9);
    assert_int_equal(b.downs, 0);
    stop(&b);
    stop(&a);
    reporter_count = 0;
    close_loop();
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_not_a_record_ends_the_connection),
        cmocka_unit_test(a_record_that_does_not_end_ends_its_connection),
        cmocka_unit_test(who_does_not_say_who_it_is_leaves),
        cmocka_unit_test(many_strangers_push_out_one_another_and_no_member),
        cmocka_unit_test(of_one_member_the_two_newest_connections_stay),
        cmocka_unit_test(records_that_arrive_share_one_room),
        cmocka_unit_test(who_does_not_read_keeps_nobody_from_being_answered),
        cmocka_unit_test(of_one_guest_eight_requests_are_read),
        cmocka_unit_test(who_reads_least_makes_room_for_the_others),
        cmocka_unit_test(who_does_not_read_is_left),
        cmocka_unit_test(only_what_was_asked_is_answered_and_once),
        cmocka_unit_test(an_answer_may_come_before_its_call_is_reported_sent),
    };
    if (argc == 2) /* one test, by its name */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests_name("nng guests", tests, make_parties, drop_parties);
}
