/* parts_test: tests the canonical encoding of long lists in parts, and which versions a node accepts after which. */
#include "common/documents/devices.h"
#include "common/documents/parts_build.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_parts.h"
#include "tests/lib/network.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT 1000u /* four parts */
#define SIGNED_BY(type) ((type) == DOCUMENT_INVENTORY ? KEY_BIT(KEY_INVENTORY) : KEY_BIT(KEY_STATUS))
#define KEY_0 "0000000000000000000000000000000000000000000000000000000000000001"
#define KEY_F "f000000000000000000000000000000000000000000000000000000000000001"
#define ID "000102030405060708090a0b0c0d0e0f"

static struct network net;
static struct shelf *shelf;
static struct buf rows;
static struct err err;

/* ---- lists */

static void hash_of(const char *what, unsigned number, uint8_t ret[HASH_LEN])
{
    char text[32];
    (void)snprintf(text, sizeof(text), "%s %u", what, number);
    sha256(bytes_str(text), ret);
}

/* Those with an even number have a TPM. */
static struct device device(unsigned number)
{
    struct device d = {.chip_id_len = 0};
    (void)snprintf(d.id, sizeof(d.id), "d%u", number);
    hash_of("key", number, d.key_hash);
    if (number % 2 == 0)
        hash_of("ek", number, d.ek_hash);
    return d;
}

static struct withdrawal withdrawal(unsigned number, uint64_t least_generation)
{
    struct withdrawal w = {.least_generation = least_generation};
    hash_of("owner", 0, w.owner);
    u64be_put(number, w.envelope);
    return w;
}

static void add_device(struct device d)
{
    device_pack(&d, &rows);
}

static void add_withdrawal(struct withdrawal w)
{
    revoked_pack_withdrawal(&w, &rows);
}

static void add_devices_but(unsigned left_out)
{
    for (unsigned i = 0; i < COUNT; i++)
        if (i != left_out)
            add_device(device(i));
}

/* Devices with an even number are revoked, envelopes with an odd one withdrawn. */
static void add_revoked_but(unsigned left_out)
{
    for (unsigned i = 0; i < COUNT; i++)
        if (i != left_out && i % 2 == 0)
            revoked_pack_device(device(i).id, &rows);
        else if (i != left_out)
            add_withdrawal(withdrawal(i, 3));
}

/* Of the rows that were added since the last call. */
static struct parts *make(enum part_list list)
{
    struct parts *p = NULL;
    assert_int_equal(parts_build(list, buf_view(&rows), &p, &err), 0);
    buf_done(&rows);
    return p;
}

/* The same index, and every part but the one for this place. */
static struct parts *without(const struct parts *whole, uint16_t place)
{
    struct parts *p = NULL;
    assert_int_equal(parts_new(whole->list, whole->hash, &p), 0);
    for (unsigned i = 0; i <= whole->count; i++) {
        struct buf text;
        buf_init(&text, DOCUMENT_MAX);
        assert_true(parts_write_text(whole, i == 0 ? whole->hash : whole->hashes[i - 1], &text));
        if (i == 0 || i - 1 != part_number(place, whole->count))
            assert_int_equal(parts_add(p, buf_view(&text), "copy", &err), 0);
        buf_done(&text);
    }
    return p;
}

/* ---- the shelf */

static int offer_text(const char *text, unsigned keys)
{
    enum shelf_outcome outcome;
    const struct document *d;
    char *note = network_sign(&net, text, keys);
    err = (struct err){0};
    int rc = shelf_offer(shelf, bytes_str(note), "test", NETWORK_NOW_MS, &outcome, &d, &err);
    free(note);
    return rc;
}

/* The test network's document under the next version, naming p, which is given up here. */
static int offer_parts(enum document_type type, struct parts *p, unsigned more_keys)
{
    struct document d = type == DOCUMENT_INVENTORY ? *net.inventory : *net.status;
    d.version = shelf_find(shelf, type, BYTES_NONE)->version + 1;
    d.parts = p;
    if (type == DOCUMENT_STATUS)
        d.status.written_level = 2;
    char *text = network_write(&d);
    shelf_preload_parts(shelf, p);
    parts_unref(p);
    int rc = offer_text(text, SIGNED_BY(type) | more_keys);
    free(text);
    return rc;
}

static int offer_rows(enum document_type type, unsigned more_keys)
{
    return offer_parts(type, make(type == DOCUMENT_INVENTORY ? PART_DEVICES : PART_REVOKED), more_keys);
}

static void refused(int rc, int code, const char *words)
{
    assert_int_equal(rc, code);
    if (strstr(err.text, words) == NULL)
        fail_msg("'%s' does not say '%s'", err.text, words);
}

