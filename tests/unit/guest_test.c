/* guest_test: tests which policies admit workloads without an enrolled device, and which resources their visits may
 * use. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/admission/guest.h"
#include "common/factors/evidence.h"
#include "node/release/visit_inside.h"
#include "tests/lib/visit_world.h"
#include <stdio.h>
#include <string.h>

#define HEX "0123456789abcdef"
#define PCR(n) "{evidence: {format: tpm2, pcrs: [{index: " #n ", values: [" HEX HEX HEX HEX "]}]}}"
#define VENDOR                                                                                                         \
    "{evidence: {format: tpm2, ak_roots: [" HEX HEX HEX HEX "], pcrs: [{index: 1, values: [" HEX HEX HEX HEX "]}]}}"
#define ENROLLED PCR(2)
#define DEVICE "{device: enrolled}"
#define PLACE "{network: {cidrs: [\"127.0.0.0/8\"]}}"

static struct visit_world world;
static uint8_t holder[HASH_LEN];

int __wrap_visit_evidence_verify(struct visit *v);
int __wrap_visit_evidence_verify(struct visit *v)
{
    return v->peer.is_guest && v->device != NULL ? ERR_INTERNAL : 0;
}

int __wrap_device_grants_add(struct store_txn *t, const uint8_t *key, uint64_t now_ms, struct err *err);
int __wrap_device_grants_add(struct store_txn *t, const uint8_t *key, uint64_t now_ms, struct err *err)
{
    (void)t, (void)now_ms, (void)err;
    memcpy(holder, key, HASH_LEN);
    return 0;
}

static bool admits(const struct network *n, const char *first, const char *second)
{
    static const char stage[] = "  - {name: %s, need: 1, audit: local, factors: %s}\n";
    const char *stages = strstr(n->policy_text, "stages:\n") + strlen("stages:\n");
    struct document *d = NULL;
    struct err err = {0};
    struct buf b;
    buf_init(&b, 8192);
    buf_put(&b, BYTES(n->policy_text, (size_t)(stages - n->policy_text)));
    buf_printf(&b, stage, "gate", first);
    buf_printf(&b, stage, "vault", second);
    if (document_parse(buf_view(&b), "policy", &d, &err) != 0)
        fail_msg("%s", err.text);
    int rc = guest_check_policy(&d->policy, &err);
    document_unref(d);
    buf_done(&b);
    return rc == 0;
}

static void policies(void **state)
{
    (void)state;
    static const struct {
        bool admits;
        const char *first, *second;
    } rows[] = {
        {true, VENDOR, VENDOR},
        {true, VENDOR, PLACE},
        {true, "{all: [" PLACE ", " VENDOR "]}", PLACE},
        {true, "{any: [" ENROLLED ", " VENDOR "]}", PLACE},
        {true, "{at_least: {count: 2, of: [" PLACE ", " ENROLLED ", " VENDOR "]}}", PLACE},
        {false, "{at_least: {count: 2, of: [" PLACE ", " PLACE ", " VENDOR "]}}", PLACE},
        {false, "{any: [" PLACE ", " VENDOR "]}", VENDOR},
        {false, "{any: [" DEVICE ", " VENDOR "]}", VENDOR},
        {false, "{all: [" ENROLLED ", " VENDOR "]}", VENDOR},
        {false, PLACE, PLACE},
        {false, PLACE, VENDOR},
        {false, ENROLLED, PLACE},
        {false, DEVICE, VENDOR},
        {false, VENDOR, DEVICE},
        {false, VENDOR, ENROLLED},
    };
    struct network n;
    network_init(&n);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (admits(&n, rows[i].first, rows[i].second) != rows[i].admits)
            fail_msg("%s, then %s", rows[i].first, rows[i].second);
    network_done(&n);
}

/* With these factors at both stages. */
static void open_world(const char *factors)
{
    char text[1024];
    (void)snprintf(text, sizeof(text), "      %s\n", factors);
    visit_world_open(&world, text);
    world.node.guest_worker = world.workers;
    struct document *d = shelf_find_hash(world.node.shelf, DOCUMENT_POLICY, world.policy->hash);
    d->policy.stages[1].factors = d->policy.stages[0].factors;
}

