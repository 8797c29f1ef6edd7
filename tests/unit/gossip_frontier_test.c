/* gossip_frontier_test: the gossip core asks and tells: frontiers, pulls, the overlay; rule by rule. */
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

/* ---- frontiers and pulls */

static void what_is_lacking_is_pulled(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    struct gossip_author a;
    make_ready(&o, 4);
    struct tree_head h = head_of(1, 20, 0);
    claims(&o, 2, 1, h);
    expect_none(&o, GOSSIP_SEND_GET); /* it may be on its way */
    gossip_author(o.g, 1, &a);
    assert_int_equal(a.claimed, 20);
    tick(&o, 120);
    struct gossip_action get = expect(&o, GOSSIP_SEND_GET, 2);
    assert_int_equal(get.author, 1);
    assert_int_equal(get.from, 0);
    claims(&o, 3, 1, h);
    tick(&o, 200);
    expect_none(&o, GOSSIP_SEND_GET); /* one at a time */
    gossip_got(o.g, get.call, 0, 15, &h, o.now);
    struct gossip_action s = expect(&o, GOSSIP_STORE, GOSSIP_NONE); /* from inside */
    assert_int_equal(s.call, get.call);
    assert_false(s.cosigned);
    gossip_stored(o.g, s.job, GOSSIP_STORED, 15, &h, o.now);
    assert_true(find(&o, GOSSIP_SEND_GET, GOSSIP_NONE, &f)); /* the rest at once */
    assert_int_equal(f.a.from, 15);
    gossip_got(o.g, f.a.call, 15, 20, &h, o.now);
    s = expect(&o, GOSSIP_STORE, GOSSIP_NONE);
    gossip_stored(o.g, s.job, GOSSIP_STORED, 20, &h, o.now);
    expect_none(&o, GOSSIP_ANSWER);
    expect_none(&o, GOSSIP_COSIGN); /* nobody waits for one */
    tick(&o, 1000);
    expect_none(&o, GOSSIP_SEND_GET);
    gossip_author(o.g, 1, &a);
    assert_int_equal(a.held.size, 20);
    done(&o);
}

static void a_silent_pull_gets_a_second_one(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 7);
    struct tree_head h = head_of(1, 20, 0);
    claims(&o, 2, 1, h);
    tick(&o, 120);
    struct gossip_action get = expect(&o, GOSSIP_SEND_GET, 2);
    tick(&o, 1000);
    expect_none(&o, GOSSIP_SEND_GET); /* not of the same */
    claims(&o, 3, 1, h);
    claims(&o, 4, 1, h);
    tick(&o, 200);
    struct gossip_action second = expect(&o, GOSSIP_SEND_GET, 3);
    tick(&o, 900);
    expect_none(&o, GOSSIP_SEND_GET); /* and no third */
    gossip_got(o.g, second.call, 0, 20, &h, o.now);
    struct gossip_action s = expect(&o, GOSSIP_STORE, GOSSIP_NONE);
    gossip_got(o.g, get.call, 0, 20, &h, o.now); /* too late */
    expect_none(&o, GOSSIP_STORE);
    gossip_stored(o.g, s.job, GOSSIP_STORED, 20, &h, o.now);
    tick(&o, 1000);
    expect_none(&o, GOSSIP_SEND_GET);
    done(&o);
}

static void another_is_asked_when_a_pull_fails(void **state)
{
    (void)state;
    for (unsigned how = 0; how < 5; how++) {
        struct one o;
        make_ready(&o, 4);
        struct tree_head h = head_of(1, 20, 0);
        claims(&o, 2, 1, head_of(1, 25, 0)); /* the largest is asked first */
        claims(&o, 3, 1, h);
        tick(&o, 120);
        struct gossip_action get = expect(&o, GOSSIP_SEND_GET, 2);
        if (how == 0)
            gossip_failed(o.g, get.call, o.now);
        if (how == 1)
            gossip_answered(o.g, get.call, GOSSIP_KNOWN, 0, false, 0, o.now); /* has nothing */
        if (how == 2)
            gossip_answered(o.g, get.call, GOSSIP_BUSY, 0, false, 500, o.now);
        if (how == 3)
            gossip_got(o.g, get.call, 5, 9, &h, o.now); /* not what was asked for */
        if (how == 4) {
            gossip_got(o.g, get.call, 0, 20, &h, o.now);
            struct gossip_action s = expect(&o, GOSSIP_STORE, GOSSIP_NONE);
            gossip_stored(o.g, s.job, GOSSIP_BAD, 0, &(struct tree_head){0}, o.now);
            tick(&o, 1020);
        }
        expect_none(&o, GOSSIP_STORE);
        get = expect(&o, GOSSIP_SEND_GET, 3);
        assert_int_equal(get.from, 0);
        done(&o);
    }
}

