/* quota_test: what counts as the same, windows, rubbish, bounds and sweeping. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/ledger/lost.h"
#include "node/release/quota.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MINUTE 60000u

static char folder[64];
static struct store *store;
static const struct quota_terms quota = {.count = 2, .window_ms = MINUTE, .per = QUOTA_PER_DEVICE};
static struct quota_terms terms[2]; /* of the stages */
static struct policy_stage stages[2];
static struct document policy = {.name = "db"}, envelope;
static struct device device = {.id = "web-1"};
static const uint8_t key[HASH_LEN] = {1};
static struct quota_facts facts;

static int setup(void **state)
{
    (void)state;
    (void)strcpy(folder, "/tmp/enfilade-quota-XXXXXX");
    struct err err = {.code = 0};
    for (size_t i = 0; i < 2; i++) {
        terms[i] = quota;
        (void)strcpy(stages[i].name, i == 0 ? "gate" : "final");
        stages[i].factors = (struct factor){FACTOR_LEAF, .type = &quota_factor, .terms = &terms[i]};
    }
    static struct policy_template only = {.stages = stages};
    policy.policy = (struct policy){.stages = stages, .templates = &only, .template_count = 1};
    policy.policy.stage_count = 2;
    facts = (struct quota_facts){&policy, &envelope, "", 1, &device, key, 0};
    return mkdtemp(folder) == NULL || store_open(folder, 64u << 20, false, &store, &err) != 0;
}

static int teardown(void **state)
{
    (void)state;
    char path[96];
    store_close(store);
    for (const char *const *f = (const char *const[]){"data.mdb", "lock.mdb", NULL}; *f != NULL; f++) {
        (void)snprintf(path, sizeof(path), "%s/%s", folder, *f);
        (void)unlink(path);
    }
    return rmdir(folder);
}

static struct store_txn *open_txn; /* of the test under way: a failing one must not leave the writer's lock */

static struct store_txn *begin(void)
{
    struct err err = {.code = 0};
    assert_int_equal(store_begin(store, true, &open_txn, &err), 0);
    return open_txn;
}

static int end(void **state)
{
    (void)state;
    terms[0] = quota;
    store_abort(open_txn);
    open_txn = NULL;
    return 0;
}

static int take(struct store_txn *t, const struct quota_facts *f, uint64_t now_ms)
{
    struct quota_used used = {NULL, 0};
    struct err err = {.code = 0};
    int looked = quota_check(t, f, now_ms, &used, &err);
    int rc = quota_take(t, f, now_ms, &used, &err);
    assert_int_equal(looked, rc);
    if (rc == ERR_QUOTA)
        assert_int_equal(used.end_ms % MINUTE, 0);
    return rc;
}

static void a_window_ends(void **state)
{
    (void)state;
    struct store_txn *t = begin();
    assert_int_equal(take(t, &facts, MINUTE + 1), 0);
    assert_int_equal(take(t, &facts, 2 * MINUTE - 2), 0);
    assert_int_equal(take(t, &facts, 2 * MINUTE - 1), ERR_QUOTA);
    assert_int_equal(take(t, &facts, 2 * MINUTE), 0);
    assert_int_equal(take(t, &facts, 1), 0); /* a clock that was set back wins nothing */
    assert_int_equal(take(t, &facts, 1), ERR_QUOTA);

    const uint64_t ahead_ms = 1000 * MINUTE; /* after a reset of the clock, such a counter must not last until then */
    assert_int_equal(take(t, &facts, ahead_ms), 0);
    assert_int_equal(take(t, &facts, ahead_ms), 0);
    assert_int_equal(take(t, &facts, 3 * MINUTE), 0);
}

static void what_counts_as_the_same(void **state)
{
    (void)state;
    struct store_txn *t = begin();
    struct device other = {.id = "web-2"};
    const uint8_t other_key[HASH_LEN] = {2};
    struct document other_policy = policy, other_envelope = envelope;
    (void)strcpy(other_policy.name, "web");
    other_envelope.envelope.id[0] = 1;
    struct quota_facts f = facts;
    assert_int_equal(take(t, &f, 1), 0);
    f.device_key = other_key; /* the id counts, not the key */
    assert_int_equal(take(t, &f, 1), 0);
    assert_int_equal(take(t, &f, 1), ERR_QUOTA);
    f.envelope = &other_envelope; /* of another secret: per device all the same */
    assert_int_equal(take(t, &f, 1), ERR_QUOTA);
    f.device = &other;
    assert_int_equal(take(t, &f, 1), 0);
    f.device = NULL; /* not enrolled: the key counts */
    assert_int_equal(take(t, &f, 1), 0);
    f = facts;
    f.stage = 2;
    assert_int_equal(take(t, &f, 1), 0);
    f = facts;
    f.policy = &other_policy;
    assert_int_equal(take(t, &f, 1), 0);
    terms[0].per = QUOTA_PER_SECRET;
    f = facts;
    assert_int_equal(take(t, &f, 1), 0);
    f.device = &other;
    assert_int_equal(take(t, &f, 1), 0);
    assert_int_equal(take(t, &f, 1), ERR_QUOTA);
    f.envelope = &other_envelope;
    assert_int_equal(take(t, &f, 1), 0);
    terms[0].per = QUOTA_PER_POLICY;
    assert_int_equal(take(t, &f, 1), 0);
    assert_int_equal(take(t, &facts, 1), 0);
    assert_int_equal(take(t, &facts, 1), ERR_QUOTA);
    terms[0].count = 3; /* a new version of the policy goes on counting */
    assert_int_equal(take(t, &facts, 1), 0);
    assert_int_equal(take(t, &facts, 1), ERR_QUOTA);
}

