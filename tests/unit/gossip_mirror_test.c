/* gossip_mirror_test: the gossip core and others' logs: what is stored, what is cosigned, what is answered; rule by
 * rule. */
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

/* ---- segments that come */

static void a_segment_is_stored_then_cosigned_then_answered(void **state)
{
    (void)state;
    struct one o;
    struct gossip_author a;
    make_ready(&o, 4);
    struct tree_head h = head_of(1, 7, 0);
    struct gossip_action s = push(&o, 1, 9, 1, 0, 7, h, GOSSIP_STORE);
    assert_int_equal(s.author, 1);
    assert_int_equal(s.call, 0);
    assert_true(s.cosigned); /* recorded with it */
    assert_int_equal(decided(&o), 0);
    gossip_stored(o.g, s.job, GOSSIP_STORED, 7, &h, o.now);
    struct gossip_action c = expect(&o, GOSSIP_COSIGN, GOSSIP_NONE);
    assert_memory_equal(&c.head, &h, sizeof(h));
    expect_none(&o, GOSSIP_ANSWER);
    gossip_cosigned(o.g, c.job, true, o.now);
    struct gossip_action r = expect(&o, GOSSIP_ANSWER, 1);
    assert_int_equal(r.request, 9);
    assert_int_equal(r.result, GOSSIP_STORED);
    assert_int_equal(r.size, 7);
    assert_int_equal(r.job, c.job);
    assert_true(r.cosigned);
    gossip_author(o.g, 1, &a);
    assert_int_equal(a.held.size, 7);
    assert_int_equal(a.cosigned.size, 7);
    assert_true(a.active && a.mirror && !a.frozen);
    assert_int_equal(decided(&o), 0);
    /* again, because the answer was lost: known, and cosigned again */
    c = push(&o, 1, 10, 1, 0, 7, h, GOSSIP_COSIGN);
    gossip_cosigned(o.g, c.job, true, o.now);
    r = expect(&o, GOSSIP_ANSWER, 1);
    assert_int_equal(r.result, GOSSIP_KNOWN);
    assert_true(r.cosigned);
    /* only the note, no entries: the same */
    c = push(&o, 1, 11, 1, 7, 7, h, GOSSIP_COSIGN);
    gossip_cosigned(o.g, c.job, false, o.now); /* the token is away */
    r = expect(&o, GOSSIP_ANSWER, 1);
    assert_int_equal(r.result, GOSSIP_KNOWN);
    assert_false(r.cosigned);
    done(&o);
}

static void half_a_log_is_not_cosigned(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    struct tree_head h = head_of(1, 100, 0);
    struct gossip_action s = push(&o, 1, 1, 1, 0, 40, h, GOSSIP_STORE);
    assert_false(s.cosigned);
    gossip_stored(o.g, s.job, GOSSIP_STORED, 40, &h, o.now);
    struct gossip_action r = expect(&o, GOSSIP_ANSWER, 1);
    assert_int_equal(r.size, 40);
    assert_false(r.cosigned);
    expect_none(&o, GOSSIP_COSIGN);
    r = push(&o, 1, 2, 1, 60, 100, h, GOSSIP_ANSWER);
    assert_int_equal(r.result, GOSSIP_GAP);
    assert_int_equal(r.size, 40);
    s = push(&o, 1, 3, 1, 40, 100, h, GOSSIP_STORE);
    assert_true(s.cosigned);
    gossip_stored(o.g, s.job, GOSSIP_STORED, 100, &h, o.now);
    expect(&o, GOSSIP_COSIGN, GOSSIP_NONE);
    done(&o);
}

static void segments_that_are_refused_without_the_store(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    push_whole(&o, 1, 0, 7);
    const struct {
        uint32_t author;
        uint64_t from, to;
        struct tree_head head;
        enum gossip_result result;
    } row[] = {
        {1, 8, 9, head_of(1, 9, 0), GOSSIP_GAP},          {1, 9, 8, head_of(1, 9, 0), GOSSIP_BAD},
        {1, 7, 10, head_of(1, 9, 0), GOSSIP_BAD},         {1, 0, 0, head_of(1, 0, 0), GOSSIP_BAD},
        {1, 0, 7, head_of(1, 7, 1), GOSSIP_CONFLICT},     {9, 0, 1, head_of(9, 1, 0), GOSSIP_UNKNOWN},
        {999999, 0, 1, head_of(9, 1, 0), GOSSIP_UNKNOWN}, {1, 0, 5, head_of(1, 5, 0), GOSSIP_KNOWN},
        {0, 0, 5, head_of(0, 5, 0), GOSSIP_KNOWN},
    };
    for (size_t i = 0; i < sizeof(row) / sizeof(*row); i++) {
        gossip_on_segment(o.g, 1, 50 + i, row[i].author, row[i].from, row[i].to, &row[i].head, false, o.now);
        struct gossip_action r = expect(&o, GOSSIP_ANSWER, 1);
        assert_int_equal(r.result, row[i].result);
        assert_int_equal(r.request, 50 + i);
        assert_false(r.cosigned);
        expect_none(&o, GOSSIP_STORE);
        expect_none(&o, GOSSIP_COSIGN);
    }
    done(&o);
}

