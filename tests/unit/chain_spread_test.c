/* chain_spread_test: generated chains, counted over fixed seeds: equal members get equal shares, and real preferences
 * win. */
#include "common/admission/generate.h"
#include "tests/lib/network.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define DRAWS 800u

static struct network net;                /* gate: 1 of n1 n2 n3; vault: 2 of n4 n5 n6; regions r1 r2 r3 r1 r2 r3 */
static unsigned asked[1 + NETWORK_NODES]; /* by the number in a node's name */

static void count(struct chain_request wish)
{
    const struct chain_world w = {
        .policy = net.policy, .envelope = net.envelope, .roster = net.roster, .status = net.status};
    const bool spreads = wish.spread != 0;
    memset(asked, 0, sizeof(asked));
    wish.operation = "unlock-db";
    wish.now_ms = NETWORK_NOW_MS;
    for (unsigned seed = 1; seed <= DRAWS; seed++) {
        struct buf text;
        struct document *d = NULL;
        wish.spread = spreads ? seed : 0;
        assert_int_equal(chain_choose(&w, &wish, &text, NULL), 0);
        assert_int_equal(document_parse(buf_view(&text), "test", &d, NULL), 0);
        for (const struct chain_stage *s = d->chain.stages; s < d->chain.stages + d->chain.stage_count; s++)
            for (unsigned m = 0; m < s->need; m++)
                asked[s->members[m].node[1] - '0']++;
        document_unref(d);
        buf_done(&text);
    }
}

/* The nodes of these numbers share so many visits of each walk, within 20 % of each other. */
static void expect_shared(const char *numbers, unsigned visits)
{
    unsigned least = DRAWS, most = 0, sum = 0;
    for (const char *n = numbers; *n != '\0'; n++) {
        unsigned share = asked[*n - '0'];
        least = share < least ? share : least;
        most = share > most ? share : most;
        sum += share;
    }
    assert_int_equal(sum, visits * DRAWS);
    assert_in_range(most, least, least + least / 5);
}

static void equal_members_get_equal_shares(void **state)
{
    (void)state;
    count((struct chain_request){.spread = 1});
    expect_shared("123", 1);
    expect_shared("456", 2);
}

static void without_a_spread_they_stand_by_slot(void **state)
{
    (void)state;
    count((struct chain_request){.spread = 0});
    expect_shared("1", 1);
    expect_shared("45", 2);
}

static void health_and_region_win(void **state)
{
    (void)state;
    const struct chain_hint hints[] = {{.node = "n2", .down = true}};
    const struct needs needs = {.near = "r2"};
    count((struct chain_request){.spread = 1, .needs = &needs, .hints = hints, .hint_count = 1});
    expect_shared("13", 1);
    expect_shared("5", 1);
    expect_shared("46", 1);
}

static void only_large_differences_of_latency_count(void **state)
{
    (void)state;
    const struct chain_hint hints[] = {
        {"n1", false, 20}, {"n2", false, 33}, {"n3", false, 46}, /* steps do not add up */
        {"n4", false, 81}, {"n5", false, 2},  {"n6", false, 80}};
    count((struct chain_request){.spread = 1, .hints = hints, .hint_count = 6});
    expect_shared("12", 1);
    expect_shared("5", 1);
    expect_shared("46", 1);
}

static void a_budget_holds_against_the_lot(void **state)
{
    (void)state;
    const struct chain_hint hints[] = {{"n1", false, 20}, {"n2", false, 21}, {"n3", false, 24},
                                       {"n4", false, 10}, {"n5", false, 10}, {"n6", false, 10}};
    const struct needs needs = {.latency_ms = 32};
    count((struct chain_request){.spread = 1, .needs = &needs, .hints = hints, .hint_count = 6});
    expect_shared("12", 1);
    expect_shared("456", 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_members_get_equal_shares), cmocka_unit_test(without_a_spread_they_stand_by_slot),
        cmocka_unit_test(health_and_region_win),          cmocka_unit_test(only_large_differences_of_latency_count),
        cmocka_unit_test(a_budget_holds_against_the_lot),
    };
    network_init(&net);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    network_done(&net);
    return failed;
}
