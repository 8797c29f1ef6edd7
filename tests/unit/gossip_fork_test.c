/* gossip_fork_test: the gossip core and heads that do not fit: doubts, searches, forks; rule by rule. */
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

/* ---- heads that do not fit, and forks */

static void other_roots_are_searched(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    push_whole(&o, 1, 0, 7);
    push_whole(&o, 1, 7, 9);
    claims(&o, 2, 1, head_of(1, 9, 0)); /* the same: nothing */
    claims(&o, 2, 1, head_of(1, 7, 0)); /* behind: nothing */
    expect_none(&o, GOSSIP_SEARCH);
    claims(&o, 2, 1, head_of(1, 9, 1));
    claims(&o, 3, 1, head_of(1, 9, 1)); /* the same: one search */
    struct gossip_action s = expect(&o, GOSSIP_SEARCH, 2);
    assert_int_equal(s.author, 1);
    assert_int_equal(s.head.size, 9);
    claims(&o, 3, 1, head_of(1, 7, 1)); /* a size that was held a while ago */
    expect_none(&o, GOSSIP_SEARCH);     /* one at a time */
    gossip_searched(o.g, 1, o.now);
    assert_int_equal(expect(&o, GOSSIP_SEARCH, 3).head.size, 7);
    gossip_searched(o.g, 1, o.now);
    expect_none(&o, GOSSIP_SEARCH);
    /* the store finds that a segment does not continue what is there */
    struct tree_head fork = head_of(1, 12, 1);
    struct gossip_action st = push(&o, 1, 7, 1, 9, 12, fork, GOSSIP_STORE);
    gossip_stored(o.g, st.job, GOSSIP_CONFLICT, 9, &fork, o.now);
    assert_int_equal(expect(&o, GOSSIP_ANSWER, 1).result, GOSSIP_CONFLICT);
    expect_none(&o, GOSSIP_COSIGN);
    assert_int_equal(expect(&o, GOSSIP_SEARCH, 1).head.size, 12); /* it will never be reached: now */
    gossip_searched(o.g, 1, o.now);
    claims(&o, 2, 1, head_of(1, 14, 1)); /* a mere claim beyond what is held waits, until the store knows better */
    expect_none(&o, GOSSIP_SEARCH);
    fork = head_of(1, 14, 1);
    st = push(&o, 2, 8, 1, 9, 14, fork, GOSSIP_STORE);
    gossip_stored(o.g, st.job, GOSSIP_CONFLICT, 9, &fork, o.now);
    assert_int_equal(expect(&o, GOSSIP_SEARCH, 2).head.size, 14);
    done(&o);
}

/* A peer invents another root at every occasion: it is looked into once, then not for a while, in whatever session. */
static void an_invented_root_is_searched_once_in_a_while(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    unsigned searches = 0, root = 1;
    make_ready(&o, 4);
    push_whole(&o, 1, 0, 7);
    const uint64_t end = o.now + 60000;
    for (; o.now < end; tick(&o, 100)) {
        gossip_connected(o.g, 2, o.now);
        for (unsigned i = 0; i < 5; i++)
            claims(&o, 2, 1, head_of(1, 7, root++));
        if (find(&o, GOSSIP_SEARCH, 2, &f)) {
            searches++;
            expect_none(&o, GOSSIP_SEARCH);
            gossip_searched(o.g, 1, o.now);
            expect_none(&o, GOSSIP_SEARCH);
        }
        forget_decided(&o);
    }
    assert_in_range(searches, 5, 13);   /* every 5 to 10 s */
    claims(&o, 3, 1, head_of(1, 7, 1)); /* others are believed */
    expect(&o, GOSSIP_SEARCH, 3);
    done(&o);
}

/* What is signed neither waits for what is not, nor makes room for it. */
static void signed_heads_come_before_what_peers_say(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 17);
    for (uint32_t author = 1; author <= 2;
         author++) { /* of the first few wait, of the second more than there is room */
        push_whole(&o, author, 0, 7);
        struct tree_head h = head_of(author, 9, 1);
        for (uint32_t p = 3; p <= (author == 1 ? 6u : 16u); p++) {
            claims(&o, p, author, head_of(author, 7, p));
            if (p == 5)
                gossip_shown(o.g, author, &h, o.now); /* until what is held gets there */
        }
        expect(&o, GOSSIP_SEARCH, 3);
        push_whole(&o, author, 7, 10);
        gossip_searched(o.g, author, o.now);
        struct gossip_action s = expect(&o, GOSSIP_SEARCH, GOSSIP_NONE);
        assert_memory_equal(&s.head, &h, sizeof(h));
        gossip_searched(o.g, author, o.now);
        assert_int_equal(expect(&o, GOSSIP_SEARCH, GOSSIP_NONE).head.size, 7);
    }
    done(&o);
}

