/* gossip_round_test: the gossip core and its own log: rounds, back-off, rosters; rule by rule. */
#include "tests/lib/gossip_world.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

/* ---- rounds */

static void a_round_is_confirmed_by_q(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 7);
    own(&o, 3);
    struct gossip_action s[7];
    for (uint32_t p = 1; p <= 6; p++) {
        s[p] = expect(&o, GOSSIP_SEND_SEGMENT, p);
        assert_int_equal(s[p].from, 0);
        assert_int_equal(s[p].head.size, 3);
    }
    own(&o, 5); /* the next head waits for the round */
    for (uint32_t p = 1; p <= 3; p++)
        gossip_answered(o.g, s[p].call, GOSSIP_STORED, 3, true, 0, o.now);
    gossip_answered(o.g, s[4].call, GOSSIP_STORED, 3, false, 0, o.now); /* stored, not cosigned */
    expect_none(&o, GOSSIP_CONFIRMED);
    expect_none(&o, GOSSIP_SEND_SEGMENT);
    assert_int_equal(gossip_confirmed(o.g)->size, 0);
    gossip_answered(o.g, s[5].call, GOSSIP_STORED, 3, true, 0, o.now);
    assert_int_equal(expect(&o, GOSSIP_CONFIRMED, GOSSIP_NONE).head.size, 3);
    assert_int_equal(gossip_confirmed(o.g)->size, 3);
    struct gossip_action next = expect(&o, GOSSIP_SEND_SEGMENT, 1); /* the next round, from where it is */
    assert_int_equal(next.from, 3);
    assert_int_equal(next.head.size, 5);
    done(&o);
}

static void a_slow_round_is_followed_by_the_next(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    own(&o, 3);
    struct gossip_action s1 = expect(&o, GOSSIP_SEND_SEGMENT, 1), s2 = expect(&o, GOSSIP_SEND_SEGMENT, 2);
    own(&o, 5);
    own(&o, 6);
    tick(&o, GOSSIP_ROUND_MS - 20);
    gossip_answered(o.g, s1.call, GOSSIP_STORED, 3, true, 0, o.now);
    expect_none(&o, GOSSIP_CONFIRMED);
    struct got f;
    while (find(&o, GOSSIP_SEND_SEGMENT, 3, &f))
        ;
    assert_false(find(&o, GOSSIP_SEND_SEGMENT, 1, &f));
    tick(&o, 40);
    struct gossip_action next = expect(&o, GOSSIP_SEND_SEGMENT, 1);
    assert_int_equal(next.head.size, 6);
    assert_false(find(&o, GOSSIP_SEND_SEGMENT, 2, &f)); /* one at a time to each */
    /* a late cosignature still confirms the older head */
    gossip_answered(o.g, s2.call, GOSSIP_STORED, 3, true, 0, o.now);
    assert_int_equal(expect(&o, GOSSIP_CONFIRMED, GOSSIP_NONE).head.size, 3);
    assert_int_equal(expect(&o, GOSSIP_SEND_SEGMENT, 2).head.size, 6);
    /* a cosignature on 6 alone is no quorum, nor is that of 3 counted for it */
    gossip_answered(o.g, next.call, GOSSIP_STORED, 6, true, 0, o.now);
    expect_none(&o, GOSSIP_CONFIRMED);
    done(&o);
}

/* It fetched the rest itself and cosigns nothing smaller: that is no failure, and the next head is one that it has. */
static void a_mirror_that_is_ahead_gets_the_next_round_at_once(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    make_ready(&o, 4);
    own(&o, 10);
    own(&o, 12);
    gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 1).call, GOSSIP_KNOWN, 12, false, 0, o.now);
    assert_false(find(&o, GOSSIP_SEND_SEGMENT, 1, &f));
    for (uint32_t p = 2; p <= 3; p++)
        gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, p).call, GOSSIP_STORED, 10, true, 0, o.now);
    assert_int_equal(expect(&o, GOSSIP_CONFIRMED, GOSSIP_NONE).head.size, 10);
    assert_int_equal(expect(&o, GOSSIP_SEND_SEGMENT, 1).head.size, 12);
    done(&o);
}