static void one_store_per_author_in_order(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    make_ready(&o, 4);
    struct tree_head h1 = head_of(1, 5, 0), h2 = head_of(1, 9, 0), h3 = head_of(2, 4, 0);
    struct gossip_action s = push(&o, 1, 1, 1, 0, 5, h1, GOSSIP_STORE);
    gossip_on_segment(o.g, 2, 2, 1, 0, 5, &h1, false, o.now); /* the same, by another */
    gossip_on_segment(o.g, 1, 3, 1, 5, 9, &h2, false, o.now); /* the next */
    assert_int_equal(decided(&o), 0);
    struct gossip_action other = push(&o, 2, 4, 2, 0, 4, h3, GOSSIP_STORE); /* another author need not wait */
    gossip_stored(o.g, s.job, GOSSIP_STORED, 5, &h1, o.now);
    struct gossip_action c1 = expect(&o, GOSSIP_COSIGN, 1);
    expect_none(&o, GOSSIP_COSIGN); /* for the other: no use */
    struct gossip_action next = expect(&o, GOSSIP_STORE, GOSSIP_NONE);
    assert_int_equal(next.request, 3);
    gossip_cosigned(o.g, c1.job, true, o.now);
    gossip_stored(o.g, other.job, GOSSIP_BAD, 0, &h3, o.now);
    gossip_stored(o.g, next.job, GOSSIP_BUSY, 0, &(struct tree_head){0}, o.now); /* a failed disk changes nothing */
    static const enum gossip_result want[5] = {0, GOSSIP_STORED, GOSSIP_KNOWN, GOSSIP_BUSY, GOSSIP_BAD};
    unsigned seen = 0;
    while (find(&o, GOSSIP_ANSWER, GOSSIP_NONE, &f)) { /* each once */
        assert_int_equal(f.a.result, want[f.a.request]);
        assert_int_equal(seen & 1u << f.a.request, 0);
        assert_true(f.a.result != GOSSIP_BUSY || f.a.retry_after_ms > 0);
        seen |= 1u << f.a.request;
    }
    assert_int_equal(seen, 0x1e);
    struct gossip_author a;
    gossip_author(o.g, 1, &a);
    assert_int_equal(a.held.size, 5);
    done(&o);
}

static void too_many_segments_are_answered_busy(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    struct tree_head h = head_of(1, 5, 0);
    struct gossip_action s = push(&o, 1, 0, 1, 0, 5, h, GOSSIP_STORE);
    for (unsigned i = 1; i < GOSSIP_STORES_MAX; i++)
        gossip_on_segment(o.g, 1, i, 1, 0, 5, &h, false, o.now);
    assert_int_equal(decided(&o), 0);
    struct gossip_action r = push(&o, 1, GOSSIP_STORES_MAX, 1, 0, 5, h, GOSSIP_ANSWER);
    assert_int_equal(r.result, GOSSIP_BUSY);
    assert_true(r.retry_after_ms > 0);
    gossip_stored(o.g, s.job, GOSSIP_STORED, 5, &h, o.now);
    unsigned answered = 0;
    struct got f;
    gossip_cosigned(o.g, expect(&o, GOSSIP_COSIGN, GOSSIP_NONE).job, true, o.now);
    while (find(&o, GOSSIP_ANSWER, GOSSIP_NONE, &f))
        answered++;
    assert_int_equal(answered, GOSSIP_STORES_MAX);
    done(&o);
}

/* ---- what is not cosigned */

/* Whoever repeats another's segment costs no signature: only the author has a use for one. */
static void only_the_author_gets_a_cosignature(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    struct tree_head h = head_of(1, 7, 0);
    struct gossip_action s = push(&o, 2, 1, 1, 0, 7, h, GOSSIP_STORE);
    assert_false(s.cosigned);
    gossip_stored(o.g, s.job, GOSSIP_STORED, 7, &h, o.now);
    struct gossip_action r = expect(&o, GOSSIP_ANSWER, 2);
    assert_int_equal(r.result, GOSSIP_STORED);
    assert_false(r.cosigned);
    for (unsigned i = 0; i < 5; i++) { /* no entries: the note alone */
        r = push(&o, 3, 2 + i, 1, 7, 7, h, GOSSIP_ANSWER);
        assert_int_equal(r.result, GOSSIP_KNOWN);
        assert_false(r.cosigned);
    }
    expect_none(&o, GOSSIP_COSIGN);
    push(&o, 1, 9, 1, 7, 7, h, GOSSIP_COSIGN);
    done(&o);
}

