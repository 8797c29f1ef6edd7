/* envelope_store_test: tests the documents that a node keeps on disk only: envelopes, older policies and the parts of
 * an inventory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/devices.h"
#include "common/documents/owner_record.h"
#include "common/documents/parts_build.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_parts.h"
#include "node/documents/envelope_store.h"
#include "node/documents/lazy_load.h"
#include "node/operator/envelope_monitor.h"
#include "node/operator/publish_check.h"
#include "node/payloads/payload_scan.h"
#include "node/store/store_rows.h"
#include "tests/lib/papers_case.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- more than the shelf holds */

static void store_record(struct bytes key, struct bytes value)
{
    struct store_txn *t = NULL;
    assert_int_equal(store_begin(world.log.store, true, &t, NULL), 0);
    assert_int_equal(store_put(t, STORE_DOCUMENTS, key, value, false, NULL), 0);
    assert_int_equal(store_commit(t, NULL), 0);
}

static uint64_t bytes_of_owner(void)
{
    struct store_txn *t = NULL;
    uint64_t bytes = 0;
    assert_int_equal(store_begin(world.log.store, false, &t, NULL), 0);
    assert_int_equal(envelope_store_bytes(t, net->vkey[KEY_OWNER].public, &bytes), 0);
    store_abort(t);
    return bytes;
}

static void an_owner_who_sends_too_much_shuts_out_nobody_else(void **state)
{
    (void)state;
    struct err err;
    char one[256], other[256], both[520];
    uint8_t key[6 + ED25519_PUBLIC_LEN] = {'b', 'y', 't', 'e', 's', '/'}, share[8];
    case_key_text(KEY_OWNER, one);
    case_key_text(KEY_OTHER, other);
    (void)snprintf(both, sizeof(both), "%s, %s", one, other);
    char *policy = network_replace(world.policy_text, one, both);
    char *others = network_owned_by(net, world.envelope_text, KEY_OTHER);
    world.config.store_gib = 1;
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(policy, KEY_BIT(KEY_POLICY));
    case_flush();
    memcpy(key + 6, net->vkey[KEY_OWNER].public, ED25519_PUBLIC_LEN);
    u64be_put((1u << 30) / STORE_DIVISOR_PER_OWNER - 100, share);
    store_record(BYTES_OF(key), BYTES_OF(share));
    case_offer(world.envelope_text, KEY_BIT(KEY_OWNER));
    assert_int_equal(told.code, ERR_FULL);
    assert_non_null(strstr(told.text, "its owner's envelopes have used their 64 MiB"));
    case_offer(others, KEY_BIT(KEY_OTHER));
    assert_int_equal(told.accepted, 1);
    free(policy);
    free(others);
}

static void start_with_policy(void)
{
    struct err err;
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    case_offer(world.policy_text, KEY_BIT(KEY_POLICY));
}

static void an_owner_cannot_reach_the_limit_of_a_listing(void **state)
{
    (void)state;
    uint8_t key[6 + ED25519_PUBLIC_LEN] = {'c', 'o', 'u', 'n', 't', '/'}, count[8];
    struct document next = *world.envelope;
    next.hash[0] ^= 1;
    next.version++;
    start_with_policy();
    memcpy(key + 6, net->vkey[KEY_OWNER].public, ED25519_PUBLIC_LEN);
    u64be_put(PUBLISH_OWNED_MAX - 1, count);
    store_record(BYTES_OF(key), BYTES_OF(count));
    assert_int_equal(publish_check_before(&world.node, &next, &(struct err){0}), 0);
    case_offer(world.envelope_text, KEY_BIT(KEY_OWNER));
    case_flush();
    assert_int_equal(publish_check_before(&world.node, &next, &(struct err){0}), ERR_FULL);
    assert_int_equal(publish_check_before(&world.node, world.envelope, &(struct err){0}), 0); /* it is stored already */
    memcpy(next.envelope.owner, net->vkey[KEY_OTHER].public, ED25519_PUBLIC_LEN);
    assert_int_equal(publish_check_before(&world.node, &next, &(struct err){0}), 0);
}