static void a_large_log_goes_in_segments(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    own(&o, 1000);
    struct gossip_action s = expect(&o, GOSSIP_SEND_SEGMENT, 1);
    assert_int_equal(s.from, 0);
    gossip_answered(o.g, s.call, GOSSIP_STORED, 400, false, 0, o.now);
    s = expect(&o, GOSSIP_SEND_SEGMENT, 1);
    assert_int_equal(s.from, 400);
    assert_int_equal(s.head.size, 1000);
    gossip_answered(o.g, s.call, GOSSIP_STORED, 1000, true, 0, o.now);
    expect_none(&o, GOSSIP_CONFIRMED);
    /* one that has some already says where it is */
    s = expect(&o, GOSSIP_SEND_SEGMENT, 2);
    gossip_answered(o.g, s.call, GOSSIP_KNOWN, 700, false, 0, o.now);
    s = expect(&o, GOSSIP_SEND_SEGMENT, 2);
    assert_int_equal(s.from, 700);
    gossip_answered(o.g, s.call, GOSSIP_STORED, 1000, true, 0, o.now);
    assert_int_equal(expect(&o, GOSSIP_CONFIRMED, GOSSIP_NONE).head.size, 1000);
    struct gossip_peer p;
    gossip_peer(o.g, 2, &p);
    assert_int_equal(p.acked, 1000);
    assert_true(p.connected);
    assert_int_equal(p.seen_ms, o.now);
    done(&o);
}

static void answers_that_ask_for_patience(void **state)
{
    (void)state;
    static const struct {
        enum gossip_result result;
        uint64_t size, after_ms, from, wait_ms; /* no call before wait_ms; then from `from` */
    } row[] = {
        {GOSSIP_BUSY, 0, 300, 10, 300},    {GOSSIP_GAP, 4, 0, 4, 0},         {GOSSIP_BAD, 0, 0, 10, 100},
        {GOSSIP_CONFLICT, 10, 0, 10, 100}, {GOSSIP_FROZEN, 0, 0, 10, 10000}, {GOSSIP_UNKNOWN, 0, 0, 10, 10000},
        {GOSSIP_STORED, 20, 0, 20, 100}, /* whole, but not cosigned: asked again */
    };
    for (size_t i = 0; i < sizeof(row) / sizeof(*row); i++) {
        struct one o;
        struct got f;
        make_ready(&o, 4);
        own(&o, 10);
        for (uint32_t p = 1; p <= 3; p++)
            gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, p).call, GOSSIP_STORED, 10, true, 0, o.now);
        own(&o, 20);
        gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 1).call, row[i].result, row[i].size, false,
                        row[i].after_ms, o.now);
        if (row[i].wait_ms > 0) {
            tick(&o, row[i].wait_ms - 20);
            assert_false(find(&o, GOSSIP_SEND_SEGMENT, 1, &f));
            tick(&o, 40);
        }
        assert_int_equal(expect(&o, GOSSIP_SEND_SEGMENT, 1).from, row[i].from);
        done(&o);
    }
}

/* A peer that always finds another gap is not served at the speed of the line. */
static void gap_after_gap_is_slowed_down(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    make_ready(&o, 4);
    own(&o, 100);
    unsigned calls = 0;
    for (unsigned i = 0; i < 50; i++, tick(&o, 20))
        while (find(&o, GOSSIP_SEND_SEGMENT, 1, &f)) {
            calls++;
            gossip_answered(o.g, f.a.call, GOSSIP_GAP, f.a.from > 0 ? f.a.from - 1 : 50, false, 0, o.now);
        }
    assert_in_range(calls, 3, 12);
    done(&o);
}

static void failures_back_off_to_ten_seconds(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    make_ready(&o, 4);
    own(&o, 1);
    uint64_t last = o.now, waited = 0;
    for (unsigned i = 0; i < 12; i++) {
        while (!find(&o, GOSSIP_SEND_SEGMENT, 3, &f)) {
            tick(&o, 20);
        }
        waited = o.now - last;
        last = o.now;
        assert_true(waited <= GOSSIP_RETRY_MAX_MS + 40);
        if (i == 1)
            assert_true(waited <= 140);
        gossip_failed(o.g, f.a.call, o.now);
    }
    assert_true(waited >= GOSSIP_RETRY_MAX_MS - 40);
    tick(&o, 40);
    assert_false(find(&o, GOSSIP_SEND_SEGMENT, 3, &f));
    gossip_connected(o.g, 3, o.now); /* it is back: at once */
    struct gossip_action s = expect(&o, GOSSIP_SEND_SEGMENT, 3);
    for (unsigned i = 0; i < 6; i++) {
        gossip_failed(o.g, s.call, o.now);
        tick(&o, GOSSIP_RETRY_MAX_MS);
        s = expect(&o, GOSSIP_SEND_SEGMENT, 3);
    }
    gossip_answered(o.g, s.call, GOSSIP_STORED, 1, true, 0, o.now); /* an answer: from the beginning */
    own(&o, 2);
    gossip_failed(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 3).call, o.now);
    tick(&o, 120);
    expect(&o, GOSSIP_SEND_SEGMENT, 3);
    done(&o);
}

