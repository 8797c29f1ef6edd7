/* metrics_counting_test: the edges of what metrics and logs count. */
#include "node/ledger/figures.h"
#include "node/release/strangers.h"
#include "node/release/tally.h"
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void strangers_get_one_line_for_each_reason(void **state)
{
    struct strangers s = {.unsaid = 0};
    char reason[2 * STRANGERS_REASON_LEN] = "";
    unsigned lines = 1;
    (void)state;
    assert_true(strangers_take_line(&s, "a frame of 70000 bytes"));
    assert_false(strangers_take_line(&s, "a frame of 9 bytes"));
    for (size_t i = 0; i + 1 < sizeof(reason); i++) {
        reason[i] = 'x';
        lines += strangers_take_line(&s, reason);
    }
    assert_int_equal(lines, STRANGERS_REASONS_MAX);
    assert_int_equal(lines + s.unsaid, 2 + strlen(reason));
}

static void buckets_include_their_bound(void **state)
{
    struct tally t = {.denied = {0}};
    const struct tally_times *times = &t.phase[PHASE_TOKEN];
    (void)state;
    tally_time(&t, PHASE_TOKEN, 2);
    tally_time(&t, PHASE_TOKEN, 60000);
    for (size_t i = 0; i < TALLY_BOUNDS; i++)
        assert_int_equal(times->within[i], tally_bounds_ms[i] >= 2);
    assert_int_equal(times->count, 2);
    assert_int_equal(times->sum_ms, 60002);
}

static void the_oldest_unconfirmed_entry_waits(void **state)
{
    static struct figures f;
    (void)state;
    assert_int_equal(figures_waiting_ms(&f, 20000), 0);
    for (uint64_t i = 0; i < FIGURES_MARKS + 5; i++)
        figures_entry(&f, i, i);
    assert_int_equal(figures_waiting_ms(&f, 20000), 20000 - 5);
    figures_confirmed(&f, 100, 20000);
    assert_int_equal(figures_waiting_ms(&f, 20000), 20000 - 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(strangers_get_one_line_for_each_reason),
        cmocka_unit_test(buckets_include_their_bound),
        cmocka_unit_test(the_oldest_unconfirmed_entry_waits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
