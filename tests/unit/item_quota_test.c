/* item_quota_test: the pending items of 500 workloads behind one address fit, whatever a few other addresses store. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/coordination/item_store.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FLEET 500u
#define REQUEST_LEN 6000u /* with the certificates of an endorsement key and of its issuers */
#define LARGEST_LEN 65536u
#define SHORT_MS 300000u
#define CHANGE "change/0123456789abcdef0123456789abcdef"

static char directory[64];
static struct store *store;
static struct store_txn *txn;
static struct err err;
static uint64_t now_ms;
static struct join_index joins;

static void summarize(uint8_t ret_digest[HASH_LEN])
{
    struct item_summary summary;
    assert_int_equal(item_store_summarize(txn, &joins, now_ms, &summary), 0);
    memcpy(ret_digest, summary.digest, HASH_LEN);
    buf_done(&summary.readers);
}

static int put_item(struct caller who, const struct msg_item *item)
{
    uint8_t digest[HASH_LEN];
    if (!joins.is_current)
        summarize(digest);
    err = (struct err){0};
    return item_store_put(txn, &joins, &who, item, now_ms, &err);
}

static int set_up(void **state)
{
    (void)state;
    now_ms = 1000;
    strcpy(directory, "/tmp/enfilade-items-XXXXXX");
    if (mkdtemp(directory) == NULL || store_open(directory, 1u << 30, false, &store, NULL) != 0)
        return -1;
    return store_begin(store, true, &txn, NULL);
}

static int tear_down(void **state)
{
    char path[sizeof(directory) + 16];
    (void)state;
    join_index_clear(&joins);
    store_abort(txn);
    store_close(store);

    (void)snprintf(path, sizeof(path), "%s/data.mdb", directory);
    (void)unlink(path);
    (void)snprintf(path, sizeof(path), "%s/lock.mdb", directory);
    (void)unlink(path);
    (void)rmdir(directory);
    return 0;
}

static struct caller stranger(unsigned address)
{
    return (struct caller){.rights = CALLER_INTRODUCED, .address = {(uint8_t)address}};
}

static struct caller holder(unsigned key, unsigned rights)
{
    return (struct caller){.rights = LOGIN_PUBLISH | rights, .has_key = true, .key = {(uint8_t)key}};
}

/* No two bodies are equal. */
static int put(struct caller who, unsigned workload, const char *part, size_t len)
{
    static uint8_t body[LARGEST_LEN];
    static uint64_t serial;
    char topic[80];
    u64be_put(serial++, body);
    (void)snprintf(topic, sizeof(topic), "request/%032x%s", workload, part);

    struct msg_item item = {.topic = bytes_str(topic), .body = BYTES(body, len)};
    if (strcmp(part, "/challenge") == 0)
        item.expires_ms = now_ms + SHORT_MS;
    return put_item(who, &item);
}

static bool is_stored(unsigned workload)
{
    const struct caller who = stranger(0);
    struct message *page = NULL;
    char prefix[80];
    (void)snprintf(prefix, sizeof(prefix), "request/%032x", workload);
    assert_int_equal(
        item_store_list(txn, &who, &(struct msg_items_get){.prefix = bytes_str(prefix)}, now_ms, &page, NULL), 0);

    const bool is_listed = page->items.items.count > 0;
    message_free(page);
    return is_listed;
}

/* Returns how many items were accepted. Each is a request of its own. */
static unsigned fill(unsigned address, size_t len)
{
    unsigned count = 0;
    while (put(stranger(address), address << 16 | count, "", len) == 0)
        count++;
    return count;
}

static void post_requests(void)
{
    for (unsigned i = 0; i < FLEET; i++) {
        assert_int_equal(put(stranger(1), i, "/keys", REQUEST_LEN), 0);
        assert_int_equal(put(stranger(1), FLEET + i, "", REQUEST_LEN), 0);
    }
}

static void sign(struct caller signer)
{
    for (unsigned i = 0; i < FLEET; i++) {
        assert_int_equal(put(signer, i, "/challenge", 200), 0);
        assert_int_equal(put(stranger(1), i, "/answer", HASH_LEN), 0);
        assert_int_equal(put(signer, i, "/certificate", 600), 0);
    }
}