static void never_more_than_four_calls_to_a_peer(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 7);
    own(&o, 3);
    for (uint32_t a = 2; a <= 6; a++) { /* five authors of whom peer 1 says it has more */
        struct gossip_item item = {a, head_of(a, 9, 0)};
        gossip_on_frontier(o.g, 1, 100 + a, &item, 1, GOSSIP_NONE, false, o.now);
    }
    tick(&o, 60000);
    unsigned calls = 0;
    for (size_t i = 0; i < decided(&o); i++)
        calls += o.got[i].a.peer == 1 && o.got[i].a.call != 0;
    assert_int_equal(calls, GOSSIP_CALLS_PER_PEER);
    done(&o);
}

/* ---- rests */

static void cosign(struct one *o, uint32_t first, uint32_t last)
{
    for (uint32_t p = first; p <= last; p++) {
        struct gossip_action s = expect(o, GOSSIP_SEND_SEGMENT, p);
        gossip_answered(o->g, s.call, GOSSIP_STORED, s.head.size, true, 0, o->now);
    }
}

/* Of seven; n5 and n6 came after the quorum of the first head, and the second is on its way. */
static void make_two_rest(struct one *o)
{
    make_ready(o, 7);
    own(o, 1);
    cosign(o, 1, 6);
    own(o, 2);
}

static void mirrors_beyond_the_quorum_get_batches(void **state)
{
    (void)state;
    struct one o;
    make_two_rest(&o);
    cosign(&o, 1, 4);
    own(&o, 3);
    cosign(&o, 1, 4);
    assert_int_equal(gossip_confirmed(o.g)->size, 3);
    tick(&o, GOSSIP_REST_MS - 20);
    expect_none(&o, GOSSIP_SEND_SEGMENT);
    tick(&o, 20);
    struct gossip_action s = expect(&o, GOSSIP_SEND_SEGMENT, 5);
    assert_int_equal(s.from, 1);
    assert_int_equal(s.head.size, 3);
    done(&o);
}

/* After a pause their rests are over. Only a slow quorum is competed for. */
static void spare_mirrors_follow_a_quick_quorum(void **state)
{
    (void)state;
    for (uint64_t took = GOSSIP_QUICK_MS; took <= GOSSIP_QUICK_MS + 1; took++) {
        struct one o;
        make_ready(&o, 7);
        own(&o, 1);
        tick(&o, took);
        cosign(&o, 1, 6);
        tick(&o, 2 * GOSSIP_REST_MS);
        own(&o, 2);
        cosign(&o, 1, 4);
        if (took == GOSSIP_QUICK_MS) {
            tick(&o, GOSSIP_FOLLOW_MS - 1);
            own(&o, 3); /* which puts nobody off again */
            cosign(&o, 1, 4);
            expect_none(&o, GOSSIP_SEND_SEGMENT);
            tick(&o, 1);
        }
        cosign(&o, 5, 6);
        done(&o);
    }
}

static void a_far_mirror_rests_less(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 7);
    own(&o, 1);
    cosign(&o, 1, 5);
    tick(&o, 40);
    cosign(&o, 6, 6);
    own(&o, 2);
    cosign(&o, 1, 4);
    tick(&o, GOSSIP_REST_MS - 40 - 40);
    (void)expect(&o, GOSSIP_SEND_SEGMENT, 6);
    expect_none(&o, GOSSIP_SEND_SEGMENT);
    done(&o);
}

