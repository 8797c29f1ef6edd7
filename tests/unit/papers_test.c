/* papers_test: what a node holds after a start, from its store and its folder, and hands on to others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/documents/notes.h"
#include "tests/lib/papers_case.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CHAINS 250
#define POLICIES 20

static uint64_t status_version(void)
{
    const struct document *d = shelf_find(world.node.shelf, DOCUMENT_STATUS, BYTES_NONE);
    return d != NULL ? d->version : 0;
}

static char *next_status(void)
{
    return network_replace(world.status_text, "\nversion: 1\n", "\nversion: 2\n");
}

/* ---- what is accepted stays */

static void what_could_not_be_written_is_written_later(void **state)
{
    (void)state;
    struct err err;
    char *status = next_status();
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    case_offer(net->inventory_text, KEY_BIT(KEY_INVENTORY));
    case_offer(world.policy_text, KEY_BIT(KEY_POLICY));
    case_flush();
    case_offer(status, KEY_BIT(KEY_STATUS));
    assert_int_equal(told.accepted, 1);
    assert_int_equal(status_version(), 2);
    world_syncs_to_fail = 1;
    case_flush();
    assert_int_equal(world_syncs_to_fail, 0);
    assert_int_equal(world.papers.unwritten_count, 1);
    case_flush();
    assert_int_equal(world.papers.unwritten_count, 0);
    assert_int_equal(case_load(&err), 0); /* as after a restart, from the disk alone */
    assert_int_equal(status_version(), 2);
    free(status);
}

static void nothing_is_written_without_its_entry(void **state)
{
    (void)state;
    struct store_txn *t = NULL;
    struct err err;
    uint64_t count = 0;
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    struct node_log *log = world.node.log;
    world.node.log = NULL; /* as before the token is there */
    papers_flush(&world.papers);
    assert_int_equal(world.papers.writing, 0);
    assert_int_equal(world.papers.unwritten_count, 1);
    world.node.log = log;
    case_flush();
    assert_int_equal(store_begin(world.log.store, false, &t, &err), 0);
    assert_int_equal(store_count(t, STORE_ENTRIES, &count), 0);
    assert_int_equal(count, 1);
    store_abort(t);
}

static void a_replaced_document_is_not_written_over_its_successor(void **state)
{
    (void)state;
    struct err err;
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    visit_world_block(&world);
    papers_flush(&world.papers); /* version 1 is on its way, and will fail */
    char *two = network_replace(net->roster_text, "\nversion: 1\n", "\nversion: 2\n");
    case_offer(two, KEY_BIT(KEY_ROSTER));
    world_syncs_to_fail = 1;
    visit_world_unblock(&world);
    while (world.papers.writing > 0)
        uv_run(&world.log.loop, UV_RUN_ONCE);
    assert_int_equal(world.papers.unwritten_count, 2); /* version 2, then version 1 */
    case_flush();
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(shelf_find(world.node.shelf, DOCUMENT_ROSTER, BYTES_NONE)->version, 2);
    free(two);
}

static uint64_t stored_count(void)
{
    struct store_txn *t = NULL;
    struct err err;
    uint64_t count = 0;
    assert_int_equal(store_begin(world.log.store, false, &t, &err), 0);
    assert_int_equal(store_count(t, STORE_DOCUMENTS, &count), 0);
    store_abort(t);
    return count;
}

static void a_full_folder_is_kept(void **state)
{
    (void)state;
    struct err err;
    char to[64], name[64];
    case_write_signed("roster.note", net->roster_text, KEY_BIT(KEY_ROSTER));
    for (unsigned i = 0; i < CHAINS; i++) {
        (void)snprintf(to, sizeof(to), "not_after: 2026-11-18T12:1%u:%02uZ", i / 60, i % 60);
        (void)snprintf(name, sizeof(name), "%u.chain", i);
        char *text = network_replace(world.chain_text, "not_after: 2026-11-18T12:16:40Z", to);
        case_write_file(name, text);
        free(text);
    }
    for (unsigned i = 0; i < POLICIES; i++) {
        (void)snprintf(to, sizeof(to), "name: policy-%u\n", i);
        (void)snprintf(name, sizeof(name), "policy-%u.note", i);
        char *text = network_replace(world.policy_text, "name: db-policy\n", to);
        case_write_signed(name, text, KEY_BIT(KEY_POLICY));
        free(text);
    }
    world.config.documents = folder;
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_flush();
    world.config.documents = NULL;
    uint64_t before = world.node.counters.documents;
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(world.node.counters.documents - before, 1 + 1 + POLICIES); /* chains are in the folder alone */
    assert_int_equal(stored_count(), 2 + POLICIES); /* the roster in force, and as a kept one */
    world.config.documents = folder;
    before = world.node.counters.documents;
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(world.node.counters.documents - before, 1 + 1 + CHAINS + POLICIES);
}