static void three_signers_enrol_a_fleet_whose_address_is_full(void **state)
{
    (void)state;
    post_requests();
    assert_int_equal(fill(1, 8), 24);
    assert_int_equal(err.code, ERR_QUOTA);
    assert_non_null(strstr(err.text, "one address may have only 1024 pending items"));

    for (unsigned key = 1; key <= 3; key++)
        sign(holder(key, LOGIN_ROLE));
}

/* The signers of a network's first change are guests of the founding key. */
static void three_signers_fit_the_quota_of_one_status_key(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3; i++)
        sign(holder(1, LOGIN_ROLE | LOGIN_STATUS));
}

static void fifteen_other_addresses_leave_room_for_a_fleet(void **state)
{
    const struct item_quota *q = item_rights_quota(ITEM_POOL_ANONYMOUS);
    (void)state;
    assert_true(q->pool.count >= 16 * q->account.count);
    for (unsigned address = 2; address <= 16; address++)
        assert_int_equal(fill(address, LARGEST_LEN), 128);
    post_requests();

    assert_in_range(fill(17, LARGEST_LEN), 1, 127);
    assert_int_equal(err.code, ERR_FULL);
    assert_non_null(strstr(err.text, "128 MiB"));
    for (unsigned i = 0; i < FLEET; i++)
        assert_true(is_stored(i) && is_stored(FLEET + i));
}

static void a_full_table_admits_a_newcomer_and_keeps_it_while_the_flood_goes_on(void **state)
{
    uint8_t empty[HASH_LEN], full[HASH_LEN];
    (void)state;
    summarize(empty);
    for (unsigned address = 2; address <= 17; address++)
        assert_int_equal(fill(address, 8), ADDRESS_ITEMS_MAX);
    assert_int_equal(put(stranger(1), 0, "", REQUEST_LEN), 0);

    now_ms++;
    for (unsigned address = 18; address <= 21; address++)
        assert_true(fill(address, 8) > 0);
    assert_true(joins.is_current); /* none of this has caused a scan */
    assert_true(is_stored(0));

    uint64_t count = 0;
    assert_int_equal(store_count(txn, STORE_ITEMS, &count), 0);
    assert_int_equal(count, ANONYMOUS_ITEMS_MAX);
    summarize(full);
    assert_memory_equal(empty, full, HASH_LEN);
}

static void a_full_address_has_room_again_after_two_hours(void **state)
{
    (void)state;
    assert_int_equal(put(stranger(2), 1, "", 8), 0);
    now_ms++;
    assert_int_equal(fill(1, 8), ADDRESS_ITEMS_MAX);
    now_ms += JOIN_INDEX_STALE_MS - 1;
    assert_int_equal(put(stranger(1), 0, "", 8), ERR_QUOTA);

    now_ms++;
    assert_int_equal(put(stranger(1), 0, "", 8), 0);
    assert_true(is_stored(1)); /* although it is older */
}

static void a_request_that_a_change_names_stays_until_that_has_finished(void **state)
{
    const struct caller signer = holder(1, LOGIN_ROLE | LOGIN_STATUS);
    const struct msg_item names = {.topic = bytes_str(CHANGE "/requests"),
                                   .body = bytes_str("00000000000000000000000000000009"
                                                     "00000000000000000000000000000007")};
    (void)state;
    assert_int_equal(put(stranger(1), 7, "/keys", 8), 0);
    assert_int_equal(put(stranger(1), 8, "/keys", 8), 0);
    assert_int_equal(put_item(holder(2, LOGIN_OWNER), &names), 0);

    now_ms += JOIN_INDEX_STALE_MS;
    assert_int_equal(fill(1, 8), ADDRESS_ITEMS_MAX - 1);
    assert_true(is_stored(7) && !is_stored(8));

    assert_int_equal(put_item(signer, &(struct msg_item){.topic = bytes_str(CHANGE "/finished")}), 0);
    assert_int_equal(put(stranger(1), 0, "", 8), 0);
    assert_false(is_stored(7));
}

