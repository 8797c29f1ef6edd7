/* gossip_test: the gossip core at its start: questions, recovery of the own log, READY; rule by rule. */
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

/* ---- start */

static void alone_it_is_ready_at_once(void **state)
{
    (void)state;
    struct one o;
    make(&o, 1);
    assert_false(gossip_is_ready(o.g));
    gossip_start(o.g, o.now);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    assert_true(gossip_is_ready(o.g));
    own(&o, 5);
    tick(&o, 500);
    assert_int_equal(decided(&o), 0); /* nothing can be confirmed */
    done(&o);
}

static void without_a_roster_it_is_never_ready(void **state)
{
    (void)state;
    struct one o = {.got = calloc(GOT_MAX, sizeof(struct got)), .now = 1000};
    struct gossip_settings s = {.name = "n0"};
    assert_int_equal(gossip_new(&s, &o.g), 0);
    gossip_start(o.g, o.now);
    tick(&o, 1000);
    assert_int_equal(decided(&o), 0);
    assert_false(gossip_is_ready(o.g));
    set_roster(&o, 0, 4); /* it comes later */
    boot_empty(&o, 1);
    boot_empty(&o, 2);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    done(&o);
}

static void ready_after_q_whole_answers(void **state)
{
    (void)state;
    struct one o;
    unsigned needed;
    make(&o, 7); /* W = 6, q = 4 */
    gossip_start(o.g, o.now);
    for (uint32_t p = 1; p <= 3; p++)
        boot_empty(&o, p);
    /* one without notes that hold, one half, one that fails: none counts */
    struct gossip_action q = expect_boot(&o, 4);
    gossip_frontier(o.g, q.call, NULL, 0, false, GOSSIP_NONE, o.now);
    q = expect_boot(&o, 5);
    struct gossip_item item = {3, head_of(3, 7, 0)};
    gossip_frontier(o.g, q.call, &item, 1, true, 3, o.now);
    q = expect_boot(&o, 6);
    gossip_failed(o.g, q.call, o.now);
    assert_int_equal(gossip_ready_count(o.g, &needed), 3);
    assert_int_equal(needed, 4);
    expect_none(&o, GOSSIP_READY);
    assert_false(gossip_is_ready(o.g));
    /* the rest of the half one */
    q = expect_boot(&o, 5);
    assert_int_equal(q.after, 3);
    gossip_frontier(o.g, q.call, NULL, 0, true, GOSSIP_NONE, o.now);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    done(&o);
}

static void a_mirror_that_fails_at_start_is_asked_again(void **state)
{
    (void)state;
    struct one o;
    make(&o, 4); /* W = 3, q = 2 */
    gossip_start(o.g, o.now);
    for (uint32_t p = 1; p <= 3; p++)
        gossip_failed(o.g, expect(&o, GOSSIP_SEND_FRONTIER, p).call, o.now);
    struct got f;
    while (find(&o, GOSSIP_SEND_FRONTIER, GOSSIP_NONE, &f))
        gossip_failed(o.g, f.a.call, o.now);
    tick(&o, 40);
    expect_none(&o, GOSSIP_SEND_FRONTIER);
    tick(&o, 80);
    boot_empty(&o, 1);
    boot_empty(&o, 2);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    done(&o);
}

static void nothing_of_the_own_log_leaves_before_ready(void **state)
{
    (void)state;
    struct one o;
    make(&o, 4);
    gossip_start(o.g, o.now);
    own(&o, 3);
    tick(&o, 400);
    expect_none(&o, GOSSIP_SEND_SEGMENT);
    boot_empty(&o, 1);
    boot_empty(&o, 2);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    for (uint32_t p = 1; p <= 3; p++)
        assert_int_equal(expect(&o, GOSSIP_SEND_SEGMENT, p).head.size, 3);
    done(&o);
}

/* ---- the own log at start */