/* Nobody signs a chain: whoever has a device's certificate could fill shelf, ledger and store with them. */
static void chains_of_strangers_are_not_taken(void **state)
{
    (void)state;
    struct err err;
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(world.chain_text, 0);
    assert_int_equal(told.accepted, 0);
    assert_int_equal(told.code, ERR_CHAIN);
    assert_null(shelf_find_hash(world.node.shelf, DOCUMENT_CHAIN, world.chain->hash));
    assert_int_equal(world.papers.unwritten_count, 0);
}

/* Chains were stored once. */
static void a_stored_chain_leaves(void **state)
{
    (void)state;
    struct store_txn *t = NULL;
    struct err err;
    char key[128] = "chain/unlock-db/";
    hex_encode(BYTES_OF(world.chain->hash), key + strlen(key));
    visit_world_start(&world);
    assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
    assert_int_equal(store_put(t, STORE_DOCUMENTS, bytes_str(key), bytes_str(world.chain_text), true, &err), 0);
    assert_int_equal(store_commit(t, &err), 0);
    assert_int_equal(case_load(&err), 0);
    assert_null(shelf_find_hash(world.node.shelf, DOCUMENT_CHAIN, world.chain->hash));
    assert_int_equal(stored_count(), 0);
}

static void too_many_stored_ones_do_not_stop_the_start(void **state)
{
    (void)state;
    struct err err;
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    case_offer(world.status_text, KEY_BIT(KEY_STATUS));
    case_flush();
    char *envelope = network_sign(net, world.envelope_text, KEY_BIT(KEY_OWNER));
    case_store_many("chain", world.chain_text);
    case_store_many("envelope", envelope);
    free(envelope);
    assert_int_equal(case_load(&err), 0);
    assert_non_null(shelf_find(world.node.shelf, DOCUMENT_ROSTER, BYTES_NONE));
    assert_int_equal(status_version(), 1);
}

/* ---- a folder with mistakes and old things */

static void age_is_no_mistake(void **state)
{
    (void)state;
    struct err err;
    case_write_signed("roster.note", net->roster_text, KEY_BIT(KEY_ROSTER));
    case_write_signed("status.note", world.status_text, KEY_BIT(KEY_STATUS));
    case_write_file("old.chain", world.chain_text);
    world.config.documents = folder;
    visit_world_start(&world);
    world.log.now_ms = NETWORK_EXPIRES_MS;
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(status_version(), 1); /* nothing opens by it, but what it says still counts */
    assert_int_equal(shelf_fresh(world.node.shelf, world.log.now_ms, &err), ERR_STATUS);
}

/* Whoever holds the status key alone must not bring the revoked node back because nobody renewed the status in time. */
static void an_expired_revocation_holds(void **state)
{
    (void)state;
    struct err err;
    char *revoking = network_replace(world.status_text, "revocations:\n", "revocations:\n  - {kind: node, id: n5}\n"),
         *two = next_status(), *later = network_replace(two, "2026-11-19T11:06:40Z", "2026-11-29T11:06:40Z");
    case_write_signed("roster.note", net->roster_text, KEY_BIT(KEY_ROSTER));
    case_write_signed("status.note", revoking, KEY_BIT(KEY_STATUS));
    world.config.documents = folder;
    visit_world_start(&world);
    world.log.now_ms = NETWORK_EXPIRES_MS;
    assert_int_equal(case_load(&err), 0);
    case_offer(later, KEY_BIT(KEY_STATUS));
    assert_int_equal(told.code, ERR_THRESHOLD);
    assert_int_equal(status_version(), 1);
    free(revoking);
    free(two);
    free(later);
}