static void what_a_busy_author_will_push_is_not_fetched(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    push_whole(&o, 1, 0, 7);
    for (uint64_t held = 7; held < 10; held++) {
        push_whole(&o, 1, held, held + 1);
        claims(&o, 2, 1, head_of(1, held + 2, 0));
        tick(&o, GOSSIP_REST_MS + 20);
        expect_none(&o, GOSSIP_SEND_GET);
    }
    tick(&o, 100); /* no push comes any more */
    assert_int_equal(expect(&o, GOSSIP_SEND_GET, 2).from, 10);
    done(&o);
}

static void gets_are_served(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    push_whole(&o, 1, 0, 7);
    const struct {
        uint32_t author;
        uint64_t from;
        enum gossip_action_type type;
        enum gossip_result result;
    } row[] = {{1, 3, GOSSIP_ANSWER_GET, 0},
               {1, 7, GOSSIP_ANSWER, GOSSIP_KNOWN},
               {2, 0, GOSSIP_ANSWER, GOSSIP_UNKNOWN},
               {99, 0, GOSSIP_ANSWER, GOSSIP_UNKNOWN}};
    for (size_t i = 0; i < sizeof(row) / sizeof(*row); i++) {
        gossip_on_get(o.g, 3, 60 + i, row[i].author, row[i].from, o.now);
        struct gossip_action r = expect(&o, row[i].type, 3);
        assert_int_equal(r.request, 60 + i);
        assert_int_equal(r.result, row[i].result);
        assert_int_equal(decided(&o), 0);
    }
    done(&o);
}

static void a_frontier_is_told_whole_at_a_connection_and_every_30_s(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    make_ready(&o, 4);
    push_whole(&o, 1, 0, 7);
    own(&o, 3);
    tick(&o, 200);
    forget_decided(&o);
    gossip_connected(o.g, 2, o.now);
    struct gossip_action s = expect(&o, GOSSIP_SEND_FRONTIER, 2);
    assert_false(s.with_notes);
    assert_int_equal(s.item_count, 2);
    assert_int_equal(s.items[0].node, 0);
    assert_int_equal(s.items[0].head.size, 3);
    assert_int_equal(s.items[1].node, 1);
    struct gossip_item more = {3, head_of(3, 4, 0)};
    gossip_frontier(o.g, s.call, &more, 1, false, 3, o.now); /* the peer has another page */
    s = expect(&o, GOSSIP_SEND_FRONTIER, 2);
    assert_int_equal(s.after, 3);
    assert_int_equal(s.item_count, 0);
    gossip_frontier(o.g, s.call, NULL, 0, false, GOSSIP_NONE, o.now);
    tick(&o, 120);
    expect(&o, GOSSIP_SEND_GET, 2); /* what came with the first page */
    while (find(&o, GOSSIP_SEND_FRONTIER, 2, &f))
        ;
    tick(&o, GOSSIP_FRONTIER_MS - 200);
    assert_false(find(&o, GOSSIP_SEND_FRONTIER, 2, &f));
    tick(&o, 200);
    assert_int_equal(expect(&o, GOSSIP_SEND_FRONTIER, 2).item_count, 2);
    done(&o);
}