static void a_slow_mirror_delays_one_round_and_loses_its_place(void **state)
{
    (void)state;
    struct one o;
    make_two_rest(&o);
    struct gossip_action slow = expect(&o, GOSSIP_SEND_SEGMENT, 1);
    cosign(&o, 2, 4);
    expect_none(&o, GOSSIP_SEND_SEGMENT);
    tick(&o, GOSSIP_LATE_MS);
    cosign(&o, 5, 6);
    assert_int_equal(gossip_confirmed(o.g)->size, 2);
    gossip_answered(o.g, slow.call, GOSSIP_STORED, 2, true, 0, o.now);
    own(&o, 3);
    cosign(&o, 2, 5);
    assert_int_equal(gossip_confirmed(o.g)->size, 3);
    expect_none(&o, GOSSIP_SEND_SEGMENT);
    done(&o);
}

static void rests_end_at_once_when_a_mirror_fails_or_the_node_stops(void **state)
{
    (void)state;
    for (unsigned how = 0; how < 3; how++) {
        struct one o;
        make_two_rest(&o);
        uint64_t call = expect(&o, GOSSIP_SEND_SEGMENT, 1).call;
        if (how == 0)
            gossip_failed(o.g, call, o.now);
        if (how == 1)
            gossip_answered(o.g, call, GOSSIP_STORED, 2, false, 0, o.now);
        if (how == 2)
            gossip_hurry(o.g, o.now);
        cosign(&o, 2, 6);
        done(&o);
    }
}

/* ---- spare mirrors with slow tokens */

#define SLOW_MS 300u

/* The mirrors are asked to cosign, or are told that they are spare and only store the segment. */
static void answer_slowly(struct one *o, uint32_t first, uint32_t last, bool is_spare)
{
    for (uint32_t p = first; p <= last; p++) {
        struct gossip_action s = expect(o, GOSSIP_SEND_SEGMENT, p);
        assert_int_equal(s.is_spare, is_spare);
        assert_int_equal(s.head.size, gossip_round(o->g)->size);
        gossip_answered(o->g, s.call, GOSSIP_STORED, s.head.size, !is_spare, 0, o->now);
    }
}

/* n5 and n6 came after the quorum of the first head, and have stored the second. */
static void make_two_spare(struct one *o)
{
    make_ready(o, 7);
    own(o, 1);
    tick(o, SLOW_MS);
    answer_slowly(o, 1, 6, false);
    own(o, 2);
    answer_slowly(o, 5, 6, true);
}

static void spare_mirrors_store_every_head_and_cosign_only_the_newest(void **state)
{
    (void)state;
    struct one o;
    make_two_spare(&o);
    uint64_t began_ms = o.now;
    for (uint64_t size = 3; size <= 12; size++) {
        tick(&o, SLOW_MS);
        answer_slowly(&o, 1, 4, false);
        assert_int_equal(gossip_confirmed(o.g)->size, size - 1);
        expect_none(&o, GOSSIP_SEND_SEGMENT);
        own(&o, size);
        answer_slowly(&o, 5, 6, true);
    }
    answer_slowly(&o, 1, 4, false);
    tick(&o, began_ms + GOSSIP_SPARE_MS - 20 - o.now);
    expect_none(&o, GOSSIP_SEND_SEGMENT);
    tick(&o, 20);
    answer_slowly(&o, 5, 6, false);
    tick(&o, 2 * GOSSIP_SPARE_MS);
    expect_none(&o, GOSSIP_SEND_SEGMENT);
    done(&o);
}

static void a_silent_mirror_is_replaced_by_a_spare_in_one_round(void **state)
{
    (void)state;
    struct one o;
    make_two_spare(&o);
    (void)expect(&o, GOSSIP_SEND_SEGMENT, 1);
    answer_slowly(&o, 2, 4, false);
    tick(&o, 2 * SLOW_MS);
    expect_none(&o, GOSSIP_SEND_SEGMENT);
    assert_true(gossip_expects_quorum(o.g, AUDIT_CONFIRMED));
    tick(&o, GOSSIP_LATE_MS);
    answer_slowly(&o, 5, 6, false);
    assert_int_equal(gossip_confirmed(o.g)->size, 2);
    own(&o, 3);
    answer_slowly(&o, 2, 5, false);
    assert_int_equal(gossip_confirmed(o.g)->size, 3);
    done(&o);
}

