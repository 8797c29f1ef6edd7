/* feed_test: tests the feed and the index of secrets in a node's store, and that a new envelope starts no large scan.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/documents/shelf_archive.h"
#include "node/documents/envelope_store.h"
#include "node/documents/secret_listing.h"
#include "node/documents/stored_notes.h"
#include "node/operator/envelope_monitor.h"
#include "tests/lib/papers_case.h"
#include <string.h>

static struct secret_page page;

static struct store_txn *begin(bool write)
{
    struct store_txn *t = NULL;
    assert_int_equal(store_begin(world.node.store, write, &t, NULL), 0);
    return t;
}

/* The store verifies nothing, so a copy of the struct with another id and hash is enough. */
static struct document numbered(uint64_t number)
{
    struct document d = *net->envelope;
    u64be_put(number, d.envelope.id);
    u64be_put(number, d.hash);
    return d;
}

static void store_envelopes(uint64_t from, uint64_t count)
{
    struct store_txn *t = begin(true);
    for (uint64_t i = from; i < from + count; i++) {
        struct document d = numbered(i);
        assert_int_equal(envelope_store_put(t, &d, NULL), 0);
    }
    assert_int_equal(store_commit(t, NULL), 0);
}

static bool count_row(void *count, const struct feed_row *row)
{
    (void)row;
    ++*(size_t *)count;
    return true;
}

static size_t rows_after(struct feed_position *at)
{
    size_t count = 0;
    struct store_txn *t = begin(false);
    assert_int_equal(feed_store_each(t, at, count_row, &count), 0);
    store_abort(t);
    return count;
}

static size_t listed_secrets(void)
{
    uint8_t after[SECRET_LISTING_POSITION_LEN];
    struct msg_secrets_get request = {.after = BYTES_NONE};
    size_t count = 0;
    struct store_txn *t = begin(false);
    do {
        assert_int_equal(secret_listing_read(t, &request, NULL, envelope_store_has, &page), 0);
        count += page.message.secrets.versions.count;
        if (page.message.secrets.next.len > 0)
            memcpy(after, page.message.secrets.next.p, sizeof(after));
        request.after = BYTES(after, page.message.secrets.next.len);
    } while (request.after.len > 0);
    store_abort(t);
    return count;
}

static void start(void)
{
    struct err err;
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
}

static void a_position_survives_deletions(void **state)
{
    (void)state;
    struct feed_position at = {.number = 0};
    start();
    store_envelopes(0, 3);
    assert_int_equal(rows_after(&at), 3);
    store_envelopes(0, 3);
    assert_int_equal(rows_after(&at), 0);

    struct document last = numbered(2);
    struct envelope_record record = envelope_record_of(&last);
    assert_int_equal(envelope_store_delete_records(world.node.store, &record, 1, NULL), 0);
    assert_int_equal(rows_after(&at), 0);
    assert_int_equal(rows_after(&(struct feed_position){.number = 0}), 2);
    assert_int_equal(listed_secrets(), 2);
    store_envelopes(3, 1);
    assert_int_equal(rows_after(&at), 1);
    assert_int_equal(rows_after(&at), 0);
}

static void drop_feed_table(void)
{
    struct store_txn *t = begin(true);
    struct bytes key, value;
    uint8_t copy[128];
    while (store_last(t, STORE_FEED, &key, &value) == 0) {
        assert_true(key.len <= sizeof(copy));
        assert_int_equal(store_delete(t, STORE_FEED, BYTES(memcpy(copy, key.p, key.len), key.len)), 0);
    }
    assert_int_equal(store_commit(t, NULL), 0);
}

static void a_store_of_release_0_2_is_indexed_once(void **state)
{
    (void)state;
    struct err err;
    struct feed_position at = {.number = 0};
    start();
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    case_offer(world.policy_text, KEY_BIT(KEY_POLICY));
    case_flush();
    store_envelopes(0, SECRET_LISTING_PAGE + 10);
    drop_feed_table();
    store_envelopes(5000, 1); /* must not mark the index as complete */
    assert_int_equal(listed_secrets(), 1);
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(listed_secrets(), SECRET_LISTING_PAGE + 11);
    assert_int_equal(rows_after(&at), SECRET_LISTING_PAGE + 11 + 2);
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(rows_after(&at), 0);
}