/* An author that repeats its segments has one signature under way, and may ask again for one that was lost. */
static void one_cosignature_per_author_at_a_time(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    struct tree_head h = head_of(1, 7, 0), next = head_of(1, 8, 0), other = head_of(2, 7, 0);
    push_whole(&o, 1, 0, 7);
    push_whole(&o, 2, 0, 7);
    struct gossip_action c = push(&o, 1, 1, 1, 7, 7, h, GOSSIP_COSIGN);
    for (unsigned i = 2; i < 10; i++) {
        struct gossip_action r = push(&o, 1, i, 1, 7, 7, h, GOSSIP_ANSWER);
        assert_int_equal(r.result, GOSSIP_KNOWN);
        assert_false(r.cosigned);
    }
    push(&o, 2, 10, 2, 7, 7, other, GOSSIP_COSIGN); /* others do not wait for it */
    struct gossip_action s = push(&o, 1, 11, 1, 7, 8, next, GOSSIP_STORE);
    gossip_stored(o.g, s.job, GOSSIP_STORED, 8, &next, o.now);
    assert_false(expect(&o, GOSSIP_ANSWER, 1).cosigned);
    expect_none(&o, GOSSIP_COSIGN);
    gossip_cosigned(o.g, c.job, true, o.now);
    assert_true(expect(&o, GOSSIP_ANSWER, 1).cosigned);
    push(&o, 1, 12, 1, 8, 8, next, GOSSIP_COSIGN);
    done(&o);
}

static void not_cosigned_before_ready_nor_below_a_floor(void **state)
{
    (void)state;
    struct one o;
    make(&o, 4);
    gossip_start(o.g, o.now);
    struct tree_head h5 = head_of(1, 5, 0), h9 = head_of(1, 9, 0);
    struct gossip_action s = push(&o, 1, 1, 1, 0, 5, h5, GOSSIP_STORE);
    assert_false(s.cosigned);
    gossip_stored(o.g, s.job, GOSSIP_STORED, 5, &h5, o.now);
    assert_false(expect(&o, GOSSIP_ANSWER, 1).cosigned); /* not READY */
    struct gossip_item item = {1, h9};                   /* a mirror holds what this node may have cosigned */
    gossip_frontier(o.g, expect_boot(&o, 3).call, &item, 1, true, GOSSIP_NONE, o.now);
    boot_empty(&o, 2);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    struct gossip_action r = push(&o, 1, 2, 1, 5, 5, h5, GOSSIP_ANSWER);
    assert_int_equal(r.result, GOSSIP_KNOWN);
    assert_false(r.cosigned); /* below the floor */
    s = push(&o, 1, 3, 1, 5, 9, h9, GOSSIP_STORE);
    assert_true(s.cosigned);
    assert_memory_equal(&s.floor, &h9, sizeof(h9));
    gossip_stored(o.g, s.job, GOSSIP_STORED, 9, &h9, o.now);
    struct gossip_action c = expect(&o, GOSSIP_COSIGN, GOSSIP_NONE);
    assert_memory_equal(&c.floor, &h9, sizeof(h9));
    done(&o);
}

static void another_root_than_the_floor_is_not_cosigned(void **state)
{
    (void)state;
    struct one o;
    make(&o, 4);
    gossip_start(o.g, o.now);
    struct gossip_item item = {1, head_of(1, 9, 0)};
    gossip_frontier(o.g, expect_boot(&o, 3).call, &item, 1, true, GOSSIP_NONE, o.now);
    boot_empty(&o, 2);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    struct tree_head fork = head_of(1, 9, 1);
    struct gossip_action s = push(&o, 1, 3, 1, 0, 9, fork, GOSSIP_STORE);
    assert_false(s.cosigned);
    gossip_stored(o.g, s.job, GOSSIP_STORED, 9, &fork, o.now);
    assert_false(expect(&o, GOSSIP_ANSWER, 1).cosigned);
    struct gossip_action search = expect(&o, GOSSIP_SEARCH, 3); /* and the other one is looked into */
    assert_int_equal(search.author, 1);
    assert_memory_equal(&search.head, &item.head, sizeof(search.head));
    done(&o);
}

/* What lies behind the floor may be on another branch. The store is told which head has to be continued, as long as the
 * node runs: also when nobody answered the search, and after any number of other doubts. */
