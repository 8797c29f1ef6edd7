/* mesh_prune_test: by which clocks entries leave. */
#include "node/replication/inside.h"
#include "tests/lib/visit_world.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* after the above */
#include <cmocka.h>

#define DAY_MS 86400000ull

static struct visit_world w;

static bool prunes(void)
{
    struct member me = {.name = "n1"};
    struct mesh m = {.node = &w.node, .phase = MESH_OPEN, .told = true, .prune_at = 1, .member_count = 1};
    m.members[MESH_ME] = &me;
    prune_tick(&m);
    bool is_busy = m.prune_busy;
    while (m.prune_busy)
        uv_run(&w.log.loop, UV_RUN_ONCE);
    prune_done(&m);
    return is_busy;
}

static bool prunes_at(uint64_t now_ms)
{
    w.log.now_ms = now_ms;
    visit_world_run_steadily(&w);
    return prunes();
}

/* A clock that is ahead of all documents would take salts that nobody has again. */
static void nothing_leaves_by_a_clock_that_is_not_believed(void **state)
{
    (void)state;
    visit_world_open(&w, NULL);
    assert_false(prunes_at(NETWORK_NOW_MS)); /* no policy, no pruning */
    char *next = network_replace(w.net.roster_text, "\nversion: 1\n", "\nversion: 2\n");
    char *text = network_replace(next, "\nnodes:\n", "\nretention_days: 1\nnodes:\n");
    visit_world_offer(&w, text, KEY_BIT(KEY_ROSTER));
    assert_true(prunes_at(NETWORK_NOW_MS));
    assert_false(prunes_at(NETWORK_NOW_MS - DAY_MS));
    assert_false(prunes_at(NETWORK_NOW_MS + DAY_MS));

    assert_true(prunes_at(NETWORK_NOW_MS));
    w.node.watch.steady_ms = w.log.monotonic_ms - DAY_MS + 1;
    assert_false(prunes()); /* it has run for less than the retention */
    w.node.watch.steady_ms--;
    assert_true(prunes());
    free(next);
    free(text);
    visit_world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(nothing_leaves_by_a_clock_that_is_not_believed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