static void store_large_secret(uint8_t ret_hash[HASH_LEN])
{
    struct document d = *world.envelope;
    struct buf text;
    buf_init(&text, DOCUMENT_MAX);
    strcpy(d.envelope.secret_name, "large");
    secret_name_id(d.network, d.envelope.owner, "large", d.envelope.id);
    d.envelope.payload = BYTES_NONE;
    assert_int_equal(document_write(&d, &text, NULL), 0);
    sha256(buf_view(&text), ret_hash);
    case_offer(buf_cstr(&text), KEY_BIT(KEY_OWNER));
    assert_string_equal(told.text, "");
    case_flush();
    buf_done(&text);
}

/* Storing so many envelopes would take minutes, so the scan starts as if it had read them. They sort first. */
static void an_owner_cannot_keep_other_payloads_from_being_copied(void **state)
{
    (void)state;
    struct payload_reference greedy = {.id.len = 1};
    struct payload_scan scan = {.node = &world.node, .roster = net->roster, .status = net->status};
    start_with_policy();
    store_large_secret(greedy.envelope_hash);
    world.config.state = folder;
    assert_int_equal(payload_files_new(&world.node, &scan.files), 0);
    scan.count = scan.size = PAYLOAD_SCAN_REFERENCES_MAX;
    scan.references = calloc(scan.size, sizeof(greedy));
    assert_non_null(scan.references);
    memcpy(greedy.id.hash, world.envelope->envelope.payload_hash, HASH_LEN);
    for (size_t i = 0; i < scan.count; i++)
        scan.references[i] = greedy;
    payload_scan_step(&scan);
    assert_int_equal(scan.missing_count, PAYLOAD_SCAN_OWNER_MISSING_MAX + 1);
    assert_memory_equal(scan.missing[PAYLOAD_SCAN_OWNER_MISSING_MAX].id.owner, net->vkey[KEY_OWNER].public,
                        ED25519_PUBLIC_LEN);
    payload_scan_done(&scan);
    payload_files_free(scan.files);
}

static bool scans(struct envelope_monitor *monitor)
{
    envelope_monitor_tick(monitor, &world.node, NULL);
    const bool has_begun = monitor->is_scanning;
    while (monitor->is_scanning)
        uv_run(&world.log.loop, UV_RUN_ONCE);
    world.node.envelope_summary = NULL;
    return has_begun;
}

static void scan_envelopes(void)
{
    assert_true(scans(&(struct envelope_monitor){.is_scanning = false}));
}

static void only_a_status_that_concerns_envelopes_starts_a_scan(void **state)
{
    (void)state;
    char node[128], withdrawal[256], version[32];
    (void)snprintf(node, sizeof(node), "revocations:\n  - {kind: node, id: %s}\n", net->roster->roster.nodes[1].name);
    (void)snprintf(withdrawal, sizeof(withdrawal),
                   "withdrawn:\n  - {owner: %064d, envelope: %032d, least_generation: 2}\n", 1, 1);
    const struct {
        const char *from, *to;
        bool scans;
    } edits[] = {{"withdrawn:\n", "withdrawn:\n", true},
                 {"revocations:\n", "revocations:\n  - {kind: device, id: other}\n", false},
                 {"revocations:\n", node, true},
                 {"withdrawn:\n", withdrawal, true}};

    struct envelope_monitor monitor = {.is_scanning = false};
    start_with_policy();
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    shelf_set_partial(world.node.shelf, DOCUMENT_ENVELOPE);
    char *text = strdup(world.status_text);
    for (size_t i = 0; i < sizeof(edits) / sizeof(*edits); i++) {
        char *edited = network_replace(text, edits[i].from, edits[i].to);
        free(text);
        text = edited;

        (void)snprintf(version, sizeof(version), "\nversion: %zu", i + 1);
        char *status = network_replace(text, "\nversion: ", version);
        case_offer(status, KEY_BIT(KEY_STATUS));
        assert_string_equal(told.text, "");
        case_flush();
        free(status);
        assert_int_equal(scans(&monitor), edits[i].scans);
    }
    free(text);
}