static void a_log_that_was_set_back_is_recovered_first(void **state)
{
    (void)state;
    struct one o;
    make(&o, 4);
    struct tree_head mine = head_of(0, 5, 0), theirs = head_of(0, 8, 0);
    gossip_restore(o.g, 0, &mine, NULL, false);
    gossip_start(o.g, o.now);
    struct gossip_item item = {0, theirs};
    gossip_frontier(o.g, expect_boot(&o, 2).call, &item, 1, true, GOSSIP_NONE, o.now);
    expect_none(&o, GOSSIP_RECOVER); /* not before q answered: another may have even more */
    gossip_frontier(o.g, expect_boot(&o, 3).call, &item, 1, true, GOSSIP_NONE, o.now);
    struct gossip_action r = expect(&o, GOSSIP_RECOVER, GOSSIP_NONE);
    assert_int_equal(r.peer, 2);
    assert_memory_equal(&r.head, &theirs, sizeof(theirs));
    expect_none(&o, GOSSIP_READY);
    own(&o, 7); /* half of it */
    expect_none(&o, GOSSIP_READY);
    tick(&o, GOSSIP_RECOVER_MS + 20); /* does not get on: another peer */
    assert_int_equal(expect(&o, GOSSIP_RECOVER, GOSSIP_NONE).peer, 3);
    struct gossip_action s = expect(&o, GOSSIP_SEARCH, GOSSIP_NONE); /* and perhaps it is a fork */
    assert_int_equal(s.author, 0);
    own(&o, 8);
    expect_none(&o, GOSSIP_READY); /* not while that is open */
    gossip_searched(o.g, 0, o.now);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    assert_int_equal(expect(&o, GOSSIP_SEND_SEGMENT, 1).head.size, 8);
    done(&o);
}

static void a_fork_of_the_own_log_at_start_halts(void **state)
{
    (void)state;
    struct one o;
    make(&o, 4);
    struct tree_head mine = head_of(0, 5, 0);
    gossip_restore(o.g, 0, &mine, NULL, false);
    gossip_start(o.g, o.now);
    struct gossip_item item = {0, head_of(0, 5, 1)};
    gossip_frontier(o.g, expect_boot(&o, 2).call, &item, 1, true, GOSSIP_NONE, o.now);
    struct gossip_action s = expect(&o, GOSSIP_SEARCH, 2);
    assert_int_equal(s.author, 0);
    boot_empty(&o, 1);
    boot_empty(&o, 3);
    expect_none(&o, GOSSIP_READY);
    gossip_fork(o.g, 0, o.now);
    expect(&o, GOSSIP_HALT, GOSSIP_NONE);
    for (uint32_t p = 1; p <= 3; p++)
        assert_int_equal(expect(&o, GOSSIP_SEND_FORK, p).author, 0);
    own(&o, 6);
    tick(&o, 5000);
    expect_none(&o, GOSSIP_READY);
    expect_none(&o, GOSSIP_SEND_SEGMENT);
    assert_false(gossip_is_ready(o.g));
    struct tree_head h = head_of(1, 5, 0); /* others are still mirrored */
    struct gossip_action st = push(&o, 1, 3, 1, 0, 5, h, GOSSIP_STORE);
    assert_true(st.cosigned);
    done(&o);
}

/* A mirror that is behind, or holds what can be checked here, is no reason to wait. */
static void a_shorter_own_log_elsewhere_is_looked_into(void **state)
{
    (void)state;
    struct one o;
    make(&o, 4);
    struct tree_head mine = head_of(0, 5, 0);
    gossip_restore(o.g, 0, &mine, NULL, false);
    gossip_start(o.g, o.now);
    struct gossip_item item = {0, head_of(0, 3, 0)};
    gossip_frontier(o.g, expect_boot(&o, 2).call, &item, 1, true, GOSSIP_NONE, o.now);
    assert_int_equal(expect(&o, GOSSIP_SEARCH, 2).head.size, 3);
    boot_empty(&o, 3);
    expect_none(&o, GOSSIP_READY);
    gossip_searched(o.g, 0, o.now);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    assert_int_equal(expect(&o, GOSSIP_SEND_SEGMENT, 2).from, 3); /* and it is not punished */
    done(&o);
}