/* What the disk lost counts against every quota of its window, and the walk it went to gets no second one. */
static void lost_grants_count(void **state)
{
    (void)state;
    struct store_txn *t = begin();
    struct err err = {.code = 0};
    uint64_t count = 0, index = 0;
    const uint8_t walk[WALK_ID_LEN] = {7}, other[WALK_ID_LEN] = {8};
    const struct msg_entry grant = {.type = ENTRY_GRANT, .index = 41, .time_ms = MINUTE + 5, .walk_id = BYTES_OF(walk)};
    const struct msg_entry denial = {
        .type = ENTRY_DENY, .index = 42, .time_ms = MINUTE + 6, .walk_id = BYTES_OF(other)};
    assert_int_equal(lost_put(t, &grant, &err), 0);
    assert_int_equal(lost_put(t, &grant, &err), 0); /* recovered twice */
    assert_int_equal(lost_put(t, &denial, &err), 0);
    assert_int_equal(lost_count(t, 0, 9, &count, &err), 0);
    assert_int_equal(count, 1);
    assert_int_equal(lost_count(t, MINUTE + 6, 9, &count, &err), 0);
    assert_int_equal(count, 0);
    assert_int_equal(lost_walk(t, BYTES_OF(other), &index, &err), 0);
    assert_int_equal(lost_walk(t, BYTES_OF(walk), &index, &err), ERR_REISSUE);
    assert_int_equal(index, 41);
    assert_int_equal(take(t, &facts, MINUTE + 10), 0); /* two units, one lost */
    assert_int_equal(take(t, &facts, MINUTE + 11), ERR_QUOTA);
    assert_int_equal(take(t, &facts, 2 * MINUTE), 0); /* the next window */
    assert_int_equal(take(t, &facts, 2 * MINUTE), 0);
    assert_int_equal(take(t, &facts, 2 * MINUTE), ERR_QUOTA);
}

/* However many were lost: no more of them are read than a quota has left. */
static void lost_grants_are_counted_so_far(void **state)
{
    (void)state;
    struct store_txn *t = begin();
    struct err err = {.code = 0};
    uint64_t count = 0;
    uint8_t walk[WALK_ID_LEN] = {0};
    for (uint8_t i = 0; i < 40; i++) {
        walk[0] = i;
        const struct msg_entry grant = {
            .type = ENTRY_GRANT, .index = i, .time_ms = MINUTE + i, .walk_id = BYTES_OF(walk)};
        assert_int_equal(lost_put(t, &grant, &err), 0);
    }
    static const uint64_t rows[][3] = {{0, 0, 0},   {0, 1, 1},           {0, 40, 40},
                                       {0, 41, 40}, {MINUTE + 30, 3, 3}, {MINUTE + 38, 3, 2}}; /* from, most, expect */
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(lost_count(t, rows[i][0], rows[i][1], &count, &err), 0);
        assert_int_equal(count, rows[i][2]);
    }
    struct quota_used used;
    assert_int_equal(quota_check(t, &facts, MINUTE + 50, &used, &err), ERR_QUOTA);
    assert_non_null(strstr(err.text, "0 grants in this window already, and at least 2 whose records"));
}

/* The key under which release 0.2 counts `facts` at that position. */
static void old_key(const char *label, uint64_t position, uint8_t ret[HASH_LEN])
{
    struct th *th = th_begin(label);
    th_add_str(th, policy.name);
    th_add_u64(th, position);
    th_add_u64(th, QUOTA_PER_DEVICE);
    th_add_u64(th, MINUTE);
    th_add_str(th, device.id);
    th_finish(th, ret);
}

static uint64_t old_count(struct store_txn *t)
{
    uint8_t k[HASH_LEN];
    uint64_t end_ms = 0, count = 0;
    struct cursor c = {BYTES_NONE};
    old_key("quota", 1, k);
    if (store_get(t, STORE_QUOTAS, BYTES_OF(k), &c.left) == 0)
        assert_true(cursor_u64be(&c, &end_ms) == 0 && cursor_u64be(&c, &count) == 0);
    return count;
}

