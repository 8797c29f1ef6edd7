/* fair_queue_test: runs node/release/fair_queue against a simulated token in virtual time, with one flooding owner and
 * one other owner. */
#include "node/release/fair_queue.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define FLOOD 300u /* workloads; the one after them is the other owner's */
#define OTHER_PAUSE_MS 333

struct workload {
    struct queue_ticket ticket;
    uint64_t next_ms, began_ms, done_ms; /* done_ms is 0 until the token has the request */
};

static struct fair_queue queue;
static struct workload all[FLOOD + 1];
static struct {
    unsigned workers, share_ms;
    uint64_t free_ms[QUEUE_TOKEN_SLOTS_MAX], spare_free_ms;
} token;
static struct {
    unsigned done, busy, stale, aside;
    uint64_t longest_ms;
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
    memset(&queue, 0, sizeof(queue));
    memset(all, 0, sizeof(all));
    memset(&token, 0, sizeof(token));
    token.workers = queue.token_workers = workers;
    token.share_ms = share_ms;
    now = 1;
}

/* In order of arrival, each for share_ms and up to a quarter more or less. */
static void hand_to_token(struct workload *w)
{
    uint64_t *first = token.free_ms;
    for (unsigned i = 1; i < token.workers; i++)
        first = token.free_ms[i] < *first ? &token.free_ms[i] : first;
    first = w->ticket.resource == RESOURCE_SPARE_WORKER ? &token.spare_free_ms : first;
    uint64_t ms = token.share_ms - token.share_ms / 4 + (uint64_t)nrand48(chance) % (token.share_ms / 4 * 2 + 1);
    w->done_ms = *first = (*first > now ? *first : now) + ms;
}

static void step(struct workload *w, bool is_other)
{
    if (w->done_ms == now) {
        uint64_t ms = now - w->began_ms;
        seen[is_other].done++;
        seen[is_other].longest_ms = ms > seen[is_other].longest_ms ? ms : seen[is_other].longest_ms;
        fair_queue_set(&queue, &w->ticket, TICKET_ACTIVE, now);
        fair_queue_remove(&queue, &w->ticket);
        *w = (struct workload){.next_ms = now + (is_other ? OTHER_PAUSE_MS : 0)};
    }
    if (w->ticket.state != TICKET_NONE || now < w->next_ms)
        return;
    w->began_ms = now;
    if (!fair_queue_admit(&queue, &w->ticket, owner(is_other), now)) {
        seen[is_other].busy++;
        w->next_ms = now + fair_queue_retry_ms(&queue, now);
    } else {
        fair_queue_set(&queue, &w->ticket, TICKET_CHALLENGED, now);
        fair_queue_set(&queue, &w->ticket, TICKET_ACTIVE, now);
        fair_queue_wait(&queue, &w->ticket, RESOURCE_TOKEN, now);
    }
}

static void serve(struct workload *w)
{
    bool is_other = w == &all[FLOOD];
    seen[is_other].aside += w->ticket.resource == RESOURCE_SPARE_WORKER;
    hand_to_token(w);
}

