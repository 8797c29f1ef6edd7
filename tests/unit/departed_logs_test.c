/* departed_logs_test: tests when the copy of a removed node's log is deleted, and what is kept. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/ledger/departed_logs.h"
#include "node/ledger/retention.h"
#include "tests/lib/mirror_world.h"

#define LONG (RETENTION_STEP + 600)
#define DAY RETENTION_DAY_MS

static struct made_log stays, leaves;
static struct shelf_of_logs s;
static struct logs_of_tests all = {.made = {{&stays, "n22", 1, 300, 300}, {&leaves, "n2", 2, LONG, LONG}},
                                   .shelf = {&s}};

static int setup_all(void **state)
{
    return logs_group_setup(&all, state);
}

static void hold(const struct made_log *l)
{
    for (uint64_t from = 0, to; from < l->size; from = to) {
        to = from + 500 < l->size ? from + 500 : l->size;
        assert_int_equal(logs_store(&s, l, from, to, to), GOSSIP_STORED);
    }
}

/* Is n2's copy removed by a round at this time? */
static bool goes(bool is_member, uint64_t now_ms)
{
    struct roster_node nodes[] = {{.name = "n22", .roles = NODE_HSM}, {.name = "n2", .roles = NODE_HSM}};
    const struct document roster = {.type = DOCUMENT_ROSTER,
                                    .roster = {.nodes = nodes, .count = is_member ? 2 : 1, .retention_days = 2}};
    struct departed_logs_scan round = {.is_over = false};
    bool is_removed = false;
    while (!round.is_over) {
        assert_int_equal(departed_logs_step(s.store, &roster, now_ms, &round, &s.err), 0);
        is_removed = is_removed || round.is_removed;
    }
    return is_removed;
}

static void the_retention_counts_from_its_leaving(void **state)
{
    (void)state;
    hold(&stays);
    const uint64_t nodes = logs_count(&s, STORE_MIRROR_NODES);
    hold(&leaves);
    assert_false(goes(false, 10 * DAY)); /* however old its entries say they are */
    assert_false(goes(true, 11 * DAY));
    assert_false(goes(false, 13 * DAY)); /* it was back meanwhile */
    logs_reopen(&s);
    assert_false(goes(false, 15 * DAY - 1));
    logs_hold(&s, &leaves, LONG);
    assert_true(goes(false, 15 * DAY));
    assert_int_equal(logs_count(&s, STORE_MIRROR_ENTRIES), stays.size);
    assert_int_equal(logs_count(&s, STORE_MIRROR_NODES), nodes);
    assert_int_equal(logs_count(&s, STORE_MIRRORS), 1);
    assert_int_equal(logs_count(&s, STORE_META), 0);
    logs_hold(&s, &stays, stays.size);
}

static void a_forked_log_stays(void **state)
{
    struct store_txn *t = NULL;
    struct mirror_record r;
    (void)state;
    assert_int_equal(logs_store(&s, &leaves, 0, 5, 5), GOSSIP_STORED);
    assert_int_equal(store_begin(s.store, true, &t, &s.err), 0);
    assert_int_equal(record_get(t, bytes_str("n2"), &r, &s.err), 0);
    r.forks = 1;
    assert_int_equal(record_put(t, bytes_str("n2"), &r, &s.err), 0);
    assert_int_equal(store_commit(t, &s.err), 0);
    record_done(&r);
    assert_false(goes(false, DAY));
    assert_false(goes(false, 100 * DAY));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_retention_counts_from_its_leaving, logs_setup, logs_teardown),
        cmocka_unit_test_setup_teardown(a_forked_log_stays, logs_setup, logs_teardown)};
    return cmocka_run_group_tests(tests, setup_all, logs_group_teardown);
}