/* From others the same, unless something better is in force. */
static void an_expired_status_from_others(void **state)
{
    (void)state;
    struct err err;
    char *two = next_status(), *later = network_replace(two, "2026-11-19T11:06:40Z", "2026-11-29T11:06:40Z"),
         *three = network_replace(world.status_text, "\nversion: 1\n", "\nversion: 3\n");
    visit_world_start(&world);
    world.log.now_ms = NETWORK_EXPIRES_MS;
    assert_int_equal(case_load(&err), 0);
    case_offer(world.status_text, KEY_BIT(KEY_STATUS));
    assert_int_equal(told.accepted, 1);
    assert_int_equal(told.code, ERR_EXPIRED);
    assert_int_equal(status_version(), 1);
    case_offer(later, KEY_BIT(KEY_STATUS));
    assert_int_equal(status_version(), 2);
    case_offer(three, KEY_BIT(KEY_STATUS));
    assert_int_equal(told.accepted, 0);
    assert_int_equal(status_version(), 2);
    free(two);
    free(later);
    free(three);
}

/* ---- what the root role signed, for those who missed it */

static size_t find_statuses(struct msg_note notes[PAPERS_REPLY_MAX])
{
    const struct msg_document_want wants[] = {{.type = bytes_str("status")},
                                              {.type = bytes_str("status"), .name = bytes_str(SHELF_BASELINE)}};
    size_t count = 0;
    papers_find(world.node.shelf, false, wants, 1, notes, &count);
    assert_int_equal(count, 1); /* who does not ask for it does not get it */
    papers_find(world.node.shelf, false, wants, 2, notes, &count);
    return count;
}

static void a_baseline_is_handed_on_and_kept(void **state)
{
    (void)state;
    struct err err;
    struct msg_note notes[PAPERS_REPLY_MAX];
    char *two = next_status(), *three = network_replace(two, "\nversion: 2\n", "\nversion: 3\n");
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(two, KEY_BIT(KEY_STATUS) | KEYS_ROOT);
    assert_int_equal(find_statuses(notes), 1);
    case_offer(three, KEY_BIT(KEY_STATUS));
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(find_statuses(notes), 2);
        assert_non_null(memmem(notes[0].text.p, notes[0].text.len, "\nversion: 3\n", 12)); /* the newest first */
        assert_non_null(memmem(notes[1].text.p, notes[1].text.len, "\nversion: 2\n", 12));
        case_flush();
        assert_int_equal(case_load(&err), 0); /* again after a restart */
    }
    free(two);
    free(three);
}

/* ---- what was damaged on the disk is said */

static size_t load_and_read_log(char *ret, size_t size)
{
    struct err err;
    int saved = dup(STDERR_FILENO);
    FILE *log = tmpfile();
    assert_non_null(log);
    assert_true(dup2(fileno(log), STDERR_FILENO) >= 0);
    int rc = case_load(&err);
    assert_true(dup2(saved, STDERR_FILENO) >= 0);
    (void)close(saved);
    assert_int_equal(rc, 0);
    rewind(log);
    size_t len = fread(ret, 1, size - 1, log);
    ret[len] = '\0';
    (void)fclose(log);
    return len;
}

static void a_damaged_status_is_not_lost_silently(void **state)
{
    (void)state;
    struct store_txn *t = NULL;
    struct err err;
    char log[4096], *note = network_sign(net, world.status_text, KEY_BIT(KEY_STATUS));
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(world.status_text, KEY_BIT(KEY_STATUS));
    case_flush();
    assert_int_equal(load_and_read_log(log, sizeof(log)), 0);
    char *places[] = {strrchr(note, ' ') + 1, note + strlen(world.status_text) / 2, note};
    for (size_t i = 0; i < 3; i++) { /* another signer's name; another text than was signed; no document at all */
        *places[i] ^= 1;
        assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
        assert_int_equal(store_put(t, STORE_DOCUMENTS, bytes_str("status/"), bytes_str(note), false, &err), 0);
        assert_int_equal(store_commit(t, &err), 0);
        (void)load_and_read_log(log, sizeof(log));
        assert_non_null(strstr(log, "a stored status is damaged and was skipped"));
        assert_int_equal(status_version(), 0);
        assert_non_null(strstr(world.papers.of_store.messages[0], "a stored status is damaged"));
    }
    case_offer(world.status_text, KEY_BIT(KEY_STATUS));
    assert_int_equal(world.papers.of_store.count, 0);
    free(note);
}

