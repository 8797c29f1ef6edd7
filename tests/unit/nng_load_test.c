/* nng_load: many calls and reconnections at once, what they leave and what they cost. */
#include "tests/lib/carrier_world.h"
#include <malloc.h>
#include <openssl/crypto.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

/* ---- load: callers that keep some calls under way */

struct load {
    struct node *n;
    uint32_t peer;
    unsigned next, done, goal, failed, under_way;
    struct ask {
        struct load *l;
        unsigned number;
        uint8_t text[8];
    } asks[CARRIER_CALLS_PER_PEER];
    unsigned width;
};

static void load_ask(struct load *l, struct ask *k);

static void on_load_done(void *arg, struct bytes record, const struct err *err)
{
    struct ask *k = arg;
    struct load *l = k->l;
    l->under_way--;
    l->done++;
    if (err != NULL)
        l->failed++;
    else {
        assert_int_equal(record.len, sizeof(k->text));
        assert_memory_equal(record.p, k->text, sizeof(k->text));
        if (l->width == 1)
            assert_int_equal(k->number, l->done - 1); /* in order */
    }
    load_ask(l, k);
}

static void load_ask(struct load *l, struct ask *k)
{
    if (l->next >= l->goal)
        return;
    k->l = l;
    k->number = l->next++;
    memcpy(k->text, &l->peer, 4);
    memcpy(k->text + 4, &k->number, 4);
    int rc = carrier_call(l->n->c, l->peer, BYTES_OF(k->text), LONG_MS, on_load_done, k);
    if (rc != 0)
        fail_msg("call %u: %s", k->number, err_name(rc));
    l->under_way++;
}

static void load_start(struct load *l, struct node *n, uint32_t number, unsigned width, unsigned goal)
{
    *l = (struct load){.n = n, .peer = number, .goal = goal, .width = width};
    for (unsigned i = 0; i < width; i++)
        load_ask(l, &l->asks[i]);
}

static void a_thousand_calls_in_order_from_four_peers(void **state)
{
    struct node a, b[4];
    struct load l[4];
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    for (int i = 0; i < 4; i++) {
        start(&b[i], B + i, NULL);
        peer(&b[i], 0, AT[1], A);
    }
    WAIT(b[0].up[0] && b[1].up[0] && b[2].up[0] && b[3].up[0]);
    for (int i = 0; i < 4; i++)
        load_start(&l[i], &b[i], 0, 1, 250);
    WAIT(l[0].done + l[1].done + l[2].done + l[3].done == 1000);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(l[i].failed, 0);
        assert_int_equal(b[i].downs, 0);
        stop(&b[i]);
    }
    assert_int_equal(a.requests, 1000);
    stop(&a);
    close_loop();
}

/* Five peers with eight calls each: 32 requests are handed over, eight wait in the peers until there is room. */
static void more_calls_than_contexts_wait(void **state)
{
    struct node a, b[5];
    struct result r[40] = {{.done = 0}};
    unsigned done = 0;
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    a.holds = true;
    for (int i = 0; i < 5; i++) {
        start(&b[i], B + i, NULL);
        peer(&b[i], 0, AT[1], A);
    }
    WAIT(b[0].up[0] && b[1].up[0] && b[2].up[0] && b[3].up[0] && b[4].up[0]);
    for (unsigned i = 0; i < 40; i++)
        call(&b[i / 8], 0, bytes_str("room?"), LONG_MS, &r[i]);
    assert_int_equal(carrier_call(b[0].c, 0, bytes_str("x"), 100, on_done, NULL), ERR_FULL);
    for (unsigned answered = 0; answered < 40; answered++) {
        WAIT(a.requests == (answered + CARRIER_CONTEXTS < 40 ? answered + CARRIER_CONTEXTS : 40));
        answer_held(&a, "yes");
    }
    do {
        done = 0;
        for (unsigned i = 0; i < 40; i++)
            done += r[i].done;
        if (done < 40)
            (void)uv_run(&loop, UV_RUN_ONCE);
    } while (done < 40);
    for (unsigned i = 0; i < 40; i++) {
        assert_int_equal(r[i].done, 1);
        assert_int_equal(r[i].code, 0);
    }
    assert_int_equal(a.held_most, CARRIER_CONTEXTS);
    for (int i = 0; i < 5; i++)
        stop(&b[i]);
    stop(&a);
    close_loop();
}

static void leaves_are_renewed_under_load(void **state)
{
    struct node a, b;
    struct load l;
    struct err err = {.code = 0};
    size_t secrets = CRYPTO_secure_used();
    (void)state;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    load_start(&l, &b, 0, 4, 400);
    for (unsigned i = 1; i <= 20; i++) {
        WAIT(l.done >= i * 15);
        struct carrier_identity id_a = fresh(A), id_b = fresh(B);
        assert_int_equal(carrier_renew(a.c, &id_a, members, &err), 0);
        assert_int_equal(carrier_renew(b.c, &id_b, members, &err), 0);
    }
    WAIT(l.done == 400);
    assert_int_equal(l.failed, 0);
    assert_int_equal(b.downs, 0);
    stop(&b);
    stop(&a);
    assert_int_equal(CRYPTO_secure_used(), secrets); /* no old key is left */
    close_loop();
}