static void spare_mirrors_are_asked_at_once_when_another_fails(void **state)
{
    (void)state;
    struct one o;
    make_two_spare(&o);
    gossip_failed(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 1).call, o.now);
    answer_slowly(&o, 5, 5, false);
    gossip_failed(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 2).call, o.now);
    assert_true(gossip_expects_quorum(o.g, AUDIT_CONFIRMED));
    gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 6).call, GOSSIP_KNOWN, 2, false, 0, o.now);
    assert_false(gossip_expects_quorum(o.g, AUDIT_CONFIRMED)); /* only n3, n4 and n5 are left */
    done(&o);
}

/* ---- majorities: nine nodes, so five of the eight mirrors are a majority and six a quorum */

static void a_majority_is_reported_before_the_quorum(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 9);
    gossip_use_majority(o.g, true, o.now);
    own(&o, 1);
    own(&o, 2);
    cosign(&o, 1, 4);
    expect_none(&o, GOSSIP_MAJORITY);
    cosign(&o, 5, 5);
    assert_int_equal(expect(&o, GOSSIP_MAJORITY, GOSSIP_NONE).head.size, 1);
    expect_none(&o, GOSSIP_CONFIRMED);
    assert_int_equal(gossip_round(o.g)->size, 1); /* the sixth mirror may still cosign this head */
    cosign(&o, 6, 6);
    assert_int_equal(expect(&o, GOSSIP_CONFIRMED, GOSSIP_NONE).head.size, 1);
    expect_none(&o, GOSSIP_MAJORITY);
    done(&o);
}

static void without_a_region_rounds_follow_the_majority(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 9);
    gossip_use_majority(o.g, true, o.now);
    own(&o, 1);
    for (uint32_t p = 6; p <= 8; p++)
        gossip_failed(o.g, expect(&o, GOSSIP_SEND_SEGMENT, p).call, o.now);
    for (uint64_t size = 1; size <= 10; size++) {
        own(&o, size + 1);
        cosign(&o, 1, 5);
        assert_int_equal(expect(&o, GOSSIP_MAJORITY, GOSSIP_NONE).head.size, size);
    }
    expect_none(&o, GOSSIP_CONFIRMED);
    done(&o);
}

/* With eight nodes, four mirrors are a majority, but four answers could miss the honest mirror of a full quorum. */
static void a_start_needs_five_answers_among_eight_or_nine_nodes(void **state)
{
    (void)state;
    for (unsigned nodes = 8; nodes <= 9; nodes++) {
        struct one o;
        make(&o, nodes);
        gossip_use_majority(o.g, nodes == 8, o.now);
        gossip_start(o.g, o.now);
        for (uint32_t p = 1; p <= 5; p++) {
            expect_none(&o, GOSSIP_READY);
            boot_empty(&o, p);
        }
        assert_int_equal(gossip_is_ready(o.g), nodes == 8);
        gossip_use_majority(o.g, true, o.now);
        (void)expect(&o, GOSSIP_READY, GOSSIP_NONE);
        done(&o);
    }
}

/* ---- rosters */

/* n0 … n3, then n1 leaves and n4 comes: the round under way needs both sets of mirrors. */
static void a_round_needs_the_mirrors_of_before_and_of_now(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4); /* W = 3, q = 2 */
    own(&o, 3);
    struct gossip_action s1 = expect(&o, GOSSIP_SEND_SEGMENT, 1), s2 = expect(&o, GOSSIP_SEND_SEGMENT, 2);
    struct gossip_member m[] = {
        {"n0", "op", true, true}, {"n3", "op", true, true}, {"n4", "op", true, true}, {"n5", "op", true, true}};
    assert_int_equal(gossip_roster(o.g, m, 4, o.now), 0);
    gossip_answered(o.g, s1.call, GOSSIP_STORED, 3, true, 0, o.now);
    gossip_answered(o.g, s2.call, GOSSIP_STORED, 3, true, 0, o.now);
    expect_none(&o, GOSSIP_CONFIRMED); /* a quorum of before, none of now */
    assert_int_equal(gossip_number(o.g, bytes_str("n4")), 4);
    gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 4).call, GOSSIP_STORED, 3, true, 0, o.now);
    expect_none(&o, GOSSIP_CONFIRMED);
    gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 5).call, GOSSIP_STORED, 3, true, 0, o.now);
    assert_int_equal(expect(&o, GOSSIP_CONFIRMED, GOSSIP_NONE).head.size, 3);
    done(&o);
    /* and a quorum of now alone is none either */
    make_ready(&o, 4);
    own(&o, 3);
    assert_int_equal(gossip_roster(o.g, m, 4, o.now), 0);
    gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 4).call, GOSSIP_STORED, 3, true, 0, o.now);
    gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 5).call, GOSSIP_STORED, 3, true, 0, o.now);
    expect_none(&o, GOSSIP_CONFIRMED);
    gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 3).call, GOSSIP_STORED, 3, true, 0, o.now);
    expect_none(&o, GOSSIP_CONFIRMED); /* n3 is in both: one of two there */
    done(&o);
}