/* The lifting of what this node knows was signed by the root role, in a status that it has missed. */
static void a_status_that_takes_something_back_does_not_stop_the_start(void **state)
{
    (void)state;
    struct err err;
    char *next = next_status(),
         *revoking = network_replace(world.status_text, "revocations:\n", "revocations:\n  - {kind: node, id: n5}\n");
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(revoking, KEY_BIT(KEY_STATUS));
    case_flush();
    case_write_signed("status.note", next, KEY_BIT(KEY_STATUS));
    world.config.documents = folder;
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(status_version(), 1);
    free(next);
    free(revoking);
}

static void nor_does_an_inventory(void **state)
{
    (void)state;
    struct err err;
    char *two = network_replace(net->inventory_text, "\nversion: 1\n", "\nversion: 2\n"),
         *without = network_replace(two, "id: web-2", "id: web-3");
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(net->inventory_text, KEY_BIT(KEY_INVENTORY));
    case_flush();
    case_write_signed("inventory.note", without, KEY_BIT(KEY_INVENTORY));
    world.config.documents = folder;
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(shelf_find(world.node.shelf, DOCUMENT_INVENTORY, BYTES_NONE)->version, 1);
    free(two);
    free(without);
}

static void a_mistake_names_its_file(void **state)
{
    (void)state;
    struct err err;
    case_write_signed("roster.note", net->roster_text, KEY_BIT(KEY_STATUS));
    world.config.documents = folder;
    visit_world_start(&world);
    assert_int_equal(case_load_mistake(&err), ERR_THRESHOLD);
    assert_non_null(strstr(err.text, "/roster.note: "));
    char *text = network_replace(net->roster_text, "issued: ", "isued: ");
    case_write_signed("roster.note", text, KEY_BIT(KEY_ROSTER));
    free(text);
    assert_int_not_equal(case_load_mistake(&err), 0);
    assert_non_null(strstr(err.text, "/roster.note: line "));
    case_write_file("roster.note", "no document\n");
    assert_int_not_equal(case_load_mistake(&err), 0);
    assert_non_null(strstr(err.text, "/roster.note: line 1"));
}

static void a_status_finds_a_place_among_any_number_of_files(void **state)
{
    struct err err;
    char name[32];
    (void)state;
    for (unsigned i = 0; i < 3 * NOTES_MAX; i++) {
        (void)snprintf(name, sizeof(name), "%u.note", i);
        case_write_file(name, "");
    }
    case_write_signed("roster.note", net->roster_text, KEY_BIT(KEY_ROSTER));
    case_write_signed("status.note", world.status_text, KEY_BIT(KEY_STATUS));
    world.config.documents = folder;
    visit_world_start(&world);
    assert_int_equal(case_load_mistake(&err), ERR_FULL);
    assert_non_null(shelf_find(world.node.shelf, DOCUMENT_ROSTER, BYTES_NONE));
    assert_int_equal(status_version(), 1);
}

/* ---- what others get */

/* Keys that changed in two steps: who holds root 1 can judge root 3 by root 2 alone. */
static void all_roots_are_handed_on_in_order(void **state)
{
    (void)state;
    struct err err;
    struct msg_note notes[PAPERS_REPLY_MAX];
    struct document_claim claim;
    char *two = network_replace(net->root_text, "\nversion: 1\n", "\nversion: 2\n");
    char *three = network_replace(net->root_text, "\nversion: 1\n", "\nversion: 3\n");
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(two, KEYS_ROOT);
    case_offer(three, KEYS_ROOT);
    assert_int_equal(case_find("root", "", notes), 3);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(document_peek(notes[i].text, &claim, &err), 0);
        assert_int_equal(claim.version, i + 1);
    }
    assert_int_equal(case_find("roster", "", notes), 0);
    free(two);
    free(three);
}