/* -> the part of the token's time that was used, in percent */
static unsigned run(unsigned ms)
{
    memset(seen, 0, sizeof(seen));
    for (uint64_t end = now + ms; now < end; now++) {
        for (unsigned i = FLOOD + 1; i-- > 0;)
            step(&all[i], i == FLOOD);
        for (struct queue_ticket *t; (t = fair_queue_next(&queue, now)) != NULL;) {
            if (t->state == TICKET_SERVED) {
                serve((struct workload *)t);
            } else {
                seen[0].stale++;
                fair_queue_remove(&queue, t);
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
        assert_in_range(seen[0].longest_ms, 0, 2 * QUEUE_WAIT_MS); /* no workload would ask a second member */
        assert_in_range(seen[1].longest_ms, 1, 4 * token.share_ms);
    }
}

static void a_spare_worker_of_a_slow_token_is_the_other_owners_alone(void **state)
{
    (void)state;
    begin(2, 40);
    (void)run(2000);
    assert_true(fair_queue_wants_spare_workers(&queue, now));
    queue.has_spare_workers = true;
    (void)run(1000);
    assert_in_range(run(10000), 100, 110);
    assert_int_equal(seen[0].aside, 0);
    assert_in_range(seen[1].longest_ms, 30, 50); /* its own share */
    assert_false(fair_queue_wants_spare_workers(&queue, now + QUEUE_SPARE_MS));
    begin(1, 1);
    (void)run(2000);
    assert_false(fair_queue_wants_spare_workers(&queue, now));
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

static void long_releases_after_short_ones_use_every_worker(void **state)
{
    (void)state;
    for (unsigned workers = 2; workers <= QUEUE_TOKEN_SLOTS_MAX; workers *= 8) {
        begin(workers, 200);
        (void)run(1000);
        token.share_ms = 2000;
        (void)run(15000);
        assert_in_range(run(30000), 90, 110);
        assert_int_equal(seen[0].stale + seen[1].busy, 0);
        assert_in_range(seen[1].longest_ms, 1, 3 * token.share_ms);
    }
}

static void busy_names_ever_later_times(void **state)
{
    (void)state;
    begin(2, 40);
    (void)run(2000);
    now += QUEUE_RETRY_MAX_MS;
    uint64_t first = fair_queue_retry_ms(&queue, now), second = fair_queue_retry_ms(&queue, now), last = 0;
    assert_in_range(first, QUEUE_WAIT_MS / 3, QUEUE_WAIT_MS); /* half of the queue */
    assert_in_range(second - first, 15, 30);                  /* one share of two workers */
    for (unsigned i = 0; i < 1000; i++)
        last = fair_queue_retry_ms(&queue, now);
    assert_int_equal(last, QUEUE_RETRY_MAX_MS);
}

static void who_is_silent_after_a_challenge_takes_no_share(void **state)
{
    (void)state;
    begin(2, 40);
    for (unsigned i = 0; i < QUEUE_ADMITTED_MIN; i++) {
        assert_true(fair_queue_admit(&queue, &all[i].ticket, owner(0), now));
        fair_queue_set(&queue, &all[i].ticket, TICKET_CHALLENGED, now);
    }
    assert_false(fair_queue_admit(&queue, &all[FLOOD].ticket, owner(0), now));
    assert_true(fair_queue_admit(&queue, &all[FLOOD].ticket, owner(0), now + QUEUE_CHALLENGED_MS));
}

static void visits_that_wait_for_a_slow_checkpoint_are_no_load(void **state)
{
    (void)state;
    begin(2, 40);
    for (unsigned i = 0; i < QUEUE_ADMITTED_MIN; i++)
        assert_true(fair_queue_admit(&queue, &all[i].ticket, owner(0), now));
    assert_false(fair_queue_admit(&queue, &all[FLOOD].ticket, owner(0), now));
    fair_queue_set(&queue, &all[0].ticket, TICKET_BATCHED, now);
    assert_true(fair_queue_admit(&queue, &all[FLOOD].ticket, owner(0), now));
}

static void only_another_owner_has_priority_during_a_flood(void **state)
{
    (void)state;
    struct queue_ticket *other = &all[FLOOD].ticket, *guest = &all[FLOOD - 1].ticket;
    begin(2, 40);
    assert_true(fair_queue_admit(&queue, other, owner(1), now) && fair_queue_admit(&queue, guest, NULL, now));
    for (unsigned i = 0; i <= QUEUE_FLOOD_VISITS; i++) {
        assert_false(fair_queue_has_priority(&queue, other, now));
        assert_true(fair_queue_admit(&queue, &all[i].ticket, owner(0), now));
    }
    assert_true(fair_queue_has_priority(&queue, other, now));
    assert_false(fair_queue_has_priority(&queue, &all[0].ticket, now) || fair_queue_has_priority(&queue, guest, now));
    assert_false(fair_queue_has_priority(&queue, other, now + QUEUE_FLOOD_MS));
}

static void guests_and_more_owners_than_places_are_served(void **state)
{
    (void)state;
    begin(2, 40);
    queue.thread_count = 2;
    for (unsigned i = 0; i < FLOOD; i++) {
        now += QUEUE_CHALLENGED_MS;
        assert_true(fair_queue_admit(&queue, &all[i].ticket, i % 3 == 0 ? NULL : owner(i), now));
        fair_queue_set(&queue, &all[i].ticket, TICKET_CHALLENGED, now);
    }
    for (unsigned i = 0; i < FLOOD; i++)
        fair_queue_wait(&queue, &all[i].ticket, RESOURCE_THREADS, now);
    for (unsigned i = 0; i < FLOOD; i++) {
        now += i == FLOOD / 2 ? QUEUE_TIMEOUT_MS + 1 : 0;
        struct queue_ticket *t = fair_queue_next(&queue, now);
        assert_non_null(t);
        assert_int_equal(t->state, i < FLOOD / 2 ? TICKET_SERVED : TICKET_ACTIVE);
        fair_queue_remove(&queue, t);
    }
    assert_null(fair_queue_next(&queue, now));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flood_fills_the_token_and_takes_nobodys_turn),
        cmocka_unit_test(a_spare_worker_of_a_slow_token_is_the_other_owners_alone),
        cmocka_unit_test(a_token_that_becomes_slower_is_not_taken_for_a_narrower_one),
        cmocka_unit_test(long_releases_after_short_ones_use_every_worker),
        cmocka_unit_test(busy_names_ever_later_times),
        cmocka_unit_test(who_is_silent_after_a_challenge_takes_no_share),
        cmocka_unit_test(visits_that_wait_for_a_slow_checkpoint_are_no_load),
        cmocka_unit_test(only_another_owner_has_priority_during_a_flood),
        cmocka_unit_test(guests_and_more_owners_than_places_are_served),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