static void a_floor_is_a_head_not_a_number(void **state)
{
    (void)state;
    struct one o;
    make(&o, 4);
    gossip_start(o.g, o.now);
    struct gossip_item item = {1, head_of(1, 9, 0)};
    gossip_frontier(o.g, expect_boot(&o, 3).call, &item, 1, true, GOSSIP_NONE, o.now);
    boot_empty(&o, 2);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    struct tree_head beyond = head_of(1, 12, 1);
    struct gossip_action s = push(&o, 1, 3, 1, 0, 12, beyond, GOSSIP_STORE);
    assert_true(s.cosigned);
    assert_memory_equal(&s.floor, &item.head, sizeof(s.floor));
    gossip_stored(o.g, s.job, GOSSIP_STORED, 12, &beyond, o.now);
    struct gossip_action c = expect(&o, GOSSIP_COSIGN, GOSSIP_NONE);
    assert_memory_equal(&c.floor, &item.head, sizeof(c.floor));
    gossip_cosigned(o.g, c.job, false, o.now); /* the store has another root there */
    assert_false(expect(&o, GOSSIP_ANSWER, 1).cosigned);
    assert_int_equal(expect(&o, GOSSIP_SEARCH, 3).head.size, 9);
    gossip_searched(o.g, 1, o.now); /* nobody answered: that judges nothing */
    for (unsigned i = 0; i < 20; i++)
        claims(&o, 2, 1, head_of(1, 12, 2 + i));
    c = push(&o, 1, 5, 1, 12, 12, beyond, GOSSIP_COSIGN);
    assert_memory_equal(&c.floor, &item.head, sizeof(c.floor));
    beyond = head_of(1, 14, 1);
    s = push(&o, 1, 6, 1, 12, 14, beyond, GOSSIP_STORE);
    assert_memory_equal(&s.floor, &item.head, sizeof(s.floor));
    done(&o);
}

static void restored_cosignatures_bind(void **state)
{
    (void)state;
    struct one o;
    make(&o, 4);
    struct tree_head h5 = head_of(1, 5, 0), h9 = head_of(1, 9, 0), held = head_of(2, 6, 1), other = head_of(2, 6, 0);
    gossip_restore(o.g, 1, &h5, &h9, false); /* signed more than is there */
    gossip_restore(o.g, 2, &held, &other, false);
    gossip_start(o.g, o.now);
    boot_empty(&o, 2);
    boot_empty(&o, 3);
    assert_false(push(&o, 1, 2, 1, 5, 5, h5, GOSSIP_ANSWER).cosigned);
    assert_false(push(&o, 2, 3, 2, 6, 6, held, GOSSIP_ANSWER).cosigned);
    struct gossip_action s = push(&o, 1, 4, 1, 5, 9, h9, GOSSIP_STORE);
    assert_true(s.cosigned);
    done(&o);
}

static void only_mirrors_of_an_author_cosign(void **state)
{
    (void)state;
    struct one o;
    make(&o, 4);
    struct gossip_member m[] = {
        {"n0", "op", true, false}, {"n1", "op", true, true}, {"n2", "op", true, true}, {"n3", "op", true, true}};
    assert_int_equal(gossip_roster(o.g, m, 4, o.now), 0);
    gossip_start(o.g, o.now);
    for (uint32_t p = 1; p <= 3; p++)
        boot_empty(&o, p);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    assert_int_equal(push(&o, 1, 1, 1, 0, 5, head_of(1, 5, 0), GOSSIP_ANSWER).result, GOSSIP_UNKNOWN);
    own(&o, 3); /* but its own log has mirrors */
    for (uint32_t p = 1; p <= 3; p++)
        expect(&o, GOSSIP_SEND_SEGMENT, p);
    tick(&o, 40000);
    expect_none(&o, GOSSIP_SEND_FRONTIER);
    done(&o);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_segment_is_stored_then_cosigned_then_answered),
        cmocka_unit_test(half_a_log_is_not_cosigned),
        cmocka_unit_test(segments_that_are_refused_without_the_store),
        cmocka_unit_test(one_store_per_author_in_order),
        cmocka_unit_test(too_many_segments_are_answered_busy),
        cmocka_unit_test(only_the_author_gets_a_cosignature),
        cmocka_unit_test(one_cosignature_per_author_at_a_time),
        cmocka_unit_test(not_cosigned_before_ready_nor_below_a_floor),
        cmocka_unit_test(another_root_than_the_floor_is_not_cosigned),
        cmocka_unit_test(a_floor_is_a_head_not_a_number),
        cmocka_unit_test(restored_cosignatures_bind),
        cmocka_unit_test(only_mirrors_of_an_author_cosign),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