/* Who else may seal under the same policy can use an id that everybody knows. */
static void no_owner_displaces_another(void **state)
{
    (void)state;
    struct err err;
    struct msg_note notes[PAPERS_REPLY_MAX];
    char one[256], other[256], both[520];
    case_key_text(KEY_OWNER, one);
    case_key_text(KEY_OTHER, other);
    (void)snprintf(both, sizeof(both), "%s, %s", one, other);
    char *policy = network_replace(world.policy_text, one, both);
    char *second = network_replace(world.envelope_text, "generation: 1\n", "generation: 2\n");
    char *own = network_owned_by(net, world.envelope_text, KEY_OTHER);
    char *huge = network_replace(own, "generation: 1\n", "generation: 99\n");
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(policy, KEY_BIT(KEY_POLICY));
    case_offer(world.envelope_text, KEY_BIT(KEY_OWNER));
    case_offer(second, KEY_BIT(KEY_OWNER));
    case_offer(huge, KEY_BIT(KEY_OTHER));
    assert_int_equal(told.accepted, 1);
    const char *id =
        shelf_find_envelope(world.node.shelf, net->vkey[KEY_OWNER].public, net->envelope->envelope.id)->name;
    assert_int_equal(case_find("envelope", id, notes), 2);
    assert_non_null(memmem(notes[0].text.p, notes[0].text.len, "generation: 2\n", 14));
    assert_non_null(memmem(notes[1].text.p, notes[1].text.len, "generation: 99\n", 15));
    assert_int_equal(case_find("envelope", "ff", notes), 0);
    free(policy);
    free(second);
    free(own);
    free(huge);
}

static unsigned looks;
struct document *__real_shelf_find(const struct shelf *s, enum document_type type, struct bytes name);
struct document *__wrap_shelf_find(const struct shelf *s, enum document_type type, struct bytes name);

struct document *__wrap_shelf_find(const struct shelf *s, enum document_type type, struct bytes name)
{
    looks++;
    return __real_shelf_find(s, type, name);
}

static void what_is_asked_for_twice_is_sent_once(void **state)
{
    (void)state;
    struct msg_document_want wants[PAPERS_REPLY_MAX];
    struct msg_note notes[PAPERS_REPLY_MAX];
    static const uint8_t some[HASH_LEN];
    size_t count = 0;
    visit_world_start(&world);
    for (size_t i = 0; i < PAPERS_REPLY_MAX; i++)
        wants[i] = (struct msg_document_want){.type = bytes_str(i % 2 == 0 ? "roster" : "status"),
                                              .hash = BYTES(some, i % 32)}; /* not a whole one: no difference */
    looks = 0;
    papers_find(world.node.shelf, false, wants, PAPERS_REPLY_MAX, notes, &count);
    assert_int_equal(count, 2);
    assert_int_equal(looks, 2); /* and looked for once */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(what_could_not_be_written_is_written_later),
        STORY(nothing_is_written_without_its_entry),
        STORY(a_replaced_document_is_not_written_over_its_successor),
        STORY(a_full_folder_is_kept),
        STORY(chains_of_strangers_are_not_taken),
        STORY(a_stored_chain_leaves),
        STORY(too_many_stored_ones_do_not_stop_the_start),
        STORY(age_is_no_mistake),
        STORY(an_expired_revocation_holds),
        STORY(an_expired_status_from_others),
        STORY(a_baseline_is_handed_on_and_kept),
        STORY(a_damaged_status_is_not_lost_silently),
        STORY(a_status_that_takes_something_back_does_not_stop_the_start),
        STORY(nor_does_an_inventory),
        STORY(a_mistake_names_its_file),
        STORY(a_status_finds_a_place_among_any_number_of_files),
        STORY(all_roots_are_handed_on_in_order),
        STORY(no_owner_displaces_another),
        STORY(what_is_asked_for_twice_is_sent_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