/* n0 with three others, three new ones each time: the fifth change ends the round, and the next is of now alone. */
static void the_fifth_roster_within_a_round_ends_it(void **state)
{
    (void)state;
    static char names[18][16];
    struct gossip_member m[4] = {{"n0", "op", true, true}};
    struct gossip_action first[7];
    struct one o;
    make_ready(&o, 4);
    own(&o, 3);
    for (unsigned k = 1; k <= 5; k++) {
        for (unsigned i = 0; i < 3; i++) {
            name_of(1 + 3 * k + i, names[3 * k + i - 3]);
            m[1 + i] = (struct gossip_member){names[3 * k + i - 3], "op", true, true};
        }
        assert_int_equal(gossip_roster(o.g, m, 4, o.now), 0);
        for (unsigned i = 0; i < 3 && k == 1; i++)
            first[4 + i] = expect(&o, GOSSIP_SEND_SEGMENT, 4 + i);
    }
    for (uint32_t p = 1; p <= 3; p++) /* of before: counted for nothing any more */
        gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, p).call, GOSSIP_STORED, 3, true, 0, o.now);
    for (uint32_t p = 4; p <= 6; p++)
        gossip_answered(o.g, first[p].call, GOSSIP_STORED, 3, true, 0, o.now);
    gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 16).call, GOSSIP_STORED, 3, true, 0, o.now);
    expect_none(&o, GOSSIP_CONFIRMED);
    gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 18).call, GOSSIP_STORED, 3, true, 0, o.now);
    assert_int_equal(expect(&o, GOSSIP_CONFIRMED, GOSSIP_NONE).head.size, 3);
    assert_int_equal(gossip_confirmed(o.g)->size, 3);
    done(&o);
}

static void what_was_confirmed_is_confirmed_by_the_new_mirrors_too(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    own(&o, 3);
    for (uint32_t p = 1; p <= 2; p++)
        gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, p).call, GOSSIP_STORED, 3, true, 0, o.now);
    expect(&o, GOSSIP_CONFIRMED, GOSSIP_NONE);
    struct gossip_member m[] = {
        {"n0", "op", true, true}, {"n1", "op", true, true}, {"n4", "op", true, true}, {"n5", "op", true, true}};
    assert_int_equal(gossip_roster(o.g, m, 4, o.now), 0);
    expect_none(&o, GOSSIP_CONFIRMED);
    gossip_answered(o.g, expect(&o, GOSSIP_SEND_SEGMENT, 5).call, GOSSIP_STORED, 3, true, 0, o.now);
    expect(&o, GOSSIP_CONFIRMED, GOSSIP_NONE);
    done(&o);
}

static void a_node_that_left_is_not_called(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    make_ready(&o, 7);
    struct gossip_member m[] = {
        {"n0", "op", true, true}, {"n1", "op", true, true}, {"n2", "op", true, true}, {"n3", "op", true, true}};
    assert_int_equal(gossip_roster(o.g, m, 4, o.now), 0);
    own(&o, 3);
    tick(&o, 40000);
    for (uint32_t p = 4; p <= 6; p++)
        assert_false(find(&o, GOSSIP_SEND_SEGMENT, p, &f) || find(&o, GOSSIP_SEND_FRONTIER, p, &f));
    assert_int_equal(gossip_count(o.g), 7);
    assert_string_equal(gossip_name(o.g, 5), "n5");
    struct tree_head h = head_of(5, 2, 0); /* and its log is nobody's here any more */
    gossip_on_segment(o.g, 5, 77, 5, 0, 2, &h, false, o.now);
    assert_int_equal(expect(&o, GOSSIP_ANSWER, 5).result, GOSSIP_UNKNOWN);
    done(&o);
}