/* Posts the change of that second under PREFIX ID SUFFIX, and returns the date of the oldest open change. */
static uint64_t oldest_after(const char *prefix, unsigned second, const char *suffix)
{
    char body[1024] = "", id[HASH_LEN + 1], topic[80];
    uint8_t hash[HASH_LEN];
    (void)snprintf(body, sizeof(body), "enfilade: change/v1\nnetwork: a\ncreated: 1970-01-01T00:00:%02uZ\n", second);
    const struct bytes text = BYTES((const uint8_t *)body, sizeof(body));
    sha256(text, hash);
    hex_encode(BYTES(hash, HASH_LEN / 2), id);
    (void)snprintf(topic, sizeof(topic), "%s%s%s", prefix, id, suffix);
    assert_int_equal(put_item(holder(1, LOGIN_ROLE), &(struct msg_item){.topic = bytes_str(topic), .body = text}), 0);

    struct item_summary summary;
    assert_int_equal(item_store_summarize(txn, &joins, now_ms, &summary), 0);
    buf_done(&summary.readers);
    return summary.oldest_change_ms;
}

static void a_change_counts_as_open_until_it_is_marked_or_expires(void **state)
{
    (void)state;
    assert_int_equal(oldest_after("change/lost/", 1, ""), UINT64_MAX);
    assert_int_equal(oldest_after("change/", 99, ""), UINT64_MAX); /* an invalid date */
    for (unsigned second = 9; second >= 2; second--)
        assert_int_equal(oldest_after("change/", second, ""), second * 1000);

    /* A replacement that waits for its repair has signatures and a result. */
    assert_int_equal(oldest_after("change/", 2, "/signatures"), 2000);
    assert_int_equal(oldest_after("change/", 2, "/result"), 2000);
    assert_int_equal(oldest_after("change/", 1, "/cancelled"), 2000);
    for (unsigned second = 2; second < 9; second++)
        assert_int_equal(oldest_after("change/", second, second % 2 == 0 ? "/finished" : "/cancelled"),
                         (second + 1) * 1000);

    now_ms += 91 * DAY_MS;
    assert_int_equal(oldest_after("change/lost/", 9, ""), UINT64_MAX);
}

static void one_address_cannot_bury_a_request(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 128; i++)
        assert_int_equal(put(stranger(2), 0, i % 2 == 0 ? "/keys" : "/certificate", 8), 0);
    assert_int_equal(put(stranger(2), 0, "/certificate", 8), ERR_QUOTA);
    assert_int_equal(put(stranger(1), 0, "/keys", 8), 0);
}

static void only_a_role_holders_challenge_makes_room_and_only_for_its_answers(void **state)
{
    (void)state;
    assert_int_equal(fill(1, 8), 1024);
    assert_int_equal(put(stranger(2), 0, "/challenge", 200), 0);
    assert_int_equal(put(holder(9, LOGIN_OWNER), 0, "/challenge", 200), 0);
    assert_int_equal(put(holder(1, LOGIN_ROLE), 1, "/challenge", 200), 0);
    assert_int_equal(put(stranger(1), 0, "/answer", HASH_LEN), ERR_QUOTA);
    assert_int_equal(put(stranger(1), 1, "/answer", HASH_LEN + 1), ERR_QUOTA);
    assert_int_equal(put(stranger(1), 1, "/keys", HASH_LEN), ERR_QUOTA);

    /* Wrong answers beyond that room count against their own address. */
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(put(stranger(1), 1, "/answer", HASH_LEN), 0);
    assert_int_equal(put(stranger(1), 1, "/answer", HASH_LEN), ERR_QUOTA);
    assert_int_equal(put(stranger(2), 1, "/answer", HASH_LEN), 0);

    /* The room ends with the challenge, and so do the answers in it. */
    now_ms += SHORT_MS;
    assert_int_equal(put(stranger(1), 1, "/answer", HASH_LEN), ERR_QUOTA);
    assert_int_equal(put(holder(1, LOGIN_ROLE), 1, "/challenge", 200), 0);
    assert_int_equal(put(stranger(1), 1, "/answer", HASH_LEN), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(three_signers_enrol_a_fleet_whose_address_is_full, set_up, tear_down),
        cmocka_unit_test_setup_teardown(three_signers_fit_the_quota_of_one_status_key, set_up, tear_down),
        cmocka_unit_test_setup_teardown(fifteen_other_addresses_leave_room_for_a_fleet, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_full_table_admits_a_newcomer_and_keeps_it_while_the_flood_goes_on, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_full_address_has_room_again_after_two_hours, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_request_that_a_change_names_stays_until_that_has_finished, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_change_counts_as_open_until_it_is_marked_or_expires, set_up, tear_down),
        cmocka_unit_test_setup_teardown(one_address_cannot_bury_a_request, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_a_role_holders_challenge_makes_room_and_only_for_its_answers, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