static const struct document *held(enum document_type type)
{
    return shelf_find(shelf, type, BYTES_NONE);
}

static void open_shelf_of(enum shelf_user user)
{
    buf_init(&rows, PARTS_PACKED_MAX);
    assert_int_equal(shelf_new(user, NETWORK_NAME, net.root->hash, &shelf), 0);
    assert_int_equal(offer_text(net.root_text, KEYS_ROOT), 0);
    assert_int_equal(offer_text(net.roster_text, KEY_BIT(KEY_ROSTER)), 0);
    assert_int_equal(offer_text(net.inventory_text, KEY_BIT(KEY_INVENTORY)), 0);
    assert_int_equal(offer_text(net.status_text, KEY_BIT(KEY_STATUS)), 0);
}

static int open_shelf(void **state)
{
    (void)state;
    open_shelf_of(SHELF_COMMAND);
    return 0;
}

static int open_node(void **state)
{
    (void)state;
    open_shelf_of(SHELF_NODE);
    add_devices_but(COUNT);
    assert_int_equal(offer_rows(DOCUMENT_INVENTORY, 0), 0);
    add_revoked_but(COUNT);
    assert_int_equal(offer_rows(DOCUMENT_STATUS, 0), 0);
    return 0;
}

static int close_shelf(void **state)
{
    (void)state;
    shelf_free(shelf);
    buf_done(&rows);
    return 0;
}

/* ---- texts */

static void a_part_has_one_spelling(void **state)
{
    static const char *const right[] = {"devices: 0/1\n", "devices: 0/2\n" KEY_0 " a - " KEY_F "\n",
                                        "devices: 0/1\n" KEY_0 " b\n" KEY_F " a - - 01\n",
                                        "revoked: 0/1\ndevice a\nenvelope " ID " " KEY_0 " 10\n"};
    static const char *const wrong[] = {"devices: 1/1\n",
                                        "devices: 00/1\n",
                                        "devices:  0/1\n",
                                        "devices: 0/4097\n",
                                        "others: 0/1\n",
                                        "devices: 0/1\n" KEY_0 " a",
                                        "devices: 0/1\n" KEY_0 "\n",
                                        "devices: 0/1\n" KEY_0 " a \n",
                                        "devices: 0/1\n" KEY_0 "  a\n",
                                        "devices: 0/1\n" KEY_0 " a -\n",
                                        "devices: 0/1\n" KEY_0 " A\n",
                                        "devices: 0/1\n" KEY_0 " a - - 00\n",
                                        "devices: 0/1\n" KEY_0 " a - - 01 01\n",
                                        "devices: 0/1\n" KEY_0 " a " ID "\n",
                                        "devices: 0/1\n\n",
                                        "devices: 0/1\n" KEY_F " a\n" KEY_0 " b\n",
                                        "devices: 0/1\n" KEY_0 " a\n" KEY_0 " b\n",
                                        "devices: 0/2\n" KEY_F " a\n", /* no search would find it there */
                                        "revoked: 0/1\nnode a\n",
                                        "revoked: 0/1\ndevice a " KEY_0 " 2\n",
                                        "revoked: 0/1\nenvelope a " KEY_0 " 2\n",
                                        "revoked: 0/1\nenvelope " ID " " KEY_0 "\n",
                                        "revoked: 0/1\nenvelope " ID " " KEY_0 " 02\n",
                                        "revoked: 0/1\nenvelope " ID " " KEY_0 " 0\n"};
    char text[512];
    struct part *p = NULL;
    (void)state;
    for (size_t i = 0; i < sizeof(right) / sizeof(right[0]); i++) {
        struct buf again;
        (void)snprintf(text, sizeof(text), PART_FIRST_LINE "%s", right[i]);
        assert_int_equal(part_parse(bytes_str(text), "test", &p, &err), 0);
        buf_init(&again, sizeof(text));
        part_write(p, &again);
        assert_string_equal(buf_cstr(&again), text);
        buf_done(&again);
        part_unref(p);
    }
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        (void)snprintf(text, sizeof(text), PART_FIRST_LINE "%s", wrong[i]);
        if (part_parse(bytes_str(text), "test", &p, &err) != ERR_FORMAT)
            fail_msg("taken: %s", wrong[i]);
    }
}

static void a_part_counts_by_its_hash(void **state)
{
    struct buf text;
    (void)state;
    add_devices_but(COUNT);
    struct parts *whole = make(PART_DEVICES), *p = without(whole, 0);
    buf_init(&text, DOCUMENT_MAX);
    assert_true(parts_write_text(whole, whole->hashes[0], &text));
    uint8_t *id = memmem(text.p, text.len, " d", 2);
    assert_non_null(id);
    id = memmem(id + 2, text.len - (size_t)(id + 2 - text.p), " d", 2);
    id[1] = 'e';
    assert_int_equal(parts_add(p, buf_view(&text), "test", &err), ERR_NOT_FOUND);
    id[1] = 'd';
    assert_int_equal(parts_add(p, buf_view(&text), "test", &err), 0);
    assert_true(parts_is_complete(p));
    buf_done(&text);
    parts_unref(p);
    parts_unref(whole);
}

