/* turns_test: node/release/turns in front of a simulated token, in virtual time: what a flood gets, and what it costs
 * another owner. */
#include "node/release/turns.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define FLOOD 300u /* workloads; the one after them is the other owner's */
#define OTHER_PAUSE_MS 333

struct workload {
    struct turn turn;
    uint64_t next_ms, began_ms, done_ms, written_ms; /* the last two 0: not in the token, the ledger */
};

static struct turns turns;
static struct workload all[FLOOD + 1];
static struct {
    unsigned workers, share_ms;
    uint64_t free_ms[TURNS_TOKEN_PLACES_MAX], spare_free_ms;
} token;
static struct {
    unsigned commit_ms, pause_ms; /* of the disk; of the other owner */
    bool is_silent;               /* the other owner leaves each Challenge unanswered, and begins anew */
} rest;
static struct {
    unsigned done, busy, stale, aside;
    unsigned overtaking; /* places given and entries begun while the other owner was there */
    unsigned groups;     /* milliseconds in which entries were begun */
    uint64_t longest_ms, group_ms;
} seen[2]; /* flood, other */
static uint64_t now;
static unsigned short chance[3];

static const uint8_t *owner(unsigned number)
{
    static uint8_t key[ED25519_PUBLIC_LEN] = {1};
    memcpy(key + 1, &number, sizeof(number));
    return key;
}

static void begin(unsigned workers, unsigned share_ms)
{
    memset(&turns, 0, sizeof(turns));
    memset(all, 0, sizeof(all));
    memset(&token, 0, sizeof(token));
    token.workers = workers;
    token.share_ms = share_ms;
    memset(&rest, 0, sizeof(rest));
    rest.pause_ms = OTHER_PAUSE_MS;
    now = 1;
}

/* In order of arrival, each for share_ms and up to a quarter more or less. */
static void hand_to_token(struct workload *w)
{
    uint64_t *first = token.free_ms;
    for (unsigned i = 1; i < token.workers; i++)
        first = token.free_ms[i] < *first ? &token.free_ms[i] : first;
    first = w->turn.lane == LANE_SIDE ? &token.spare_free_ms : first;
    uint64_t ms = token.share_ms - token.share_ms / 4 + (uint64_t)nrand48(chance) % (token.share_ms / 4 * 2 + 1);
    w->done_ms = *first = (*first > now ? *first : now) + ms;
}

/* Commits follow each other; an entry is in the first that begins after it has come. */
static void hand_to_ledger(struct workload *w)
{
    bool is_other = w == &all[FLOOD];
    turns_set(&turns, &w->turn, TURN_ACTIVE, now);
    seen[is_other].overtaking += all[FLOOD].turn.state != TURN_NONE;
    seen[is_other].groups += seen[is_other].group_ms != now;
    seen[is_other].group_ms = now;
    w->written_ms = rest.commit_ms > 0 ? (now / rest.commit_ms + 2) * rest.commit_ms : now + 1;
}

static void step(struct workload *w, bool is_other)
{
    if (w->done_ms == now && !turns_defer(&turns, &w->turn, LANE_LEDGER, now))
        hand_to_ledger(w);
    if (w->written_ms == now) {
        uint64_t ms = now - w->began_ms;
        seen[is_other].done++;
        seen[is_other].longest_ms = ms > seen[is_other].longest_ms ? ms : seen[is_other].longest_ms;
        turns_set(&turns, &w->turn, TURN_ACTIVE, now);
        turns_end(&turns, &w->turn);
        *w = (struct workload){.next_ms = now + (is_other ? rest.pause_ms : 0)};
    }
    if (w->turn.state != TURN_NONE || now < w->next_ms)
        return;
    w->began_ms = now;
    if (!turns_admit(&turns, &w->turn, owner(is_other), now)) {
        seen[is_other].busy++;
        w->next_ms = now + turns_retry_ms(&turns, now);
    } else if (is_other && rest.is_silent) {
        turns_set(&turns, &w->turn, TURN_CHALLENGED, now);
        w->written_ms = now + rest.pause_ms;
    } else {
        turns_set(&turns, &w->turn, TURN_CHALLENGED, now);
        turns_set(&turns, &w->turn, TURN_ACTIVE, now);
        turns_join(&turns, &w->turn, LANE_TOKEN, now);
    }
}

static void serve(struct workload *w)
{
    bool is_other = w == &all[FLOOD];
    seen[is_other].aside += w->turn.lane == LANE_SIDE;
    seen[is_other].overtaking += all[FLOOD].turn.state != TURN_NONE;
    hand_to_token(w);
}