/* One mirror says something else about the own log each time it is heard, and never answers what it is asked then. */
static void a_liar_keeps_nobody_from_ready(void **state)
{
    (void)state;
    struct one o;
    make(&o, 4);
    struct tree_head mine = head_of(0, 5, 0);
    gossip_restore(o.g, 0, &mine, NULL, false);
    gossip_start(o.g, o.now);
    for (unsigned i = 1; i <= 10; i++)
        claims(&o, 3, 0, head_of(0, 5, i));
    assert_int_equal(expect(&o, GOSSIP_SEARCH, 3).author, 0);
    struct gossip_item item = {0, mine}, other = {0, head_of(0, 3, 0)};
    gossip_frontier(o.g, expect_boot(&o, 1).call, &item, 1, true, GOSSIP_NONE, o.now);
    gossip_frontier(o.g, expect_boot(&o, 2).call, &other, 1, true, GOSSIP_NONE, o.now);
    expect_none(&o, GOSSIP_READY); /* what came with a note is waited for */
    gossip_searched(o.g, 0, o.now);
    claims(&o, 3, 0, head_of(0, 5, 11));
    assert_int_equal(expect(&o, GOSSIP_SEARCH, 2).head.size, 3);
    gossip_searched(o.g, 0, o.now);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    expect_none(&o, GOSSIP_SEARCH);
    done(&o);
    make(&o, 4); /* and with nothing signed to look into, at once */
    gossip_restore(o.g, 0, &mine, NULL, false);
    gossip_start(o.g, o.now);
    claims(&o, 3, 0, head_of(0, 5, 1));
    expect(&o, GOSSIP_SEARCH, 3);
    for (uint32_t p = 1; p <= 2; p++)
        gossip_frontier(o.g, expect_boot(&o, p).call, &item, 1, true, GOSSIP_NONE, o.now);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    done(&o);
}

/* After READY somebody shows more of the own log than there is: the owner's news, or a twin. */
static void a_larger_own_head_after_ready_is_searched_after_a_second(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    own(&o, 3);
    struct gossip_item items[] = {{0, head_of(0, 4, 0)}};
    gossip_on_frontier(o.g, 1, 5, items, 1, GOSSIP_NONE, false, o.now);
    tick(&o, 500);
    own(&o, 4);
    tick(&o, 1000);
    expect_none(&o, GOSSIP_SEARCH);
    items[0].head = head_of(0, 9, 1);
    gossip_on_frontier(o.g, 1, 6, items, 1, GOSSIP_NONE, false, o.now);
    expect_none(&o, GOSSIP_SEARCH);
    tick(&o, 1020);
    assert_int_equal(expect(&o, GOSSIP_SEARCH, 1).head.size, 9);
    done(&o);
}

static void a_core_that_lost_an_action_decides_no_more(void **state)
{
    (void)state;
    struct one o;
    struct gossip_batch batch;
    make_ready(&o, 3);
    for (uint64_t request = 0; request < GOSSIP_BATCH_MAX; request++)
        gossip_on_get(o.g, 1, request, 2, 0, o.now);
    assert_int_equal(gossip_take(o.g, &batch), 0);
    assert_int_equal(batch.count, GOSSIP_BATCH_MAX);
    assert_int_equal(batch.at[GOSSIP_BATCH_MAX - 1].request, GOSSIP_BATCH_MAX - 1);
    gossip_batch_done(&batch);
    for (uint64_t request = 0; request <= GOSSIP_BATCH_MAX; request++)
        gossip_on_get(o.g, 1, request, 2, 0, o.now);
    assert_int_equal(gossip_take(o.g, &batch), ERR_FULL);
    assert_int_equal(batch.count, 0);
    own(&o, 1);
    assert_int_equal(gossip_take(o.g, &batch), ERR_FULL);
    assert_int_equal(batch.count, 0);
    done(&o);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_core_that_lost_an_action_decides_no_more),
        cmocka_unit_test(alone_it_is_ready_at_once),
        cmocka_unit_test(without_a_roster_it_is_never_ready),
        cmocka_unit_test(ready_after_q_whole_answers),
        cmocka_unit_test(a_mirror_that_fails_at_start_is_asked_again),
        cmocka_unit_test(nothing_of_the_own_log_leaves_before_ready),
        cmocka_unit_test(a_log_that_was_set_back_is_recovered_first),
        cmocka_unit_test(a_fork_of_the_own_log_at_start_halts),
        cmocka_unit_test(a_shorter_own_log_elsewhere_is_looked_into),
        cmocka_unit_test(a_liar_keeps_nobody_from_ready),
        cmocka_unit_test(a_larger_own_head_after_ready_is_searched_after_a_second),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