/* ---- devices */

static void every_device_is_found(void **state)
{
    struct device found, none = device(COUNT);
    (void)state;
    for (unsigned i = 0; i < COUNT; i++) {
        struct device d = device(i);
        assert_int_equal(devices_by_key(held(DOCUMENT_INVENTORY), d.key_hash, &found, &err), 0);
        assert_string_equal(found.id, d.id);
        assert_memory_equal(found.ek_hash, d.ek_hash, HASH_LEN);
        assert_int_equal(status_revokes(held(DOCUMENT_STATUS), REVOKED_DEVICE, bytes_str(d.id)), i % 2 == 0);
    }
    assert_int_equal(devices_by_id(held(DOCUMENT_INVENTORY), bytes_str("d999"), &found, &err), 0);
    assert_int_equal(devices_by_id(held(DOCUMENT_INVENTORY), bytes_str("web-2"), &found, &err), 0);
    assert_int_equal(devices_by_key(held(DOCUMENT_INVENTORY), none.key_hash, &found, &err), ERR_NOT_FOUND);
}

static void one_enrolment_needs_one_part(void **state)
{
    struct parts *p = NULL;
    struct buf index;
    const uint8_t *missing[PARTS_MAX];
    (void)state;
    add_devices_but(COUNT);
    add_device(device(COUNT));
    struct parts *next = make(PART_DEVICES);
    buf_init(&index, DOCUMENT_MAX);
    parts_write_index(next, &index);
    assert_int_equal(parts_new(PART_DEVICES, next->hash, &p), 0);
    assert_int_equal(parts_add(p, buf_view(&index), "test", &err), 0);
    shelf_share_parts(shelf, p);
    assert_int_equal(p->count, 4);
    assert_int_equal(parts_missing(p, missing, PARTS_MAX), 1);
    assert_int_equal(offer_parts(DOCUMENT_INVENTORY, next, 0), 0);
    parts_unref(p);
    buf_done(&index);
}

/* With a key that puts it into another part. */
static struct device far_from(unsigned number)
{
    struct device d = device(number);
    d.key_hash[0] ^= 0x80;
    return d;
}

static void no_id_is_taken_over_from_another_part(void **state)
{
    struct device d = far_from(1);
    (void)state;
    add_devices_but(COUNT); /* beside the first, whose part stays as it is */
    add_device(d);
    refused(offer_rows(DOCUMENT_INVENTORY, KEYS_ROOT), ERR_FORMAT, "two workloads have the id d1;");
    add_devices_but(1); /* in its place */
    add_device(d);
    refused(offer_rows(DOCUMENT_INVENTORY, KEYS_ROOT), ERR_EQUIVOCATION, "d1 differs from the one");
    d = device(COUNT + 1); /* from the text */
    memcpy(d.id, "web-2", sizeof("web-2"));
    add_devices_but(COUNT);
    add_device(d);
    assert_int_not_equal(offer_rows(DOCUMENT_INVENTORY, KEYS_ROOT), 0);
    add_devices_but(1); /* in two steps */
    refused(offer_rows(DOCUMENT_INVENTORY, 0), ERR_THRESHOLD, "d1 is missing");
    refused(offer_rows(DOCUMENT_INVENTORY, 0), ERR_THRESHOLD, "is missing"); /* no parts at all */
    add_devices_but(1);
    assert_int_equal(offer_rows(DOCUMENT_INVENTORY, KEYS_ROOT), 0);
}

static void a_revoked_device_gets_no_other_key_nor_id(void **state)
{
    struct device d = far_from(2);
    (void)state;
    add_devices_but(2);
    add_device(d);
    refused(offer_rows(DOCUMENT_INVENTORY, 0), ERR_THRESHOLD, "d2 is revoked");
    memcpy(d.id, "other", sizeof("other"));
    add_devices_but(COUNT);
    add_device(d);
    refused(offer_rows(DOCUMENT_INVENTORY, 0), ERR_FORMAT, "have the same ek");
    add_revoked_but(2);
    assert_int_equal(offer_rows(DOCUMENT_STATUS, KEYS_ROOT), 0);
    add_devices_but(2);
    add_device(far_from(2));
    assert_int_equal(offer_rows(DOCUMENT_INVENTORY, 0), 0);
}

/* ---- revocations and withdrawals */