static void changes_are_told_until_acknowledged(void **state)
{
    (void)state;
    struct one o;
    struct got f;
    make_ready(&o, 4);
    tick(&o, 2000);
    push_whole(&o, 1, 0, 7);
    tick(&o, 140);
    struct gossip_action s = expect(&o, GOSSIP_SEND_FRONTIER, 2);
    assert_int_equal(s.item_count, 1);
    assert_int_equal(s.items[0].head.size, 7);
    assert_false(find(&o, GOSSIP_SEND_FRONTIER, 1, &f)); /* it came from there */
    gossip_failed(o.g, s.call, o.now);
    tick(&o, 500);
    s = expect(&o, GOSSIP_SEND_FRONTIER, 2); /* not heard: again */
    gossip_failed(o.g, s.call, o.now);
    push_whole(&o, 1, 7, 8);
    tick(&o, 500);
    s = expect(&o, GOSSIP_SEND_FRONTIER, 2);
    assert_int_equal(s.items[0].head.size, 8);
    gossip_frontier(o.g, s.call, NULL, 0, false, GOSSIP_NONE, o.now);
    tick(&o, 3000);
    assert_false(find(&o, GOSSIP_SEND_FRONTIER, 2, &f)); /* it knows */
    push_whole(&o, 3, 0, 9);
    tick(&o, 140);
    s = expect(&o, GOSSIP_SEND_FRONTIER, 2);
    assert_int_equal(s.item_count, 1); /* only what it does not know */
    assert_int_equal(s.items[0].node, 3);
    gossip_frontier(o.g, s.call, NULL, 0, false, GOSSIP_NONE, o.now);
    push_whole(&o, 1, 8, 10); /* not more often than every second */
    tick(&o, GOSSIP_CHANGES_MS - 200);
    assert_false(find(&o, GOSSIP_SEND_FRONTIER, 2, &f));
    tick(&o, 200);
    expect(&o, GOSSIP_SEND_FRONTIER, 2);
    done(&o);
}

static void a_frontier_is_answered_with_what_the_asker_lacks(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    push_whole(&o, 1, 0, 7);
    push_whole(&o, 2, 0, 5);
    struct gossip_item item = {1, head_of(1, 7, 0)};
    gossip_on_frontier(o.g, 3, 41, &item, 1, GOSSIP_NONE, false, o.now);
    struct gossip_action r = expect(&o, GOSSIP_ANSWER_FRONTIER, 3);
    assert_int_equal(r.request, 41);
    assert_int_equal(r.item_count, 1);
    assert_int_equal(r.items[0].node, 2);
    assert_int_equal(r.next, GOSSIP_NONE);
    gossip_on_frontier(o.g, 3, 42, NULL, 0, GOSSIP_NONE, true, o.now); /* it starts again: everything */
    r = expect(&o, GOSSIP_ANSWER_FRONTIER, 3);
    assert_true(r.with_notes);
    assert_int_equal(r.item_count, 3);
    assert_int_equal(r.items[2].node, 3); /* its own log too: the store may hold what is not known here */
    assert_int_equal(r.items[2].head.size, 0);
    gossip_on_frontier(o.g, 3, 43, NULL, 0, 1, true, o.now);
    r = expect(&o, GOSSIP_ANSWER_FRONTIER, 3);
    assert_int_equal(r.item_count, 2);
    gossip_on_get(o.g, 3, 45, 3, 0, o.now);
    expect(&o, GOSSIP_ANSWER_GET, 3);
    gossip_on_get(o.g, 2, 46, 3, 0, o.now);
    assert_int_equal(expect(&o, GOSSIP_ANSWER, 2).result, GOSSIP_KNOWN);
    gossip_on_frontier(o.g, 3, 44, NULL, 0, GOSSIP_NONE, false, o.now); /* what it said before is forgotten */
    assert_int_equal(expect(&o, GOSSIP_ANSWER_FRONTIER, 3).item_count, 2);
    done(&o);
}

static void a_newer_note_than_entries_is_told_at_a_start_only(void **state)
{
    (void)state;
    struct one o;
    make_ready(&o, 4);
    struct tree_head h = head_of(1, 100, 0);
    struct gossip_action s = push(&o, 1, 1, 1, 0, 40, h, GOSSIP_STORE);
    gossip_stored(o.g, s.job, GOSSIP_STORED, 40, &h, o.now);
    gossip_on_frontier(o.g, 3, 42, NULL, 0, GOSSIP_NONE, true, o.now);
    assert_int_equal(expect(&o, GOSSIP_ANSWER_FRONTIER, 3).items[0].head.size, 100);
    gossip_on_frontier(o.g, 3, 43, NULL, 0, GOSSIP_NONE, false, o.now);
    assert_int_equal(expect(&o, GOSSIP_ANSWER_FRONTIER, 3).item_count, 0);
    struct gossip_author a;
    gossip_author(o.g, 1, &a);
    assert_int_equal(a.held.size, 0); /* no head of which the root is known */
    done(&o);
}

