/* lazy_verify_test: a copy that is longer than a start recomputes: its old entries, and its fence. */
#include "node/ledger/mirror_load.h"
#include "tests/lib/mirror_world.h"
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

#define SIZE UINT64_C(2400)
#define TAIL UINT64_C(1280) /* its first entry */

static struct shelf_of_logs s;
static struct made_log a, b; /* their names lead to the same database, and a's stands first */

static int group_setup(void **state)
{
    static struct logs_of_tests with = {.made = {{&a, "n12", 3, SIZE, UINT64_MAX}, {&b, "n21", 4, 600, UINT64_MAX}},
                                        .shelf = {&s}};
    return logs_group_setup(&with, state);
}

static void store_both(void)
{
    assert_int_equal(logs_store(&s, &b, 0, 600, 600), GOSSIP_STORED);
    for (uint64_t from = 0; from < SIZE; from += 600)
        assert_int_equal(logs_store(&s, &a, from, from + 600, from + 600), GOSSIP_STORED);
}

static void edit_entry(uint64_t index, bool remove)
{
    uint8_t key[HELD_KEY_MAX];
    logs_edit(&s, STORE_MIRROR_ENTRIES, BYTES(key, held_entry_key(bytes_str(a.name), index, key)), remove, -1);
}

static int load(void)
{
    return mirror_load(s.store, bytes_str(a.name), &a.key, &s.state, &s.err);
}

static int scrub(void)
{
    struct scrub_progress at = {.left = 0};
    do
        TRY(mirror_scrub(s.store, bytes_str(a.name), 300, &at, &s.err));
    while (at.left > 0);
    assert_int_equal(at.range.size, SIZE);
    return 0;
}

static int serve(uint64_t from)
{
    struct segment_out out;
    TRY(segment_read(s.store, bytes_str(a.name), from, 0, &out, &s.err));
    segment_done(&out);
    return 0;
}

static void start_and_scrub_leave_no_entry_out(void **state)
{
    static const uint64_t places[] = {0, 299, 300, TAIL - 1, TAIL, SIZE - 2};
    (void)state;
    store_both();
    assert_int_equal(lazy_verify_tail_start(bytes_str(a.name), 0, SIZE), TAIL);
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        edit_entry(places[i], false);
        assert_int_equal(load(), places[i] < TAIL ? 0 : ERR_INTEGRITY);
        assert_int_equal(scrub(), ERR_INTEGRITY);
        edit_entry(places[i], false);
        assert_int_equal(scrub(), 0);
    }
    edit_entry(700, true);
    assert_int_equal(scrub(), ERR_INTEGRITY);
    assert_non_null(strstr(s.err.text, "entry 700 is missing"));
}

static void a_start_believes_no_hash_that_was_not_signed(void **state)
{
    uint8_t key[HELD_KEY_MAX];
    (void)state;
    store_both();
    logs_edit(&s, STORE_MIRROR_NODES, BYTES(key, held_node_key(bytes_str(a.name), 10, 0, key)), false, 0);
    assert_int_equal(load(), ERR_INTEGRITY);
}

static void an_altered_old_entry_is_not_served(void **state)
{
    (void)state;
    store_both();
    assert_int_equal(serve(5), 0);
    edit_entry(600, false);
    assert_int_equal(serve(5), ERR_INTEGRITY);
    assert_int_equal(serve(TAIL - 1), 0);
}

static void damage_is_remembered_until_it_is_mended(void **state)
{
    (void)state;
    store_both();
    edit_entry(5, false);
    assert_int_equal(lazy_verify_mark_damaged(s.store, bytes_str(a.name), true, &s.err), 0);
    assert_int_equal(load(), ERR_INTEGRITY);
    assert_int_equal(load(), ERR_INTEGRITY);
    edit_entry(5, false);
    assert_int_equal(load(), 0);
    edit_entry(5, false);
    assert_int_equal(load(), 0); /* the mark is gone */
}

static void a_fence_is_one_row_that_nobody_reads(void **state)
{
    (void)state;
    store_both();
    assert_int_equal(logs_count(&s, STORE_MIRROR_ENTRIES), SIZE + 600 + 1);
    assert_int_equal(mirror_prune(s.store, bytes_str(a.name), 2048, &s.err), 0);
    assert_int_equal(mirror_prune(s.store, bytes_str(b.name), 512, &s.err), 0);
    assert_int_equal(logs_count(&s, STORE_MIRROR_ENTRIES), SIZE - 2048 + 600 - 512 + 1);
    logs_hold(&s, &a, SIZE);
    logs_hold(&s, &b, 600);
    assert_int_equal(scrub(), 0);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, logs_setup, logs_teardown)
    const struct CMUnitTest tests[] = {
        T(start_and_scrub_leave_no_entry_out),   T(a_start_believes_no_hash_that_was_not_signed),
        T(an_altered_old_entry_is_not_served),   T(damage_is_remembered_until_it_is_mended),
        T(a_fence_is_one_row_that_nobody_reads),
    };
    return cmocka_run_group_tests(tests, group_setup, logs_group_teardown);
}