static void what_parts_revoke_is_sticky(void **state)
{
    (void)state;
    add_revoked_but(2);
    refused(offer_rows(DOCUMENT_STATUS, 0), ERR_THRESHOLD, "revocation of workload d2:");
    add_revoked_but(3);
    refused(offer_rows(DOCUMENT_STATUS, 0), ERR_THRESHOLD, "withdrawal of envelope 0000000000000003");
    add_revoked_but(3);
    add_withdrawal(withdrawal(3, 2));
    refused(offer_rows(DOCUMENT_STATUS, 0), ERR_THRESHOLD, "withdrawal of envelope 0000000000000003");
    refused(offer_rows(DOCUMENT_STATUS, 0), ERR_THRESHOLD, "root role"); /* no parts at all */
    add_revoked_but(2);
    for (unsigned i = 0; i < COUNT; i++) /* hidden in a list that is cut anew */
        add_withdrawal(withdrawal(COUNT + i, 2));
    refused(offer_rows(DOCUMENT_STATUS, 0), ERR_THRESHOLD, "revocation of workload d2:");
    add_revoked_but(3);
    add_withdrawal(withdrawal(3, 4));
    assert_int_equal(offer_rows(DOCUMENT_STATUS, 0), 0);
}

static void a_node_that_lacks_a_part_refuses_everybody(void **state)
{
    (void)state;
    add_revoked_but(COUNT);
    revoked_pack_device("d1", &rows);
    struct parts *next = make(PART_REVOKED);
    assert_int_equal(shelf_fresh(shelf, NETWORK_NOW_MS, &err), 0);
    refused(offer_parts(DOCUMENT_STATUS, without(next, part_shard_key(PART_REVOKED, bytes_str("d1"))), 0),
            ERR_DOCUMENTS, "parts of this status");
    refused(shelf_fresh(shelf, NETWORK_NOW_MS, &err), ERR_STATUS, "parts of the status");
    assert_int_equal(offer_parts(DOCUMENT_STATUS, next, 0), 0);
    assert_int_equal(shelf_fresh(shelf, NETWORK_NOW_MS, &err), 0);
    assert_true(status_revokes(held(DOCUMENT_STATUS), REVOKED_DEVICE, bytes_str("d1")));

    add_revoked_but(COUNT); /* one that turns out to take something back stops nobody for good */
    revoked_pack_device("d3", &rows);
    next = make(PART_REVOKED);
    struct parts *index_alone = NULL;
    assert_int_equal(parts_new(PART_REVOKED, next->hash, &index_alone), 0);
    assert_int_equal(offer_parts(DOCUMENT_STATUS, index_alone, 0), ERR_DOCUMENTS);
    refused(offer_parts(DOCUMENT_STATUS, next, 0), ERR_THRESHOLD, "workload d1:");
    assert_int_equal(shelf_fresh(shelf, NETWORK_NOW_MS, &err), 0);
}

static void a_workload_does_not_guess_what_a_missing_part_says(void **state)
{
    const struct withdrawal own = withdrawal(1, 3);
    uint64_t least = 0;
    (void)state;
    add_revoked_but(COUNT);
    struct parts *whole = make(PART_REVOKED);
    assert_int_equal(offer_parts(DOCUMENT_STATUS, without(whole, revoked_envelope_shard_key(own.envelope)), 0), 0);
    refused(revoked_least_generation(held(DOCUMENT_STATUS), own.owner, own.envelope, &least, &err), ERR_DOCUMENTS,
            "a part of the status is missing");
    assert_int_equal(offer_parts(DOCUMENT_STATUS, whole, 0), 0);
    assert_int_equal(revoked_least_generation(held(DOCUMENT_STATUS), own.owner, own.envelope, &least, &err), 0);
    assert_int_equal(least, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_part_has_one_spelling),
        cmocka_unit_test_setup_teardown(a_part_counts_by_its_hash, open_shelf, close_shelf),
        cmocka_unit_test_setup_teardown(every_device_is_found, open_node, close_shelf),
        cmocka_unit_test_setup_teardown(one_enrolment_needs_one_part, open_node, close_shelf),
        cmocka_unit_test_setup_teardown(no_id_is_taken_over_from_another_part, open_node, close_shelf),
        cmocka_unit_test_setup_teardown(a_revoked_device_gets_no_other_key_nor_id, open_node, close_shelf),
        cmocka_unit_test_setup_teardown(what_parts_revoke_is_sticky, open_node, close_shelf),
        cmocka_unit_test_setup_teardown(a_node_that_lacks_a_part_refuses_everybody, open_node, close_shelf),
        cmocka_unit_test_setup_teardown(a_workload_does_not_guess_what_a_missing_part_says, open_shelf, close_shelf),
    };
    network_init(&net);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    network_done(&net);
    return failed;
}