/* Key 1 is enrolled. 0, or the code of the refusal. */
static int walk(bool is_guest, uint8_t key)
{
    struct guest g;
    guest_init(&g, &world, "w1");
    g.peer.is_guest = is_guest;
    memset(g.peer.key_hash, key, HASH_LEN);
    int rc = guest_walk(&g) == MESSAGE_RELEASE ? 0 : g.code;
    guest_done(&g);
    return rc;
}

static void a_policy_without_evidence_stays_shut(void **state)
{
    (void)state;
    open_world(PLACE);
    assert_int_equal(walk(true, 9), ERR_DEVICE);
    assert_int_equal(walk(false, 9), 0);
    assert_false(guest_is_expected(world.node.shelf));
    assert_false(guest_may_read(world.node.shelf, world.policy));
    assert_false(guest_may_read(world.node.shelf, world.envelope));
    assert_false(guest_may_read(world.node.shelf, world.chain));
    visit_world_close(&world);
}

static void a_policy_with_a_vendors_evidence_admits_guests(void **state)
{
    (void)state;
    open_world(VENDOR);
    assert_true(guest_is_expected(world.node.shelf));
    assert_true(guest_may_read(world.node.shelf, world.chain));
    visit_world_close(&world);
}

static void guests_are_one_device_and_never_an_enrolled_one(void **state)
{
    (void)state;
    open_world("{all: [" VENDOR ", {quota: {count: 2, window_s: 86400, per: device}}]}");
    world.node.workers = NULL; /* the devices' threads are not for them */
    assert_int_equal(walk(true, 1), ERR_DEVICE);
    assert_int_equal(walk(true, 7), 0);
    assert_int_equal(walk(true, 8), 0);
    assert_true(bytes_is_zero(BYTES_OF(holder)));
    assert_int_equal(walk(true, 9), ERR_QUOTA);
    world.node.workers = world.workers;
    assert_int_equal(walk(false, 1), 0);
    assert_false(bytes_is_zero(BYTES_OF(holder)));
    visit_world_close(&world);
}

static void on_denied(void *arg, struct bytes id)
{
    size_t *counts = arg;
    counts[0]++;
    counts[1] += id.len > 0;
}

/* How many of so many denials from so many addresses are explained. */
static size_t explained(bool is_guest, size_t count, size_t addresses)
{
    size_t counts[2] = {0};
    uint8_t address[16] = {0x20};
    struct err why = {.code = ERR_EVIDENCE};
    struct denial_facts f = {.why = &why, .address = address, .address_text = "", .device = ""};
    f.is_guest = is_guest;
    for (size_t i = 0; i < count; i++) {
        address[7] = (uint8_t)(i % addresses);
        denial_write(world.visits.denials, &f, on_denied, counts);
    }
    world_until_count(&world.log, &counts[0], count);
    return counts[1];
}

static void their_denials_have_a_share(void **state)
{
    (void)state;
    struct store_txn *t = NULL;
    uint8_t id[DENIAL_ID_LEN] = {0};
    open_world(VENDOR);
    assert_int_equal(explained(true, 100, 1), DENIALS_PER_GUEST_SOURCE);
    assert_int_equal(explained(true, 200, 200), DENIALS_OF_GUESTS - DENIALS_PER_GUEST_SOURCE);
    assert_int_equal(explained(false, 1, 1), 1);
    world.log.now_ms += 60000;
    assert_int_equal(explained(true, 1, 1), 1);
    assert_int_equal(store_begin(world.log.store, true, &t, NULL), 0);
    for (unsigned i = 0; i < DENIALS_MAX / 2; i++) {
        u64be_put(i, id);
        assert_int_equal(store_put(t, STORE_DENIALS, BYTES_OF(id), bytes_str("x"), true, NULL), 0);
    }
    assert_int_equal(store_commit(t, NULL), 0);
    assert_int_equal(explained(true, 1, 1), 0);
    assert_int_equal(explained(false, 1, 1), 1);
    visit_world_close(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(policies),
        cmocka_unit_test(a_policy_without_evidence_stays_shut),
        cmocka_unit_test(a_policy_with_a_vendors_evidence_admits_guests),
        cmocka_unit_test(guests_are_one_device_and_never_an_enrolled_one),
        cmocka_unit_test(their_denials_have_a_share),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