static void a_policy_is_found_without_scanning_the_others(void **state)
{
    (void)state;
    start();
    case_offer(world.policy_text, KEY_BIT(KEY_POLICY));
    case_flush();

    uint8_t hash[HASH_LEN];
    char decoy[128] = STORED_POLICY_PREFIX "0/"; /* a scan finds this key first */
    sha256(bytes_str(world.policy_text), hash);
    hex_encode(BYTES_OF(hash), decoy + strlen(decoy));
    struct store_txn *t = begin(true);
    assert_int_equal(store_put(t, STORE_DOCUMENTS, bytes_str(decoy), bytes_str("decoy"), false, NULL), 0);

    struct bytes note;
    assert_int_equal(stored_notes_find(t, DOCUMENT_POLICY, hash, &note), 0);
    assert_false(bytes_is(note, "decoy"));
    assert_int_equal(stored_notes_unindex_policy(t, hash), 0); /* as in a store of an earlier release */
    assert_int_equal(stored_notes_find(t, DOCUMENT_POLICY, hash, &note), 0);
    assert_true(bytes_is(note, "decoy"));
    store_abort(t);
}

static size_t listed_layouts(const char *policy)
{
    struct layout_position after;
    struct msg_secrets_get request = {.layouts = 1, .policy = bytes_str(policy)};
    size_t count = 0;
    struct store_txn *t = begin(false);
    do {
        assert_int_equal(secret_listing_read(t, &request, NULL, envelope_store_has, &page), 0);
        count += page.message.secrets.versions.count;
        after = page.last_layout;
        request.after = BYTES(&after, page.message.secrets.next.len);
    } while (request.after.len > 0);
    store_abort(t);
    return count;
}

static void each_layout_is_listed_once(void **state)
{
    (void)state;
    const uint64_t others = SECRET_LISTING_PAGE + 10;
    start();
    store_envelopes(0, 2);
    struct store_txn *t = begin(true);
    for (uint64_t i = 2; i < 2 + others; i++) {
        struct document d = numbered(i);
        memcpy(d.envelope.policy_name, "other", sizeof("other"));
        u64be_put(i, d.envelope.policy_hash);
        assert_int_equal(envelope_store_put(t, &d, NULL), 0);
    }
    assert_int_equal(store_commit(t, NULL), 0);
    assert_int_equal(listed_layouts("other"), others);
    assert_int_equal(listed_layouts(""), others + 1);

    for (uint64_t i = 0; i < 2; i++) {
        const struct document d = numbered(i);
        const struct envelope_record record = envelope_record_of(&d);
        assert_int_equal(listed_layouts(d.envelope.policy_name), 1);
        assert_memory_equal(page.rows[0].hash, d.hash, HASH_LEN);
        assert_int_equal(envelope_store_delete_records(world.node.store, &record, 1, NULL), 0);
    }
    assert_int_equal(listed_layouts(""), others);
}

static void a_store_of_release_0_4_lists_layouts_only_when_it_has_all(void **state)
{
    (void)state;
    start();
    struct store_txn *t = begin(true);
    uint8_t mark[9] = {[8] = 1};
    u64be_put(net->envelope->note.len, mark);
    assert_int_equal(envelope_store_put(t, net->envelope, NULL), 0);
    assert_int_equal(layout_index_delete(t, net->envelope->hash), 0);
    assert_int_equal(store_put(t, STORE_FEED, bytes_str("indexed"), BYTES_OF(mark), false, NULL), 0);

    const struct msg_secrets_get request = {.layouts = 1};
    assert_int_equal(secret_listing_read(t, &request, NULL, envelope_store_has, &page), ERR_STORAGE);
    assert_int_equal(store_commit(t, NULL), 0);
    assert_int_equal(envelope_store_complete_feed(world.node.store, NULL), 0);
    assert_int_equal(listed_layouts(""), 1);
}

static unsigned scans_in(struct envelope_monitor *m, unsigned ticks)
{
    unsigned scans = 0;
    for (unsigned i = 0; i < ticks; i++) {
        envelope_monitor_tick(m, &world.node, NULL);
        scans += m->is_scanning;
        while (m->is_scanning)
            uv_run(&world.log.loop, UV_RUN_ONCE);
    }
    return scans;
}

static void one_new_envelope_starts_no_scan_of_thousands(void **state)
{
    (void)state;
    struct envelope_monitor monitor = {.is_scanning = false};
    start();
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    case_offer(net->status_text, KEY_BIT(KEY_STATUS));
    store_envelopes(0, 4000);
    shelf_set_partial(world.node.shelf, DOCUMENT_ENVELOPE);
    assert_int_equal(scans_in(&monitor, 2), 1);
    store_envelopes(4000, 1);
    assert_int_equal(scans_in(&monitor, 10), 0);
    assert_int_equal(scans_in(&monitor, 20), 1);
    store_envelopes(5000, 400);
    assert_int_equal(scans_in(&monitor, 1), 1);
    world.node.envelope_summary = NULL;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_position_survives_deletions),
        STORY(a_store_of_release_0_2_is_indexed_once),
        STORY(a_policy_is_found_without_scanning_the_others),
        STORY(each_layout_is_listed_once),
        STORY(a_store_of_release_0_4_lists_layouts_only_when_it_has_all),
        STORY(one_new_envelope_starts_no_scan_of_thousands),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