/* n0 to n299, but for those that have left. */
static void large_roster(struct one *o, unsigned left, unsigned until)
{
    static char names[300][16];
    struct gossip_member m[300];
    size_t count = 0;
    for (unsigned i = 0; i < 300; i++) {
        name_of(i, names[i]);
        if (i < left || i >= until)
            m[count++] = (struct gossip_member){names[i], "op", true, i < 4};
    }
    assert_int_equal(gossip_roster(o->g, m, count, o->now), 0);
}

/* Each has a log, and all of it is here. */
static void make_large(struct one *o)
{
    *o = (struct one){.got = calloc(GOT_MAX, sizeof(struct got)), .now = 1000};
    struct gossip_settings set = {.name = "n0"};
    assert_int_equal(gossip_new(&set, &o->g), 0);
    large_roster(o, 300, 300);
    for (unsigned i = 1; i < 300; i++) {
        struct tree_head h = head_of(i, i, 0);
        gossip_restore(o->g, i, &h, NULL, false);
    }
}

static void large_frontiers_are_paged(void **state)
{
    (void)state;
    struct one o;
    make_large(&o);
    unsigned seen = 0, pages = 0;
    uint32_t after = GOSSIP_NONE;
    do { /* heard */
        gossip_on_frontier(o.g, 1, 5, NULL, 0, after, true, o.now);
        struct gossip_action r = expect(&o, GOSSIP_ANSWER_FRONTIER, 1);
        for (size_t i = 0; i < r.item_count; i++)
            assert_int_equal(r.items[i].node, ++seen);
        after = r.next;
        pages++;
    } while (after != GOSSIP_NONE);
    assert_int_equal(seen, 299);
    assert_int_equal(pages, 3);
    uint32_t neighbours[GOSSIP_DEGREE]; /* told: 300 nodes are an overlay */
    assert_true(gossip_neighbours(o.g, 0, neighbours) > 0);
    claims(&o, neighbours[0], 299, head_of(299, 299, 0)); /* it once had that: a full exchange tells it all the same */
    gossip_start(o.g, o.now);
    seen = pages = 0;
    struct got f;
    while (find(&o, GOSSIP_SEND_FRONTIER, neighbours[0], &f)) {
        if (!f.a.with_notes) {
            pages++;
            seen += (unsigned)f.a.item_count;
        }
        gossip_frontier(o.g, f.a.call, NULL, 0, true, GOSSIP_NONE, o.now);
    }
    assert_int_equal(seen, 299);
    assert_int_equal(pages, 3);
    done(&o);
}

/* Who starts anew knows today's roster only, and asks for what comes after the node that is named as the last. */
static void a_page_ends_with_a_node_of_the_roster(void **state)
{
    (void)state;
    const struct {
        unsigned left, until, seen;
    } cases[] = {{100, 140, 299}, {4, 250, 53 + 118}}; /* 128 that have left fill no page of their own */
    for (size_t i = 0; i < 2; i++) {
        struct one o;
        unsigned seen = 0;
        uint32_t after = GOSSIP_NONE;
        make_large(&o);
        large_roster(&o, cases[i].left, cases[i].until);
        do {
            gossip_on_frontier(o.g, 1, 5, NULL, 0, after, true, o.now);
            struct gossip_action r = expect(&o, GOSSIP_ANSWER_FRONTIER, 1);
            after = r.next;
            seen += (unsigned)r.item_count;
            if (after != GOSSIP_NONE)
                assert_true(after < cases[i].left || after >= cases[i].until);
        } while (after != GOSSIP_NONE);
        assert_int_equal(seen, cases[i].seen);
        done(&o);
    }
}

/* A peer whose pages go round in circles neither answers the question at start nor is asked for ever. */
static void circles_of_pages_end(void **state)
{
    (void)state;
    struct one o;
    unsigned needed, calls = 0;
    struct got f;
    make(&o, 4);
    gossip_start(o.g, o.now);
    while (find(&o, GOSSIP_SEND_FRONTIER, 1, &f)) {
        assert_true(++calls < 1000);
        gossip_frontier(o.g, f.a.call, NULL, 0, true, 1 + calls % 2, o.now);
    }
    assert_int_equal(gossip_ready_count(o.g, &needed), 0);
    done(&o);
    make_ready(&o, 4);
    gossip_connected(o.g, 1, o.now);
    for (calls = 0; find(&o, GOSSIP_SEND_FRONTIER, 1, &f);) {
        assert_true(++calls < 1000);
        gossip_frontier(o.g, f.a.call, NULL, 0, false, 1 + calls % 2, o.now);
    }
    done(&o);
}

