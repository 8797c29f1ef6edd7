/* visit_denial_test: a denial leaves a ledger entry, and an explanation that is stored for a while. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/ledger/entry.h"
#include "tests/lib/visit_case.h"
#include <string.h>

static void a_denial_is_an_entry_whatever_was_asked(void **state)
{
    (void)state;
    struct message *m = NULL;
    w1.stage = UINT64_MAX;
    w1.slot = UINT64_MAX;
    guest_walk(&w1);
    assert_true(trace_is(&world, "[    0] n1 > w1 deny stage\n"));
    assert_true(case_last_entry(&m));
    assert_int_equal(m->entry.type, ENTRY_DENY);
    assert_int_equal(m->entry.code, err_wire(ERR_STAGE));
    assert_int_equal(m->entry.walk_id.len, 0); /* there was no session yet */
    message_free(m);
}

static uint64_t record_count(void)
{
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    uint64_t count = 0;
    assert_int_equal(store_begin(world.log.store, false, &t, &err), 0);
    assert_int_equal(store_count(t, STORE_DENIALS, &count), 0);
    store_abort(t);
    return count;
}

static void denials_tick_now(void)
{
    visit_world_run_steadily(&world);
    denials_tick(world.visits.denials);
    world.node.watch.has_seen = false; /* the test goes on to move the wall clock alone */
    visit_world_block(&world);         /* behind the sweep in the store thread's queue */
    visit_world_unblock(&world);
}

/* Records live for denial_days; the table is in order of time, so that looking for old ones costs nothing. None leaves
 * by a clock that runs ahead of all documents. */
static void explanations_have_a_lifetime(void **state)
{
    (void)state;
    memset(w1.peer.key_hash, 9, HASH_LEN);
    world.log.now_ms -= 30ull * 86400000u + 500;
    guest_walk(&w1);
    assert_int_equal(w1.denial_id_len, DENIAL_ID_LEN);
    world.log.now_ms += 1000;
    uint8_t first[DENIAL_ID_LEN];
    memcpy(first, w1.denial_id, sizeof(first));
    guest_walk(&w1);
    assert_true(memcmp(first, w1.denial_id, sizeof(first)) < 0);
    assert_int_equal(record_count(), 2);
    world.log.now_ms += 60ull * 86400000u;
    denials_tick_now();
    assert_int_equal(record_count(), 2);
    world.log.now_ms -= 30ull * 86400000u + 500;
    guest_walk(&w2); /* a release: no record */
    denials_tick_now();
    assert_int_equal(record_count(), 1);
    world.log.now_ms += 1000;
    denials_tick_now();
    assert_int_equal(record_count(), 0);
}

static void the_oldest_explanation_makes_room(void **state)
{
    (void)state;
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    uint8_t id[DENIAL_ID_LEN] = {0};
    assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
    for (unsigned i = 0; i < DENIALS_MAX; i++) {
        id[4] = (uint8_t)(i >> 16);
        id[5] = (uint8_t)(i >> 8);
        id[6] = (uint8_t)i;
        assert_int_equal(store_put(t, STORE_DENIALS, BYTES_OF(id), bytes_str("x"), true, &err), 0);
    }
    assert_int_equal(store_commit(t, &err), 0);
    memset(w1.peer.key_hash, 9, HASH_LEN);
    guest_walk(&w1);
    assert_int_equal(record_count(), DENIALS_MAX);
    struct bytes value;
    assert_int_equal(store_begin(world.log.store, false, &t, &err), 0);
    id[4] = id[5] = id[6] = 0;
    assert_int_equal(store_get(t, STORE_DENIALS, BYTES_OF(id), &value), ERR_NOT_FOUND);
    assert_int_equal(store_get(t, STORE_DENIALS, BYTES(w1.denial_id, DENIAL_ID_LEN), &value), 0);
    store_abort(t);
}

static void on_denied(void *arg, struct bytes id)
{
    size_t *counts = arg;
    counts[0]++;
    counts[1] += id.len > 0;
}

static void an_ipv6_network_has_the_denials_of_one_address(void **state)
{
    const struct err why = {ERR_DEVICE, "no"};
    uint8_t address[16] = {0xfd};
    const struct denial_facts f = {.why = &why, .address = address, .address_text = "fd00::", .device = ""};
    size_t counts[2] = {0, 0};
    (void)state;
    for (; address[15] < 2 * DENIALS_PER_SOURCE; address[15]++)
        denial_write(world.visits.denials, &f, on_denied, counts);
    world_until_count(&world.log, &counts[0], 2 * DENIALS_PER_SOURCE);
    assert_int_equal(counts[1], DENIALS_PER_SOURCE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_denial_is_an_entry_whatever_was_asked),
        STORY(explanations_have_a_lifetime),
        STORY(the_oldest_explanation_makes_room),
        STORY(an_ipv6_network_has_the_denials_of_one_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