/* Release 0.1 stored the notes alone, here more than a shelf holds. */
static void an_old_store_is_indexed(void **state)
{
    (void)state;
    struct err err;
    struct msg_note notes[PAPERS_REPLY_MAX];
    char id[2 * ENVELOPE_ID_LEN + 1], hash[2 * HASH_LEN + 1], key[128], withdrawn[256], owner[256];
    uint8_t digest[HASH_LEN];
    char *note = network_sign(net, world.envelope_text, KEY_BIT(KEY_OWNER));
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    case_offer(world.policy_text, KEY_BIT(KEY_POLICY));
    case_flush();
    sha256(bytes_str(world.envelope_text), digest);
    hex_encode(BYTES_OF(digest), hash);
    hex_encode(BYTES_OF(net->envelope->envelope.id), id);
    (void)snprintf(key, sizeof(key), "envelope/%s/%s", id, hash);
    store_record(bytes_str(key), bytes_str(note));
    case_store_many("envelope", "damaged");
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(bytes_of_owner(), strlen(note));
    assert_null(shelf_find_hash(world.node.shelf, DOCUMENT_ENVELOPE, digest));
    assert_int_equal(case_find("envelope", id, notes), 1);

    hex_encode(BYTES_OF(net->vkey[KEY_OWNER].public), owner);
    (void)snprintf(withdrawn, sizeof(withdrawn), "withdrawn:\n  - {owner: %.64s, envelope: %s, least_generation: 2}\n",
                   owner, id);
    char *status = network_replace(world.status_text, "withdrawn:\n", withdrawn);
    case_offer(status, KEY_BIT(KEY_STATUS));
    assert_string_equal(told.text, "");
    case_flush();
    assert_int_equal(case_load(&err), 0);
    scan_envelopes();
    assert_int_equal(bytes_of_owner(), strlen(note)); /* the status deletes nothing */
    assert_int_equal(case_find("envelope", id, notes), 0);
    free(status);
    free(note);
}

static bool has_row(const char *prefix)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct bytes key, value;
    assert_int_equal(store_begin(world.log.store, false, &t, NULL), 0);
    assert_int_equal(store_seek(t, STORE_DOCUMENTS, bytes_str(prefix), &key, &value), 0);
    return bytes_start_with(key, prefix);
}

/* Release 0.11 stored a row for each layout. The key after those rows shows that nothing else is deleted. */
static void the_outlines_of_an_old_store_are_deleted(void **)
{
    start_with_policy();
    case_offer(world.envelope_text, KEY_BIT(KEY_OWNER));
    case_flush();
    assert_true(has_row("card/"));
    assert_false(has_row("outline/"));

    store_record(bytes_str("outline/one"), bytes_str("layout"));
    store_record(bytes_str("outline/two"), bytes_str("layout"));
    store_record(bytes_str("outlinf"), bytes_str("other"));
    assert_int_equal(case_load(&(struct err){}), 0);
    assert_false(has_row("outline/"));
    assert_true(has_row("outlinf"));

    struct msg_note notes[PAPERS_REPLY_MAX];
    assert_int_equal(case_find("envelope", hex_text(BYTES_OF(net->envelope->envelope.id)).text, notes), 1);
}

/* ---- records */

