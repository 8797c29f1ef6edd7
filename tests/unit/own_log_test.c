/* own_log_test: tests receipts for old entries of a node's own log, and when those entries are deleted by default. */
#include "common/ledger/entry.h"
#include "node/ledger/retention.h"
#include "node/ledger/tree.h"
#include "node/ledger/tree_rows.h"
#include "node/replication/inside.h"
#include "node/store/store_migrate.h"
#include "tests/lib/visit_world.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

#define DAY RETENTION_DAY_MS
#define MAP ((size_t)8 << 20)

static struct visit_world w;
static struct err err;

static int no_rows(struct store_txn *t, struct bytes from, struct buf *ret_next, struct err *e)
{
    (void)t, (void)from, (void)ret_next, (void)e;
    return 0;
}

/* A tile each of 500, 100 and 50 days ago, and a bit. is_new: the store has never seen release 0.1. */
static void open_aged(bool is_new)
{
    static const store_batch migrations[STORE_VERSION - 1] = {no_rows};
    static const uint64_t days[] = {500, 100, 50, 50};
    visit_world_prepare(&w, NULL);
    assert_int_equal(world_open(&w.log, MAP), 0);
    if (is_new)
        assert_int_equal(store_migrate(w.log.store, migrations, &err), 0);
    for (size_t i = 0; i < 4; i++) {
        w.log.now_ms = NETWORK_NOW_MS - days[i] * DAY;
        world_append(&w.log, 256 * i, i < 3 ? 256 : 10, 256);
    }
    if (!is_new)
        assert_int_equal(store_migrate(w.log.store, migrations, &err), 0);
    w.log.now_ms = NETWORK_NOW_MS;
    w.node.store = w.log.store;
    w.node.store_thread = w.log.pool;
    w.node.log = w.log.log;
}

static void close_aged(void)
{
    world_close(&w.log);
    visit_world_start(&w);
    visit_world_close(&w);
}

static void fill_to(unsigned percent)
{
    static const uint8_t padding[32768];
    static uint64_t number;
    struct store_fill fill;
    while (store_fill(w.log.store, &fill, &err) == 0 && retention_percent(&fill) < percent) {
        uint8_t key[8];
        struct store_txn *t = NULL;
        u64be_put(number++, key);
        assert_int_equal(store_begin(w.log.store, true, &t, &err), 0);
        assert_int_equal(store_put(t, STORE_DENIALS, BYTES_OF(key), BYTES_OF(padding), true, &err), 0);
        assert_int_equal(store_commit(t, &err), 0);
    }
    assert_int_equal(retention_percent(&fill), percent);
}

static void confirm_all(void)
{
    struct buf note, unused;
    struct checkpoint c = {.size = 0};
    buf_init(&note, CHECKPOINT_MAX);
    buf_init(&unused, CHECKPOINT_MAX);
    while (c.size < world_head_size(&w.log)) {
        world_tick(&w.log, LOG_RETRY_MS);
        world_run_some(&w.log, 1);
        note.len = unused.len = 0;
        assert_int_equal(mirror_notes(w.log.store, OWN_LOG, &note, &unused, &unused, &err), 0);
        (void)!checkpoint_peek(buf_view(&note), &c, &err);
    }
    assert_int_equal(mirror_put_own_confirmed(w.log.store, buf_view(&note), note.len, &err), 0);
    buf_done(&note);
    buf_done(&unused);
}

/* The first entry that is kept, after a round that may announce and one that may remove. */
static uint64_t minimum_at(unsigned percent)
{
    static struct member me;
    static struct mesh m;
    struct store_txn *t = NULL;
    uint64_t minimum = 0;
    fill_to(percent);
    visit_world_run_steadily(&w);
    me = (struct member){.name = "n1"};
    m = (struct mesh){.node = &w.node, .phase = MESH_OPEN, .told = true, .member_count = 1, .members = {&me}};
    for (unsigned round = 0; round < 2; round++) {
        confirm_all();
        m.prune_at = 1;
        for (prune_tick(&m); m.prune_busy; prune_tick(&m))
            uv_run(&w.log.loop, UV_RUN_ONCE);
    }
    prune_done(&m);
    assert_int_equal(store_begin(w.log.store, false, &t, &err), 0);
    assert_int_equal(tree_minimum(t, &minimum, &err), 0);
    store_abort(t);
    return minimum;
}