/* The author keeps the search busy with true checkpoints of long ago, and workloads of its own show more of them: what
 * an honest peer brings of the other branch has its turn all the same. */
static void who_brings_most_pushes_out_its_own(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    make_ready(&o, 4);
    for (unsigned i = 1; i <= 4; i++)
        push_whole(&o, 1, 100 * i - 100, 100 * i);
    for (unsigned i = 1; i < 60; i++) {
        struct tree_head h = head_of(1, i, 0);
        gossip_on_segment(o.g, 1, i, 1, i, i, &h, false, o.now);
        if (i == 4) {
            h = head_of(1, 90, 1);
            gossip_on_segment(o.g, 2, i, 1, 90, 90, &h, false, o.now);
        }
        h = head_of(1, 100 + i, 0);
        if (i % 2 == 0)
            gossip_shown(o.g, 1, &h, o.now);
    }
    expect(&o, GOSSIP_SEARCH, 1);
    for (unsigned i = 0; i < 8; i++) {
        gossip_searched(o.g, 1, o.now);
        if (find(&o, GOSSIP_SEARCH, 2, &f)) {
            assert_int_equal(f.a.head.size, 90);
            done(&o);
            return;
        }
    }
    fail_msg("the honest peer was not heard");
}

/* The author brings its other branch itself, so that nobody else is asked for the proof: others are. */
static void who_is_not_the_author_is_asked_rather(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    for (unsigned i = 1; i <= 4; i++)
        push_whole(&o, 1, 100 * i - 100, 100 * i);
    for (uint64_t size = 90; size <= 91; size++) {
        struct tree_head h = head_of(1, size, 1);
        gossip_on_segment(o.g, 1, size, 1, size, size, &h, false, o.now);
    }
    expect(&o, GOSSIP_SEARCH, 1);
    for (uint64_t size = 90; size <= 91; size++) { /* the one is under way, the other waits */
        struct tree_head h = head_of(1, size, 1);
        gossip_on_segment(o.g, 2, size, 1, size, size, &h, false, o.now);
    }
    gossip_searched(o.g, 1, o.now);
    assert_int_equal(expect(&o, GOSSIP_SEARCH, 2).head.size, 91);
    gossip_searched(o.g, 1, o.now);
    assert_int_equal(expect(&o, GOSSIP_SEARCH, 2).head.size, 90);
    gossip_searched(o.g, 1, o.now);
    expect_none(&o, GOSSIP_SEARCH);
    done(&o);
}

static void shown_heads_are_compared(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    push_whole(&o, 1, 0, 7);
    struct tree_head h = head_of(1, 7, 0);
    gossip_shown(o.g, 1, &h, o.now);
    expect_none(&o, GOSSIP_SEARCH);
    h = head_of(1, 5, 0); /* a size in between: only the store can tell */
    gossip_shown(o.g, 1, &h, o.now);
    assert_int_equal(expect(&o, GOSSIP_SEARCH, GOSSIP_NONE).peer, GOSSIP_NONE);
    gossip_searched(o.g, 1, o.now);
    h = head_of(1, 9, 1); /* more than is here: waits, and the author is asked */
    gossip_shown(o.g, 1, &h, o.now);
    expect_none(&o, GOSSIP_SEARCH);
    tick(&o, 120);
    assert_int_equal(expect(&o, GOSSIP_SEND_GET, 1).from, 7);
    push_whole(&o, 1, 7, 10);
    assert_int_equal(expect(&o, GOSSIP_SEARCH, GOSSIP_NONE).head.size, 9);
    gossip_searched(o.g, 1, o.now);
    for (unsigned i = 0; i < 40; i++) { /* bounded */
        h = head_of(1, 100 + i, 0);
        gossip_shown(o.g, 1, &h, o.now);
    }
    struct got f;
    unsigned searches = 0;
    push_whole(&o, 1, 10, 200);
    while (find(&o, GOSSIP_SEARCH, GOSSIP_NONE, &f)) {
        searches++;
        assert_true(f.a.head.size >= 132); /* the newest stay */
        gossip_searched(o.g, 1, o.now);
    }
    assert_int_equal(searches, 8);
    done(&o);
}