static void start_at_level_4(void)
{
    struct err err;
    char *status = NULL;
    world.config.store_gib = 1;
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    assert_true(asprintf(&status, "%s# network-level: 4\n", world.status_text) > 0);
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    case_offer(world.policy_text, KEY_BIT(KEY_POLICY));
    case_offer(status, KEY_BIT(KEY_STATUS));
    case_offer(world.envelope_text, KEY_BIT(KEY_OWNER));
    assert_int_equal(told.accepted, 1);
    case_flush();
    free(status);
}

static void offer_record(uint64_t number, uint64_t removed_below, uint64_t current)
{
    const struct ed25519_signer owner = ed25519_key_signer(net->key[KEY_OWNER]);
    struct document record;
    struct intake *intake = NULL;
    struct buf note;
    owner_record_begin(NETWORK_NAME, owner.public, net->envelope->envelope.id, NULL, NULL, number, NETWORK_NOW_MS,
                       &record);
    record.record.bounds.removed_below = removed_below;
    record.record.current = current;
    record.record.as_of = current > 0 ? number : 0;
    assert_int_equal(owner_record_sign(&record, &owner, &note, NULL), 0);
    told = (struct told){.count = 0};
    case_offer_note(buf_cstr(&note), &told, &intake);
    world_until_count(&world.log, &told.count, 1);
    assert_int_equal(told.accepted, 1);
    case_flush();
    buf_done(&note);
}

static int offer_generation(const char *line)
{
    char *text = network_replace(world.envelope_text, "generation: 1", line);
    case_offer(text, KEY_BIT(KEY_OWNER));
    case_flush();
    free(text);
    return told.code;
}

static size_t delete_due_at(uint64_t now_ms)
{
    static struct removal_pass pass;
    struct store_txn *t = NULL;
    pass = (struct removal_pass){.now_ms = now_ms};
    removals_read_windows(world.node.shelf, &pass.windows);
    assert_int_equal(store_begin(world.log.store, true, &t, NULL), 0);
    assert_int_equal(removals_delete_due(t, &pass, NULL), 0);
    assert_int_equal(store_commit(t, NULL), 0);
    assert_true(pass.is_done);
    return pass.deleted_count;
}

static void leave_room(uint64_t len)
{
    struct store_txn *t = NULL;
    const uint64_t more = (1u << 30) / STORE_DIVISOR_PER_OWNER - len - bytes_of_owner();
    assert_int_equal(store_begin(world.log.store, true, &t, NULL), 0);
    assert_int_equal(envelope_store_count(t, net->vkey[KEY_OWNER].public, more, 0, NULL), 0);
    assert_int_equal(store_commit(t, NULL), 0);
}

static void removed_envelopes_have_their_own_quota_and_stay_for_the_window(void **state)
{
    (void)state;
    const uint64_t day_ms = 86400000;
    start_at_level_4();
    assert_int_equal(offer_generation("generation: 2"), 0);
    leave_room(10);
    assert_int_equal(offer_generation("generation: 4"), ERR_FULL);
    offer_record(3, 3, 0); /* a full quota does not prevent it */
    assert_int_equal(offer_generation("generation: 4"), 0);
    offer_record(5, 0, 0); /* nor a restore that exceeds the quota */
    assert_int_equal(delete_due_at(NETWORK_NOW_MS + 90 * day_ms), 0);

    world.log.now_ms += 1000;
    offer_record(6, 2, 0);
    world.log.now_ms += 1000;
    offer_record(7, 3, 0);
    assert_int_equal(delete_due_at(NETWORK_NOW_MS + 30 * day_ms + 999), 0);
    assert_int_equal(delete_due_at(NETWORK_NOW_MS + 30 * day_ms + 1000), 1); /* each version has its own window */
    assert_int_equal(delete_due_at(NETWORK_NOW_MS + 90 * day_ms), 1);
}