/* ---- the overlay */

static void the_overlay_is_the_same_for_everybody(void **state)
{
    (void)state;
    struct one o[3];
    static char names[60][16];
    struct gossip_member m[60];
    for (unsigned i = 0; i < 60; i++) { /* n0 to n39 have one operator */
        name_of(i, names[i]);
        m[i] = (struct gossip_member){names[i], i < 40 ? "op" : names[i], true, true};
    }
    for (unsigned k = 0; k < 3; k++) { /* the last shares the table of the first */
        o[k] = (struct one){.got = calloc(GOT_MAX, sizeof(struct got)), .now = 1000};
        struct gossip_settings s = {.name = names[k * 20], .like = k == 2 ? o[0].g : NULL};
        assert_int_equal(gossip_new(&s, &o[k].g), 0);
        assert_int_equal(gossip_roster(o[k].g, m, 60, 1000), 0);
        assert_string_equal(gossip_name(o[k].g, 0), names[k * 20]);
        assert_int_equal(gossip_count(o[k].g), 60);
    }
    bool reached[60] = {true};
    for (unsigned round = 0; round < 60; round++)
        for (unsigned i = 0; i < 60; i++) {
            uint32_t n[3][GOSSIP_DEGREE], c[3][COSIGN_MIRRORS_MAX];
            size_t count[3], mirrors[3];
            for (unsigned k = 0; k < 3; k++) {
                uint32_t node = gossip_number(o[k].g, bytes_str(names[i]));
                count[k] = gossip_neighbours(o[k].g, node, n[k]);
                mirrors[k] = gossip_mirrors(o[k].g, node, c[k]);
                assert_in_range(count[k], 4, GOSSIP_DEGREE);
                assert_int_equal(count[k], count[0]);
                assert_int_equal(mirrors[k], COSIGN_MIRRORS_MAX);
                for (size_t x = 0; x < count[0]; x++) {
                    assert_string_equal(gossip_name(o[k].g, n[k][x]), gossip_name(o[0].g, n[0][x]));
                    assert_string_not_equal(gossip_name(o[k].g, n[k][x]), names[i]);
                }
                unsigned seats = 0;
                for (size_t x = 0; x < mirrors[0]; x++) {
                    seats += atoi(gossip_name(o[k].g, c[k][x]) + 1) < 40;
                    assert_string_equal(gossip_name(o[k].g, c[k][x]), gossip_name(o[0].g, c[0][x]));
                    assert_string_not_equal(gossip_name(o[k].g, c[k][x]), names[i]);
                }
                assert_in_range(seats, 0, COMMITTEE_OPERATOR_MAX);
            }
            for (size_t x = 0; x < count[0]; x++)
                reached[atoi(gossip_name(o[0].g, n[0][x]) + 1)] |= reached[i];
        }
    for (unsigned i = 0; i < 60; i++)
        assert_true(reached[i]);
    for (unsigned k = 0; k < 3; k++)
        done(&o[k]);
}

/* Ready among 24, with its neighbours in n. ret: an author that is none of them. */
static uint32_t make_overlay(struct one *o, uint32_t n[GOSSIP_DEGREE])
{
    uint32_t author = GOSSIP_NONE;
    make_ready(o, 24);
    size_t count = gossip_neighbours(o->g, 0, n);
    for (uint32_t a = 1; a < 24 && author == GOSSIP_NONE; a++) {
        author = a;
        for (size_t i = 0; i < count; i++)
            author = n[i] == a ? GOSSIP_NONE : author;
    }
    return author;
}

/* The GET that has been decided brings the log up to `to`. */
static void bring(struct one *o, uint32_t peer, uint64_t to)
{
    struct gossip_action get = expect(o, GOSSIP_SEND_GET, peer);
    struct tree_head h = head_of(get.author, to, 0);
    gossip_got(o->g, get.call, get.from, to, &h, o->now);
    gossip_stored(o->g, expect(o, GOSSIP_STORE, GOSSIP_NONE).job, GOSSIP_STORED, to, &h, o->now);
}