static void a_fork_freezes_and_floods_first(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    make_ready(&o, 4);
    push_whole(&o, 1, 0, 7);
    claims(&o, 3, 1, head_of(1, 9, 0));
    struct tree_head h = head_of(1, 8, 0);
    struct gossip_action st = push(&o, 1, 21, 1, 7, 8, h, GOSSIP_STORE); /* under way */
    gossip_on_segment(o.g, 2, 22, 1, 7, 8, &h, false, o.now);            /* and one that waits */
    forget_decided(&o);
    gossip_fork(o.g, 1, o.now);
    for (size_t i = 0; i < decided(&o); i++)
        assert_int_equal(o.got[i].a.type, GOSSIP_SEND_FORK);
    struct gossip_action s1 = expect(&o, GOSSIP_SEND_FORK, 1), s2 = expect(&o, GOSSIP_SEND_FORK, 2),
                         s3 = expect(&o, GOSSIP_SEND_FORK, 3);
    gossip_fork(o.g, 1, o.now); /* known */
    gossip_connected(o.g, 1, o.now);
    tick(&o, 200);
    expect_none(&o, GOSSIP_SEND_FORK);
    /* nothing more is stored, cosigned, pulled */
    gossip_stored(o.g, st.job, GOSSIP_STORED, 8, &h, o.now);
    expect_none(&o, GOSSIP_COSIGN);
    expect_none(&o, GOSSIP_STORE);
    for (unsigned i = 21; i <= 22; i++)
        assert_int_equal(expect(&o, GOSSIP_ANSWER, GOSSIP_NONE).result, GOSSIP_FROZEN);
    assert_int_equal(push(&o, 1, 23, 1, 8, 9, head_of(1, 9, 0), GOSSIP_ANSWER).result, GOSSIP_FROZEN);
    gossip_on_get(o.g, 3, 24, 1, 0, o.now);
    assert_int_equal(expect(&o, GOSSIP_ANSWER, 3).result, GOSSIP_FROZEN);
    /* until each has it */
    gossip_answered(o.g, s1.call, GOSSIP_STORED, 0, false, 0, o.now);
    gossip_failed(o.g, s2.call, o.now);
    gossip_answered(o.g, s3.call, GOSSIP_BAD, 0, false, 0, o.now);
    tick(&o, 300);
    expect_none(&o, GOSSIP_SEND_GET);
    gossip_answered(o.g, expect(&o, GOSSIP_SEND_FORK, 2).call, GOSSIP_STORED, 0, false, 0, o.now);
    gossip_answered(o.g, expect(&o, GOSSIP_SEND_FORK, 3).call, GOSSIP_STORED, 0, false, 0, o.now);
    tick(&o, 30000);
    expect_none(&o, GOSSIP_SEND_FORK);
    /* one that starts again gets it again */
    gossip_on_frontier(o.g, 2, 25, NULL, 0, GOSSIP_NONE, true, o.now);
    assert_true(find(&o, GOSSIP_SEND_FORK, 2, &f));
    /* a new session may be one whose disk was set back: nothing that it ever acknowledged counts */
    gossip_connected(o.g, 1, o.now);
    expect(&o, GOSSIP_SEND_FORK, 1);
    struct gossip_author a;
    gossip_author(o.g, 1, &a);
    assert_true(a.frozen);
    done(&o);
}

static void a_restored_fork_is_told_again(void **state)
{
    (void)state;
    struct one o;
    make(&o, 4);
    struct tree_head h = head_of(1, 8, 0);
    gossip_restore(o.g, 1, &h, &h, true);
    gossip_start(o.g, o.now);
    assert_true(decided(&o) > 0);
    assert_int_equal(o.got[0].a.type, GOSSIP_SEND_FORK);
    for (uint32_t p = 1; p <= 3; p++)
        expect(&o, GOSSIP_SEND_FORK, p);
    done(&o);
}