/* Three rosters of sixteen others each, whose questions nobody answers: their slots are taken until the calls end. */
static void a_roster_that_does_not_fit_comes_again(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    static char names[80][16];
    struct gossip_member m[17] = {{"n0", "op", true, true}};
    make(&o, 1);
    gossip_start(o.g, o.now);
    for (unsigned k = 0; k < 5; k++) {
        for (unsigned i = 0; i < 16; i++) {
            name_of(1 + 16 * k + i, names[16 * k + i]);
            m[1 + i] = (struct gossip_member){names[16 * k + i], "op", true, true};
        }
        if (k < 4) {
            assert_int_equal(gossip_roster(o.g, m, 17, o.now), 0);
            assert_true(find(&o, GOSSIP_SEND_FRONTIER, gossip_number(o.g, bytes_str(names[16 * k])), &f));
        }
    }
    uint32_t mirrors[COSIGN_MIRRORS_MAX], last = gossip_number(o.g, bytes_str(names[63]));
    assert_int_equal(gossip_roster(o.g, m, 17, o.now), ERR_FULL);
    assert_int_equal(gossip_roster(o.g, m, 17, o.now), ERR_FULL); /* no better the second time */
    assert_int_equal(gossip_mirrors(o.g, 0, mirrors), 16);        /* what was in force is in force */
    for (unsigned i = 0; i < 16; i++)
        assert_in_range(mirrors[i], last - 15, last);
    while (find(&o, GOSSIP_SEND_FRONTIER, last, &f)) /* the last one is free: but one is not sixteen */
        gossip_failed(o.g, f.a.call, o.now);
    assert_int_equal(gossip_roster(o.g, m, 17, o.now), ERR_FULL);
    while (find(&o, GOSSIP_SEND_FRONTIER, GOSSIP_NONE, &f))
        gossip_failed(o.g, f.a.call, o.now);
    forget_decided(&o);
    assert_int_equal(gossip_roster(o.g, m, 17, o.now), 0); /* who leaves makes room for who comes */
    for (unsigned i = 64; i < 80; i++)
        expect(&o, GOSSIP_SEND_FRONTIER, gossip_number(o.g, bytes_str(names[i])));
    assert_int_equal(gossip_roster(o.g, m, 17, o.now), 0);
    done(&o);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_round_is_confirmed_by_q),
        cmocka_unit_test(a_slow_round_is_followed_by_the_next),
        cmocka_unit_test(a_mirror_that_is_ahead_gets_the_next_round_at_once),
        cmocka_unit_test(a_large_log_goes_in_segments),
        cmocka_unit_test(answers_that_ask_for_patience),
        cmocka_unit_test(gap_after_gap_is_slowed_down),
        cmocka_unit_test(failures_back_off_to_ten_seconds),
        cmocka_unit_test(never_more_than_four_calls_to_a_peer),
        cmocka_unit_test(mirrors_beyond_the_quorum_get_batches),
        cmocka_unit_test(spare_mirrors_follow_a_quick_quorum),
        cmocka_unit_test(a_far_mirror_rests_less),
        cmocka_unit_test(a_slow_mirror_delays_one_round_and_loses_its_place),
        cmocka_unit_test(rests_end_at_once_when_a_mirror_fails_or_the_node_stops),
        cmocka_unit_test(spare_mirrors_store_every_head_and_cosign_only_the_newest),
        cmocka_unit_test(a_silent_mirror_is_replaced_by_a_spare_in_one_round),
        cmocka_unit_test(spare_mirrors_are_asked_at_once_when_another_fails),
        cmocka_unit_test(a_majority_is_reported_before_the_quorum),
        cmocka_unit_test(without_a_region_rounds_follow_the_majority),
        cmocka_unit_test(a_start_needs_five_answers_among_eight_or_nine_nodes),
        cmocka_unit_test(a_round_needs_the_mirrors_of_before_and_of_now),
        cmocka_unit_test(the_fifth_roster_within_a_round_ends_it),
        cmocka_unit_test(what_was_confirmed_is_confirmed_by_the_new_mirrors_too),
        cmocka_unit_test(a_node_that_left_is_not_called),
        cmocka_unit_test(a_roster_that_does_not_fit_comes_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