static void an_overlay_tells_and_fetches_in_batches(void **state)
{
    (void)state;
    struct one o;
    uint32_t n[GOSSIP_DEGREE], author = make_overlay(&o, n);
    claims(&o, n[0], author, head_of(author, 7, 0));
    tick(&o, 120);
    bring(&o, n[0], 7); /* after a quiet time at once */
    claims(&o, n[0], author, head_of(author, 9, 0));
    claims(&o, n[0], author, head_of(author, 11, 0));
    tick(&o, GOSSIP_BATCH_MS - o.now - 300); /* without chance, batches begin at its multiples */
    expect_none(&o, GOSSIP_SEND_FRONTIER);
    tick(&o, 200); /* just before, so that the answers say who has most */
    assert_int_equal(expect(&o, GOSSIP_SEND_FRONTIER, n[1]).items[0].head.size, 7); /* told, not sent */
    expect_none(&o, GOSSIP_SEND_SEGMENT);
    expect_none(&o, GOSSIP_SEND_GET);
    tick(&o, 100);
    bring(&o, n[0], 11);
    struct tree_head shown = head_of(author, 12, 0); /* at a door: it is to be compared */
    gossip_shown(o.g, author, &shown, o.now);
    claims(&o, n[0], author, shown);
    tick(&o, 120);
    bring(&o, n[0], 12);
    done(&o);
}

/* n[0] has 9 of one log more than it takes calls, n[1] has 8 of each. */
static void a_batch_waits_a_second_for_who_has_most(void **state)
{
    (void)state;
    for (unsigned is_slow = 0; is_slow < 2; is_slow++) {
        struct one o;
        struct got asked;
        uint32_t n[GOSSIP_DEGREE], last = GOSSIP_CALLS_PER_PEER + 1;
        (void)make_overlay(&o, n);
        for (uint32_t a = 1; a <= last; a++) {
            claims(&o, n[0], a, head_of(a, 7, 0));
            tick(&o, 120);
            bring(&o, n[0], 7);
            claims(&o, n[0], a, head_of(a, 9, 0));
            claims(&o, n[1], a, head_of(a, 8, 0));
        }
        tick(&o, GOSSIP_BATCH_MS - o.now - 100);
        while (find(&o, GOSSIP_SEND_FRONTIER, GOSSIP_NONE, &asked))
            gossip_frontier(o.g, asked.a.call, NULL, 0, false, GOSSIP_NONE, o.now);
        tick(&o, 200);
        assert_false(find(&o, GOSSIP_SEND_GET, n[1], &asked));
        tick(&o, is_slow ? 800 : 0); /* what it is silent about is asked of the other too */
        for (uint32_t a = 1; a < last; a++)
            bring(&o, n[is_slow], 9 - is_slow);
        tick(&o, 100);
        assert_int_equal(expect(&o, GOSSIP_SEND_GET, n[is_slow]).author, last);
        done(&o);
    }
}

static void a_peer_that_brings_less_than_it_claimed_earns_no_pause(void **state)
{
    (void)state;
    struct one o;
    uint32_t n[GOSSIP_DEGREE], author = make_overlay(&o, n);
    claims(&o, n[0], author, head_of(author, 100, 0));
    tick(&o, 120);
    for (uint64_t size = 1; size < 5; size++)
        bring(&o, n[0], size);
    done(&o);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_lacking_is_pulled),
        cmocka_unit_test(a_silent_pull_gets_a_second_one),
        cmocka_unit_test(another_is_asked_when_a_pull_fails),
        cmocka_unit_test(what_a_busy_author_will_push_is_not_fetched),
        cmocka_unit_test(gets_are_served),
        cmocka_unit_test(a_frontier_is_told_whole_at_a_connection_and_every_30_s),
        cmocka_unit_test(changes_are_told_until_acknowledged),
        cmocka_unit_test(a_frontier_is_answered_with_what_the_asker_lacks),
        cmocka_unit_test(a_newer_note_than_entries_is_told_at_a_start_only),
        cmocka_unit_test(large_frontiers_are_paged),
        cmocka_unit_test(a_page_ends_with_a_node_of_the_roster),
        cmocka_unit_test(circles_of_pages_end),
        cmocka_unit_test(the_overlay_is_the_same_for_everybody),
        cmocka_unit_test(an_overlay_tells_and_fetches_in_batches),
        cmocka_unit_test(a_batch_waits_a_second_for_who_has_most),
        cmocka_unit_test(a_peer_that_brings_less_than_it_claimed_earns_no_pause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