static void a_rollback_holds_when_the_shelf_is_partial(void **state)
{
    (void)state;
    struct err err;
    struct msg_note notes[PAPERS_REPLY_MAX];
    start_at_level_4();
    assert_int_equal(offer_generation("generation: 2"), 0);
    offer_record(3, 0, 1);
    case_store_many("envelope", "damaged");
    assert_int_equal(case_load(&err), 0);
    assert_true(shelf_is_partial(world.node.shelf, DOCUMENT_ENVELOPE));
    assert_int_equal(case_find("envelope", net->envelope->name, notes), 1);
    assert_memory_equal(notes[0].text.p, world.envelope_text, strlen(world.envelope_text));
    assert_int_equal(case_find("record", net->envelope->name, notes), 1);
}

static void older_policies_come_back_by_hash(void **state)
{
    (void)state;
    struct err err;
    struct msg_note notes[PAPERS_REPLY_MAX];
    uint8_t second[HASH_LEN];
    const struct msg_document_want want = {.type = bytes_str("policy"), .hash = BYTES_OF(second)};
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(world.status_text, KEY_BIT(KEY_STATUS));
    for (unsigned version = 1; version <= SHELF_VERSIONS_MAX + 2; version++) {
        char to[32];
        (void)snprintf(to, sizeof(to), "\nversion: %u\n", version);
        char *text = network_replace(world.policy_text, "\nversion: 1\n", to);
        case_offer(text, KEY_BIT(KEY_POLICY));
        assert_int_equal(told.accepted, 1);
        if (version == 2)
            sha256(bytes_str(text), second);
        if (version % 64 == 0)
            case_flush();
        free(text);
    }
    case_flush();
    for (int starts = 0; starts < 2; starts++) {
        size_t count = 0;
        assert_non_null(shelf_policy_in_force(world.node.shelf, bytes_str("db-policy")));
        assert_null(shelf_find_hash(world.node.shelf, DOCUMENT_POLICY, second));
        papers_find(world.node.shelf, false, &want, 1, notes, &count);
        assert_int_equal(count, 1);
        assert_int_equal(shelf_find(world.node.shelf, DOCUMENT_POLICY, bytes_str("db-policy"))->version,
                         SHELF_VERSIONS_MAX + 2);
        assert_int_equal(case_load(&err), 0);
    }
}

/* 200 policies that are renewed every 45 days have that many after three years. */
static void the_newest_policy_is_found_behind_any_number_of_others(void **state)
{
    (void)state;
    struct err err;
    char *old = network_replace(world.policy_text, "name: db-policy", "name: a");
    char *note = network_sign(net, old, KEY_BIT(KEY_POLICY));
    char *last = network_replace(world.policy_text, "name: db-policy", "name: z");
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(last, KEY_BIT(KEY_POLICY));
    case_flush();
    case_store_many("policy", note);
    assert_int_equal(case_load(&err), 0);
    assert_non_null(shelf_find(world.node.shelf, DOCUMENT_POLICY, bytes_str("a")));
    assert_non_null(shelf_find(world.node.shelf, DOCUMENT_POLICY, bytes_str("z")));
    assert_int_equal(world.papers.of_store.count, 0);
    free(last);
    free(note);
    free(old);
}

/* ---- parts */

/* An inventory with so many more devices, whose parts are at hand. ret_last: the hash of its last part. */
static void offer_devices(unsigned count, uint64_t version, unsigned more_keys, uint8_t ret_last[HASH_LEN])
{
    struct document d = *net->inventory;
    struct buf rows;
    buf_init(&rows, PARTS_PACKED_MAX);
    for (unsigned i = 0; i < count; i++) {
        struct device one = {.chip_id_len = 0};
        (void)snprintf(one.id, sizeof(one.id), "d%u", i);
        sha256(bytes_str(one.id), one.key_hash);
        device_pack(&one, &rows);
    }
    assert_int_equal(parts_build(PART_DEVICES, buf_view(&rows), &d.parts, NULL), 0);
    memcpy(ret_last, d.parts->hashes[d.parts->count - 1], HASH_LEN);
    d.version = version;
    char *text = network_write(&d), *note = network_sign(net, text, KEY_BIT(KEY_INVENTORY) | more_keys);
    struct document *opened = NULL;
    struct shelf_judges judges = {.root = shelf_find(world.node.shelf, DOCUMENT_ROOT, BYTES_NONE)};
    struct err err = {.code = 0};
    assert_int_equal(
        document_open(bytes_str(note), (struct document_trust){.root = judges.root}, "test", &opened, &err), 0);
    parts_share(opened->parts, d.parts);
    assert_int_equal(papers_shelve(&world.papers, opened, &judges, NULL, "test", &err), 1);
    case_flush();
    document_unref(opened);
    parts_unref(d.parts);
    buf_done(&rows);
    free(text);
    free(note);
}