/* -> the part of the token's time that was used, in percent */
static unsigned run(unsigned ms)
{
    memset(seen, 0, sizeof(seen));
    for (uint64_t end = now + ms; now < end; now++) {
        for (unsigned i = FLOOD + 1; i-- > 0;) /* what follows the other's Begin overtakes it */
            step(&all[i], i == FLOOD);
        for (struct turn *t; (t = turns_next(&turns, now)) != NULL;) {
            if (t->lane == LANE_LEDGER) {
                hand_to_ledger((struct workload *)t);
            } else if (t->state == TURN_SERVED) {
                serve((struct workload *)t);
            } else {
                seen[0].stale++;
                turns_end(&turns, t);
            }
        }
    }
    return (seen[0].done + seen[1].done) * token.share_ms * 100 / (token.workers * ms);
}

static void a_flood_fills_the_token_and_takes_nobodys_turn(void **state)
{
    (void)state;
    static const unsigned tokens[][2] = {{1, 20}, {2, 2}, {2, 40}, {8, 20}, {15, 40}}; /* workers, ms */
    for (size_t i = 0; i < sizeof(tokens) / sizeof(tokens[0]); i++) {
        begin(tokens[i][0], tokens[i][1]);
        (void)run(5000);
        assert_in_range(run(10000), 90, 101);
        assert_true(seen[0].busy > 0);
        assert_int_equal(seen[0].stale + seen[1].busy, 0);
        assert_in_range(seen[0].longest_ms, 0, 2 * TURNS_WAIT_MS); /* no workload would ask a second member */
        assert_in_range(seen[1].longest_ms, 1, 4 * token.share_ms);
    }
}

static void a_spare_worker_of_a_slow_token_is_the_other_owners_alone(void **state)
{
    (void)state;
    begin(2, 40);
    (void)run(2000);
    assert_true(turns_need_side(&turns, now));
    turns.has_side = true;
    (void)run(1000);
    assert_in_range(run(10000), 100, 110);
    assert_int_equal(seen[0].aside, 0);
    assert_in_range(seen[1].longest_ms, 30, 50); /* its own share */
    assert_false(turns_need_side(&turns, now + TURNS_SIDE_MS));
    begin(1, 1);
    (void)run(2000);
    assert_false(turns_need_side(&turns, now));
}

static void a_crowd_yields_to_another_owner_where_the_token_is_quick(void **state)
{
    (void)state;
    begin(1, 1);
    rest.commit_ms = 2;
    rest.pause_ms = 100;
    (void)run(2000);
    assert_in_range(run(10000), 90, 101);
    assert_in_range(seen[1].done, 90, 100);
    assert_int_equal(seen[0].overtaking, 0);
}

static void entries_are_gathered_before_a_quick_token_and_keep_it_no_less_busy(void **state)
{
    (void)state;
    for (unsigned commit_ms = 0; commit_ms <= 30; commit_ms += 30) {
        begin(1, 1);
        rest.commit_ms = commit_ms;
        (void)run(2000);
        assert_in_range(run(10000), 90, 101);
        assert_in_range(seen[0].done / seen[0].groups, TURNS_GATHERED - 1, TURNS_GATHERED);
    }
    begin(1, 20);
    (void)run(2000);
    (void)run(2000);
    assert_in_range(seen[0].groups, seen[0].done - 1, seen[0].done + 1);
}

static void who_asks_for_the_way_all_the_time_gets_a_part_of_it(void **state)
{
    (void)state;
    begin(1, 1);
    rest.is_silent = true;
    rest.pause_ms = 5;
    (void)run(2000);
    (void)run(10000);
    assert_in_range(seen[0].done, 10000 - 10000 / TURNS_WAY_PART - 200, 10000);
}

static void a_silent_owner_holds_the_crowd_only_until_the_time_that_is_named(void **state)
{
    (void)state;
    begin(1, 1);
    rest.is_silent = true;
    rest.pause_ms = 1000;
    (void)run(1500);
    assert_int_equal(turns_rest_ms(&turns, now), 0);
    while (all[FLOOD].turn.state == TURN_NONE)
        (void)run(1);
    assert_int_equal(turns_rest_ms(&turns, now), TURNS_WAY_BEGIN_MS - 1);
    (void)run(TURNS_WAY_BEGIN_MS - 1);
    assert_int_equal(seen[0].overtaking, 0);
    assert_int_equal(turns_rest_ms(&turns, now), 1); /* it is over, and nobody has looked yet */
    (void)run(1);
    assert_true(seen[0].overtaking > 0);
    assert_int_equal(turns_rest_ms(&turns, now), 0);
}