static void old_entries_leave_when_room_is_needed(void **state)
{
    (void)state;
    open_aged(true);
    assert_int_equal(minimum_at(73), 0);
    assert_int_equal(minimum_at(76), 256);
    assert_int_equal(minimum_at(82), 512);
    assert_int_equal(minimum_at(90), 512); /* the young ones stay, however full it is */
    close_aged();
}

static void a_store_of_release_0_1_is_not_pruned_by_default(void **state)
{
    (void)state;
    open_aged(false);
    assert_int_equal(minimum_at(85), 0);
    char *next = network_replace(w.status_text, "\nversion: 1\n", "\nversion: 2\n"), *text = NULL;
    assert_true(asprintf(&text, "%s# network-level: 6\n", next) > 0);
    visit_world_offer(&w, text, KEY_BIT(KEY_STATUS));
    assert_int_equal(minimum_at(86), 0);
    free(next);
    free(text);
    close_aged();
}

static void the_roster_has_the_last_word(void **state)
{
    (void)state;
    open_aged(true);
    char *next = network_replace(w.net.roster_text, "\nversion: 1\n", "\nversion: 2\n");
    char *text = network_replace(next, "\nnodes:\n", "\nretention_days: 36600\nnodes:\n");
    visit_world_offer(&w, text, KEY_BIT(KEY_ROSTER));
    assert_int_equal(minimum_at(85), 0);
    free(next);
    free(text);
    close_aged();
}

static bool may_begin_with(uint64_t age_ms)
{
    struct buf entry;
    buf_init(&entry, ENTRY_MAX);
    const struct msg_entry e = {.type = ENTRY_START, .index = 256, .time_ms = NETWORK_NOW_MS - age_ms};
    assert_int_equal(entry_make(&e, &entry, &err), 0);
    struct msg_entry_bytes first = {buf_view(&entry)};
    bool may = retention_allows_snapshot(0, &(struct msg_segment){.from = 256, .entries = {&first, 1}}, NETWORK_NOW_MS);
    buf_done(&entry);
    return may;
}

static void no_peer_passes_young_entries_off_as_pruned(void **state)
{
    (void)state;
    assert_true(may_begin_with(89 * DAY));
    assert_false(may_begin_with(44 * DAY));
}

static void an_altered_old_entry_gets_no_receipt(void **state)
{
    uint8_t key[8], proof[MERKLE_PROOF_MAX][HASH_LEN];
    const uint64_t size = LAZY_VERIFY_OWN_TAIL + 300;
    struct store_txn *t = NULL;
    unsigned count = 0;
    struct tree tree = {.store = NULL};
    (void)state;
    world_folder(&w.log);
    struct store *s = world_store(&w.log, false);
    assert_int_equal(store_begin(s, true, &t, &err), 0);
    while (tree.range.size < size)
        assert_int_equal(tree_write(&tree, t, bytes_str("an entry"), &err), 0);
    u64be_put(7, key);
    assert_int_equal(store_put(t, STORE_ENTRIES, BYTES_OF(key), bytes_str("another"), false, &err), 0);
    assert_int_equal(tree_prove(t, 6, size, proof, &count), 0);
    assert_int_equal(tree_prove(t, 7, size, proof, &count), ERR_INTEGRITY);
    store_abort(t);
    store_close(s);
    world_remove(&w.log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(old_entries_leave_when_room_is_needed),
        cmocka_unit_test(a_store_of_release_0_1_is_not_pruned_by_default),
        cmocka_unit_test(the_roster_has_the_last_word),
        cmocka_unit_test(no_peer_passes_young_entries_off_as_pruned),
        cmocka_unit_test(an_altered_old_entry_gets_no_receipt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