static bool count_part(void *arg, struct bytes key, struct bytes value)
{
    (void)value;
    *(size_t *)arg += key.len > 5 && memcmp(key.p, "part/", 5) == 0;
    return true;
}

static size_t stored_parts(void)
{
    struct store_txn *t = NULL;
    size_t count = 0;
    assert_int_equal(store_begin(world.log.store, false, &t, NULL), 0);
    assert_int_equal(store_scan(t, STORE_DOCUMENTS, BYTES_NONE, count_part, &count), 0);
    store_abort(t);
    return count;
}

static void the_store_has_the_parts_of_the_newest_and_its_baseline(void **state)
{
    (void)state;
    struct err err;
    struct store_txn *t = NULL;
    struct msg_note notes[PAPERS_REPLY_MAX];
    uint8_t key[5 + HASH_LEN] = "part/";
    const struct msg_document_want want = {bytes_str("inventory"), bytes_str(PARTS_WANT), BYTES(key + 5, HASH_LEN)};
    size_t count = 0;
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    offer_devices(300, 10, KEYS_ROOT, key + 5);
    assert_int_equal(stored_parts(), 1 + 2);
    for (unsigned more = 0; more < 4; more++)
        offer_devices(600 + more, 11 + more, 0, key + 5);
    assert_int_equal(stored_parts(), 1 + 2 + 1 + 4);
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(shelf_baseline(world.node.shelf, DOCUMENT_INVENTORY)->parts->row_count, 300);
    papers_find(world.node.shelf, false, &want, 1, notes, &count);
    assert_int_equal(count, 1);
    papers_find(world.node.shelf, true, &want, 1, notes, &count); /* a guest is not told who is enrolled */
    assert_int_equal(count, 0);

    assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
    assert_int_equal(store_put(t, STORE_DOCUMENTS, BYTES_OF(key), bytes_str("damaged"), false, &err), 0);
    assert_int_equal(store_commit(t, &err), 0);
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(shelf_find(world.node.shelf, DOCUMENT_INVENTORY, BYTES_NONE)->version, 10);
    assert_non_null(strstr(world.papers.of_store.messages[0], "a stored inventory is damaged"));
    offer_devices(603, 14, 0, key + 5); /* the same again mends it */
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(shelf_find(world.node.shelf, DOCUMENT_INVENTORY, BYTES_NONE)->version, 14);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(an_owner_who_sends_too_much_shuts_out_nobody_else),
        STORY(an_owner_cannot_reach_the_limit_of_a_listing),
        STORY(an_owner_cannot_keep_other_payloads_from_being_copied),
        STORY(only_a_status_that_concerns_envelopes_starts_a_scan),
        STORY(an_old_store_is_indexed),
        STORY(the_outlines_of_an_old_store_are_deleted),
        STORY(removed_envelopes_have_their_own_quota_and_stay_for_the_window),
        STORY(a_rollback_holds_when_the_shelf_is_partial),
        STORY(older_policies_come_back_by_hash),
        STORY(the_newest_policy_is_found_behind_any_number_of_others),
        STORY(the_store_has_the_parts_of_the_newest_and_its_baseline),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