/* A copy that was altered here says nothing about its author: nobody is told, until somebody brings a proof. */
static void a_damaged_copy_accuses_nobody(void **state)
{
    (void)state;
    struct one o;
    struct gossip_author a;
    make(&o, 4);
    struct tree_head h = head_of(1, 8, 0);
    gossip_restore(o.g, 1, &h, &h, false);
    gossip_damaged(o.g, 1);
    gossip_start(o.g, o.now);
    boot_empty(&o, 2);
    boot_empty(&o, 3);
    expect(&o, GOSSIP_READY, GOSSIP_NONE);
    tick(&o, 1000);
    expect_none(&o, GOSSIP_SEND_FORK);
    gossip_author(o.g, 1, &a);
    assert_true(a.frozen);
    assert_int_equal(push(&o, 1, 4, 1, 8, 9, head_of(1, 9, 0), GOSSIP_ANSWER).result, GOSSIP_FROZEN);
    claims(&o, 2, 1, head_of(1, 8, 1));
    tick(&o, 1000);
    expect_none(&o, GOSSIP_SEARCH);
    expect_none(&o, GOSSIP_SEND_GET);
    gossip_fork(o.g, 1, o.now);
    for (uint32_t p = 1; p <= 3; p++)
        expect(&o, GOSSIP_SEND_FORK, p);
    done(&o);
}

/* The store may know before the core does: told it is all the same. */
static void a_fork_that_the_store_knew_first_is_flooded(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    struct tree_head h = head_of(1, 8, 0);
    struct gossip_action s = push(&o, 1, 1, 1, 0, 8, h, GOSSIP_STORE);
    gossip_stored(o.g, s.job, GOSSIP_FROZEN, 0, &(struct tree_head){0}, o.now);
    assert_int_equal(expect(&o, GOSSIP_ANSWER, 1).result, GOSSIP_FROZEN);
    expect_none(&o, GOSSIP_SEND_FORK);
    gossip_fork(o.g, 1, o.now);
    for (uint32_t p = 1; p <= 3; p++)
        expect(&o, GOSSIP_SEND_FORK, p);
    done(&o);
}

/* A peer that cannot store the proof, or does not answer it, still gets what else there is. */
static void a_fork_that_is_not_taken_holds_nothing_else_up(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    unsigned forks[4] = {0}, segments[4] = {0};
    make_ready(&o, 4);
    gossip_fork(o.g, 1, o.now);
    for (const uint64_t end = o.now + 60000; o.now < end; tick(&o, 20)) {
        own(&o, 1 + (o.now - 1000) / 100);
        while (find(&o, GOSSIP_SEND_FRONTIER, GOSSIP_NONE, &f))
            gossip_frontier(o.g, f.a.call, NULL, 0, false, GOSSIP_NONE, o.now);
        while (find(&o, GOSSIP_SEND_FORK, GOSSIP_NONE, &f)) {
            forks[f.a.peer]++;
            if (f.a.peer == 3)
                gossip_failed(o.g, f.a.call, o.now);
            else
                gossip_answered(o.g, f.a.call, f.a.peer == 2 ? GOSSIP_BAD : GOSSIP_STORED, 0, false, 0, o.now);
        }
        for (; find(&o, GOSSIP_SEND_SEGMENT, GOSSIP_NONE, &f); segments[f.a.peer]++)
            gossip_answered(o.g, f.a.call, GOSSIP_STORED, f.a.head.size, true, 0, o.now);
        forget_decided(&o);
    }
    assert_int_equal(forks[1], 1);
    for (uint32_t p = 2; p <= 3; p++) { /* 100 ms, then twice as long each time, up to 10 s */
        assert_in_range(forks[p], 8, 20);
        assert_in_range(segments[p], 300, 700);
    }
    done(&o);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_roots_are_searched),
        cmocka_unit_test(an_invented_root_is_searched_once_in_a_while),
        cmocka_unit_test(signed_heads_come_before_what_peers_say),
        cmocka_unit_test(who_brings_most_pushes_out_its_own),
        cmocka_unit_test(who_is_not_the_author_is_asked_rather),
        cmocka_unit_test(shown_heads_are_compared),
        cmocka_unit_test(a_fork_freezes_and_floods_first),
        cmocka_unit_test(a_restored_fork_is_told_again),
        cmocka_unit_test(a_damaged_copy_accuses_nobody),
        cmocka_unit_test(a_fork_that_the_store_knew_first_is_flooded),
        cmocka_unit_test(a_fork_that_is_not_taken_holds_nothing_else_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