static void a_token_that_becomes_slower_is_not_taken_for_a_narrower_one(void **state)
{
    (void)state;
    begin(8, 8);
    (void)run(2000);
    token.share_ms = 16;
    (void)run(30000);
    assert_in_range(run(5000), 90, 101);
}

static void busy_names_ever_later_times(void **state)
{
    (void)state;
    begin(2, 40);
    (void)run(2000);
    now += TURNS_RETRY_MAX_MS;
    uint64_t first = turns_retry_ms(&turns, now), second = turns_retry_ms(&turns, now), last = 0;
    assert_in_range(first, TURNS_WAIT_MS / 3, TURNS_WAIT_MS); /* half of the queue */
    assert_in_range(second - first, 15, 30);                  /* one share of two workers */
    for (unsigned i = 0; i < 1000; i++)
        last = turns_retry_ms(&turns, now);
    assert_int_equal(last, TURNS_RETRY_MAX_MS);
}

static void who_is_silent_after_a_challenge_takes_no_share(void **state)
{
    (void)state;
    begin(2, 40);
    for (unsigned i = 0; i < TURNS_ADMITTED_MIN; i++) {
        assert_true(turns_admit(&turns, &all[i].turn, owner(0), now));
        turns_set(&turns, &all[i].turn, TURN_CHALLENGED, now);
    }
    assert_false(turns_admit(&turns, &all[FLOOD].turn, owner(0), now));
    assert_true(turns_admit(&turns, &all[FLOOD].turn, owner(0), now + TURNS_CHALLENGED_MS));
}

static void only_another_owner_is_beside_a_crowd(void **state)
{
    (void)state;
    struct turn *other = &all[FLOOD].turn, *guest = &all[FLOOD - 1].turn;
    begin(2, 40);
    assert_true(turns_admit(&turns, other, owner(1), now) && turns_admit(&turns, guest, NULL, now));
    for (unsigned i = 0; i <= TURNS_CROWD; i++) {
        assert_false(turns_is_beside_crowd(&turns, other, now));
        assert_true(turns_admit(&turns, &all[i].turn, owner(0), now));
    }
    assert_true(turns_is_beside_crowd(&turns, other, now));
    assert_false(turns_is_beside_crowd(&turns, &all[0].turn, now) || turns_is_beside_crowd(&turns, guest, now));
    assert_false(turns_is_beside_crowd(&turns, other, now + TURNS_CROWD_MS));
}

static void guests_and_more_owners_than_places_are_served(void **state)
{
    (void)state;
    begin(2, 40);
    turns.threads = 2;
    for (unsigned i = 0; i < FLOOD; i++) {
        now += TURNS_CHALLENGED_MS;
        assert_true(turns_admit(&turns, &all[i].turn, i % 3 == 0 ? NULL : owner(i), now));
        turns_set(&turns, &all[i].turn, TURN_CHALLENGED, now);
    }
    for (unsigned i = 0; i < FLOOD; i++)
        turns_join(&turns, &all[i].turn, LANE_WORK, now);
    for (unsigned i = 0; i < FLOOD; i++) {
        now += i == FLOOD / 2 ? TURNS_STALE_MS + 1 : 0;
        struct turn *t = turns_next(&turns, now);
        assert_non_null(t);
        assert_int_equal(t->state, i < FLOOD / 2 ? TURN_SERVED : TURN_ACTIVE);
        turns_end(&turns, t);
    }
    assert_null(turns_next(&turns, now));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flood_fills_the_token_and_takes_nobodys_turn),
        cmocka_unit_test(a_spare_worker_of_a_slow_token_is_the_other_owners_alone),
        cmocka_unit_test(a_crowd_yields_to_another_owner_where_the_token_is_quick),
        cmocka_unit_test(entries_are_gathered_before_a_quick_token_and_keep_it_no_less_busy),
        cmocka_unit_test(who_asks_for_the_way_all_the_time_gets_a_part_of_it),
        cmocka_unit_test(a_silent_owner_holds_the_crowd_only_until_the_time_that_is_named),
        cmocka_unit_test(a_token_that_becomes_slower_is_not_taken_for_a_narrower_one),
        cmocka_unit_test(busy_names_ever_later_times),
        cmocka_unit_test(who_is_silent_after_a_challenge_takes_no_share),
        cmocka_unit_test(only_another_owner_is_beside_a_crowd),
        cmocka_unit_test(guests_and_more_owners_than_places_are_served),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