/* ---- stress: reconnections of every kind under calls; prints what it costs */

static long rss_kib(void)
{
    long pages = 0, resident = 0;
    FILE *f = fopen("/proc/self/statm", "r");
    assert_non_null(f);
    assert_int_equal(fscanf(f, "%ld %ld", &pages, &resident), 2);
    (void)fclose(f);
    return resident * 4;
}

static void reconnect_many(unsigned redials, unsigned restarts)
{
    struct node a, c, b;
    setup_loop();
    start(&b, B, NULL);
    start(&c, C, AT[2]);
    start(&a, A, AT[1]);
    for (unsigned i = 0; i < redials; i++) {
        struct result r[2] = {{.done = 0}};
        peer(&b, 0, i % 2 == 0 ? AT[1] : AT[2], i % 2 == 0 ? A : C);
        WAIT(b.ups == i + 1);
        for (int k = 0; k < 2; k++)
            call(&b, 0, bytes_str("on its way"), LONG_MS, &r[k]);
        if (i % 3 != 0)
            WAIT(r[0].done);
        peer(&b, 0, NULL, 0);
        WAIT(!b.up[0]);
        WAIT(r[0].done == 1 && r[1].done == 1);
    }
    WAIT(guests(&a) == 0 && guests(&c) == 0); /* the listeners noticed every end */
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    for (unsigned i = 0; i < restarts; i++) {
        stop(&a);
        WAIT(!b.up[0]);
        start(&a, A, AT[1]);
        WAIT(b.up[0]);
        expect_echo(&b, 0, "again");
    }
    stop(&b);
    stop(&a);
    stop(&c);
    close_loop();
}

static void many_calls(unsigned count)
{
    struct node a, b;
    struct load l;
    setup_loop();
    start(&a, A, AT[1]);
    start(&b, B, NULL);
    peer(&b, 0, AT[1], A);
    WAIT(b.up[0]);
    load_start(&l, &b, 0, 8, count);
    WAIT(l.done == count);
    assert_int_equal(l.failed, 0);
    stop(&b);
    stop(&a);
    close_loop();
}

static unsigned stress_calls = 2000, stress_redials = 40, stress_restarts = 4;

/* Bytes that malloc has given and not got back; the pages beside them come and go with the threads. */
static size_t heap_used(void)
{
    return mallinfo2().uordblks;
}

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define HAS_OTHER_HEAP 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define HAS_OTHER_HEAP 1
#endif
#endif
#ifndef HAS_OTHER_HEAP
#define HAS_OTHER_HEAP 0 /* valgrind's, which knows better what is left, counts nothing here */
#endif
#define GROWTH_MAX (128u * 1024u) /* 64 bytes a call, 3 KiB a connection: less than any of their parts */

static void on_again(uv_timer_t *t)
{
    (void)t;
}

/* nng takes ended connections apart in a thread of its own: what has not come back yet gets its time. */
static void expect_growth(const char *what, size_t before)
{
    uv_timer_t again;
    setup_loop();
    assert_int_equal(uv_timer_init(&loop, &again), 0);
    assert_int_equal(uv_timer_start(&again, on_again, 10, 10), 0);
    print_message("%s: the heap grew by %ld\n", what, (long)heap_used() - (long)before);
    WAIT(HAS_OTHER_HEAP || heap_used() <= before + GROWTH_MAX);
    uv_close((uv_handle_t *)&again, NULL);
    close_loop();
}

static void calls_and_reconnections_leave_nothing(void **state)
{
    (void)state;
    bool is_warm = stress_redials > 20;
    if (is_warm) { /* then threads and pools are there, and growth is growth */
        reconnect_many(10, 2);
        many_calls(500);
    }
    long rss = rss_kib();
    size_t before = heap_used();
    uint64_t begin = uv_hrtime();
    many_calls(stress_calls);
    if (is_warm)
        expect_growth("calls", before);
    uint64_t middle = uv_hrtime();
    before = heap_used();
    reconnect_many(stress_redials, stress_restarts);
    if (is_warm)
        expect_growth("connections", before);
    print_message("%u calls: %llu ms; %u redials, %u restarts: %llu ms; RSS %ld KiB, grew by %ld\n", stress_calls,
                  (unsigned long long)(middle - begin) / 1000000, stress_redials, stress_restarts,
                  (unsigned long long)(uv_hrtime() - middle) / 1000000, rss, rss_kib() - rss);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest stress[] = {cmocka_unit_test(calls_and_reconnections_leave_nothing)};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_thousand_calls_in_order_from_four_peers),
        cmocka_unit_test(more_calls_than_contexts_wait),
        cmocka_unit_test(leaves_are_renewed_under_load),
        cmocka_unit_test(calls_and_reconnections_leave_nothing),
    };
    if (argc == 4) { /* calls, redials, restarts */
        stress_calls = (unsigned)strtoul(argv[1], NULL, 10);
        stress_redials = (unsigned)strtoul(argv[2], NULL, 10);
        stress_restarts = (unsigned)strtoul(argv[3], NULL, 10);
        return cmocka_run_group_tests_name("nng stress", stress, make_parties, drop_parties);
    }
    if (argc == 2) /* one test, by its name */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests_name("nng load", tests, make_parties, drop_parties);
}