static void old_grant(struct store_txn *t)
{
    uint8_t k[HASH_LEN], record[16];
    old_key("quota", 1, k);
    u64be_put(MINUTE, record);
    u64be_put(old_count(t) + 1, record + 8);
    assert_int_equal(store_put(t, STORE_QUOTAS, BYTES_OF(k), BYTES_OF(record), false, NULL), 0);
}

/* The store has three grants in the counter of release 0.2, of which one is also counted by the stage's name. */
static void stored_counts_of_release_0_2_stay_in_force(void **state)
{
    (void)state;
    struct store_txn *t = begin();
    terms[0].count = 4;
    assert_int_equal(take(t, &facts, 1), 0);
    for (size_t i = 0; i < 3; i++)
        old_grant(t);

    uint8_t k[HASH_LEN], record[16];
    old_key("quota-copied", 1, k);
    u64be_put(MINUTE, record);
    u64be_put(1, record + 8);
    assert_int_equal(store_put(t, STORE_QUOTAS, BYTES_OF(k), BYTES_OF(record), false, NULL), 0);

    assert_int_equal(take(t, &facts, 1), 0);
    assert_int_equal(old_count(t), 3);
    assert_int_equal(take(t, &facts, 1), ERR_QUOTA);
    assert_int_equal(take(t, &facts, MINUTE), 0);
}

static void a_template_inherits_only_what_release_0_2_granted(void **state)
{
    (void)state;
    struct store_txn *t = begin();
    struct policy_template both[2] = {{.name = "routine", .stages = stages}, {.name = "guarded", .stages = stages}};
    struct document tiers = policy;
    struct quota_facts f = facts;
    tiers.policy.templates = both;
    tiers.policy.template_count = 2;
    f.policy = &tiers;
    old_grant(t);
    for (size_t i = 0; i < 2; i++) {
        f.template = both[i].name;
        assert_int_equal(take(t, &f, 1), 0);
        assert_int_equal(take(t, &f, 1), ERR_QUOTA);
    }
}

static void rubbish_refuses(void **state)
{
    (void)state;
    struct store_txn *t = begin();
    struct quota_used used;
    struct err err = {.code = 0};
    uint8_t stored[HASH_LEN];
    assert_int_equal(quota_take(t, &facts, 1, &used, &err), 0);
    struct bytes k, v;
    assert_int_equal(store_last(t, STORE_QUOTAS, &k, &v), 0);
    memcpy(stored, k.p, HASH_LEN);
    assert_int_equal(store_put(t, STORE_QUOTAS, BYTES_OF(stored), bytes_str("rubbish"), false, &err), 0);
    assert_int_equal(quota_check(t, &facts, 1, &used, &err), ERR_INTEGRITY);
    assert_int_equal(quota_take(t, &facts, 1, &used, &err), ERR_INTEGRITY);
}

static void bounded_and_swept(void **state)
{
    (void)state;
    struct store_txn *t = begin();
    struct quota_used used;
    struct quota_cursor cursor = {.is_set = false};
    struct err err = {.code = 0};
    struct device d = device;
    struct quota_facts f = facts;
    unsigned deleted = 0, all = 0;
    uint64_t left = 0;
    f.device = &d;
    for (unsigned i = 0; i < QUOTA_MAX; i++) {
        (void)snprintf(d.id, sizeof(d.id), "d%u", i);
        assert_int_equal(quota_take(t, &f, i < 1000 ? MINUTE : 1, &used, &err), 0);
    }
    (void)strcpy(d.id, "late");
    assert_int_equal(quota_take(t, &f, 1, &used, &err), ERR_FULL);
    (void)strcpy(d.id, "d5");
    assert_int_equal(quota_take(t, &f, MINUTE, &used, &err), 0); /* those that are counted already go on */
    do {
        assert_int_equal(quota_sweep(t, MINUTE, &cursor, &deleted), 0);
        assert_in_range(deleted, 0, QUOTA_SWEEP_LOOK);
        all += deleted;
    } while (cursor.is_set);
    assert_int_equal(all, QUOTA_MAX - 1000);
    assert_int_equal(store_count(t, STORE_QUOTAS, &left), 0);
    assert_int_equal(left, 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_window_ends, end),
        cmocka_unit_test_teardown(what_counts_as_the_same, end),
        cmocka_unit_test_teardown(lost_grants_count, end),
        cmocka_unit_test_teardown(stored_counts_of_release_0_2_stay_in_force, end),
        cmocka_unit_test_teardown(a_template_inherits_only_what_release_0_2_granted, end),
        cmocka_unit_test_teardown(rubbish_refuses, end),
        cmocka_unit_test_teardown(bounded_and_swept, end),
        cmocka_unit_test_teardown(lost_grants_are_counted_so_far, end),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
