/* papers_test: documents that arrive, are written, and are there after a restart. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/documents/devices.h"
#include "common/documents/parts_make.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_parts.h"
#include "node/documents/archive.h"
#include "node/documents/intake.h"
#include "node/documents/notes.h"
#include "node/documents/papers.h"
#include "node/documents/recall.h"
#include "node/operator/stocktake.h"
#include "tests/lib/scratch.h"
#include "tests/lib/visit_world.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHAINS 250
#define POLICIES 20

static struct visit_world world;
static char folder[64], root_file[80];
static struct network *net;

static struct told {
    size_t count;
    unsigned accepted;
    int code;
    char text[ERR_TEXT_MAX];
} told;

static void on_told(void *arg, unsigned accepted, const struct err *err)
{
    struct told *t = arg;
    t->count++;
    t->accepted = accepted;
    t->code = err != NULL ? err->code : 0;
    (void)snprintf(t->text, sizeof(t->text), "%s", err != NULL ? err->text : "");
}

/* ---- files */

static void write_file(const char *name, const char *text)
{
    char path[200];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static void write_signed(const char *name, const char *text, unsigned keys)
{
    char *note = network_sign(net, text, keys);
    write_file(name, note);
    free(note);
}

static int open_world(void **state)
{
    (void)state;
    visit_world_prepare(&world, NULL);
    net = &world.net;
    scratch_pattern("papers", folder, sizeof(folder));
    assert_non_null(mkdtemp(folder));
    (void)snprintf(root_file, sizeof(root_file), "%s/first-root", folder);
    write_signed("first-root", net->root_text, KEYS_ROOT);
    world.config.root = root_file;
    memcpy(world.config.root_hash, net->root->hash, HASH_LEN);
    told = (struct told){.count = 0};
    return 0;
}

static int close_world(void **state)
{
    (void)state;
    char command[128];
    papers_forget(&world.papers);
    visit_world_close(&world);
    (void)snprintf(command, sizeof(command), "rm -r %s", folder);
    return system(command);
}

/* A new shelf, filled as at a start. */
static int load(struct err *err)
{
    shelf_free(world.node.shelf);
    assert_int_equal(shelf_new(NETWORK_NAME, net->root->hash, &world.node.shelf), 0);
    *err = (struct err){.code = 0};
    return papers_load(&world.papers, err);
}

static void flush_all(void)
{
    papers_flush(&world.papers);
    while (world.papers.writing > 0)
        uv_run(&world.log.loop, UV_RUN_ONCE);
}

static uint64_t status_version(void)
{
    const struct document *d = shelf_find(world.node.shelf, DOCUMENT_STATUS, BYTES_NONE);
    return d != NULL ? d->version : 0;
}

static char *next_status(void)
{
    return network_replace(world.status_text, "\nversion: 1\n", "\nversion: 2\n");
}

static void offer_note(const char *note, struct told *to, struct intake **ret)
{
    struct msg_note m = {bytes_str(note)};
    assert_int_equal(intake_offer(&world.papers, &m, 1, "peer", on_told, to, ret), 0);
    assert_int_equal(to->count, 0); /* never from inside */
}

static void offer(const char *text, unsigned keys)
{
    struct intake *i = NULL;
    char *note = network_sign(net, text, keys);
    told = (struct told){.count = 0};
    offer_note(note, &told, &i);
    free(note); /* it was copied */
    world_until_count(&world.log, &told.count, 1);
}

/* ---- what is accepted stays */

static void what_could_not_be_written_is_written_later(void **state)
{
    (void)state;
    struct err err;
    char *status = next_status();
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    offer(net->inventory_text, KEY_BIT(KEY_INVENTORY));
    offer(world.policy_text, KEY_BIT(KEY_POLICY));
    flush_all();
    offer(status, KEY_BIT(KEY_STATUS));
    assert_int_equal(told.accepted, 1);
    assert_int_equal(status_version(), 2);
    world_syncs_to_fail = 1;
    flush_all();
    assert_int_equal(world_syncs_to_fail, 0);
    assert_int_equal(world.papers.unwritten_count, 1);
    flush_all();
    assert_int_equal(world.papers.unwritten_count, 0);
    assert_int_equal(load(&err), 0); /* as after a restart, from the disk alone */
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
    assert_int_equal(load(&err), 0);
    offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    struct node_log *log = world.node.log;
    world.node.log = NULL; /* as before the token is there */
    papers_flush(&world.papers);
    assert_int_equal(world.papers.writing, 0);
    assert_int_equal(world.papers.unwritten_count, 1);
    world.node.log = log;
    flush_all();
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
    assert_int_equal(load(&err), 0);
    offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    visit_world_block(&world);
    papers_flush(&world.papers); /* version 1 is on its way, and will fail */
    char *two = network_replace(net->roster_text, "\nversion: 1\n", "\nversion: 2\n");
    offer(two, KEY_BIT(KEY_ROSTER));
    world_syncs_to_fail = 1;
    visit_world_unblock(&world);
    while (world.papers.writing > 0)
        uv_run(&world.log.loop, UV_RUN_ONCE);
    assert_int_equal(world.papers.unwritten_count, 2); /* version 2, then version 1 */
    flush_all();
    assert_int_equal(load(&err), 0);
    assert_int_equal(shelf_find(world.node.shelf, DOCUMENT_ROSTER, BYTES_NONE)->version, 2);
    free(two);
}

/* Also of connections that are gone: what they brought is still waiting. */
static void what_waits_is_bounded(void **state)
{
    (void)state;
    struct err err;
    struct intake *i = NULL;
    char *text = malloc(INTAKE_BYTES_MAX / 16);
    assert_non_null(text);
    memset(text, 'x', INTAKE_BYTES_MAX / 16);
    struct msg_note note = {BYTES((const uint8_t *)text, INTAKE_BYTES_MAX / 16)}, one = {BYTES_OF("x")};
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    for (unsigned k = 0; k < 16; k++) {
        assert_int_equal(intake_offer(&world.papers, &note, 1, "peer", on_told, &told, &i), 0);
        intake_detach(i);
    }
    assert_int_equal(intake_offer(&world.papers, &one, 1, "peer", on_told, &told, &i), ERR_BUSY);
    while (world.papers.intakes != NULL)
        uv_run(&world.log.loop, UV_RUN_ONCE);
    for (unsigned k = 0; k < INTAKES_MAX; k++) {
        assert_int_equal(intake_offer(&world.papers, NULL, 0, "peer", on_told, &told, &i), 0);
        intake_detach(i);
    }
    assert_int_equal(intake_offer(&world.papers, NULL, 0, "peer", on_told, &told, &i), ERR_BUSY);
    while (world.papers.intakes != NULL)
        uv_run(&world.log.loop, UV_RUN_ONCE);
    assert_int_equal(told.count, 0);
    offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    assert_int_equal(told.accepted, 1);
    flush_all();
    free(text);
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
    write_signed("roster.note", net->roster_text, KEY_BIT(KEY_ROSTER));
    for (unsigned i = 0; i < CHAINS; i++) {
        (void)snprintf(to, sizeof(to), "not_after: 2026-11-18T12:1%u:%02uZ", i / 60, i % 60);
        (void)snprintf(name, sizeof(name), "%u.chain", i);
        char *text = network_replace(world.chain_text, "not_after: 2026-11-18T12:16:40Z", to);
        write_file(name, text);
        free(text);
    }
    for (unsigned i = 0; i < POLICIES; i++) {
        (void)snprintf(to, sizeof(to), "name: policy-%u\n", i);
        (void)snprintf(name, sizeof(name), "policy-%u.note", i);
        char *text = network_replace(world.policy_text, "name: db-policy\n", to);
        write_signed(name, text, KEY_BIT(KEY_POLICY));
        free(text);
    }
    world.config.documents = folder;
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    flush_all();
    world.config.documents = NULL;
    uint64_t before = world.node.counters.documents;
    assert_int_equal(load(&err), 0);
    assert_int_equal(world.node.counters.documents - before, 1 + 1 + POLICIES); /* chains are in the folder alone */
    assert_int_equal(stored_count(), 1 + POLICIES);
    world.config.documents = folder;
    before = world.node.counters.documents;
    assert_int_equal(load(&err), 0);
    assert_int_equal(world.node.counters.documents - before, 1 + 1 + CHAINS + POLICIES);
}

/* Nobody signs a chain: whoever has a device's certificate could fill shelf, ledger and store with them. */
static void chains_of_strangers_are_not_taken(void **state)
{
    (void)state;
    struct err err;
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    offer(world.chain_text, 0);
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
    assert_int_equal(load(&err), 0);
    assert_null(shelf_find_hash(world.node.shelf, DOCUMENT_CHAIN, world.chain->hash));
    assert_int_equal(stored_count(), 0);
}

/* As many as a long life may leave behind. */
static void store_many(const char *type, const char *text)
{
    struct store_txn *t = NULL;
    struct err err;
    char key[64];
    assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
    for (unsigned i = 0; i <= NOTES_MAX; i++) {
        (void)snprintf(key, sizeof(key), "%s/x/%05u", type, i);
        assert_int_equal(store_put(t, STORE_DOCUMENTS, bytes_str(key), bytes_str(text), true, &err), 0);
    }
    assert_int_equal(store_commit(t, &err), 0);
}

static void too_many_stored_ones_do_not_stop_the_start(void **state)
{
    (void)state;
    struct err err;
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    offer(world.status_text, KEY_BIT(KEY_STATUS));
    flush_all();
    char *envelope = network_sign(net, world.envelope_text, KEY_BIT(KEY_OWNER));
    store_many("chain", world.chain_text);
    store_many("envelope", envelope);
    free(envelope);
    assert_int_equal(load(&err), 0);
    assert_non_null(shelf_find(world.node.shelf, DOCUMENT_ROSTER, BYTES_NONE));
    assert_int_equal(status_version(), 1);
}

/* ---- a folder with mistakes and old things */

static void age_is_no_mistake(void **state)
{
    (void)state;
    struct err err;
    write_signed("roster.note", net->roster_text, KEY_BIT(KEY_ROSTER));
    write_signed("status.note", world.status_text, KEY_BIT(KEY_STATUS));
    write_file("old.chain", world.chain_text);
    world.config.documents = folder;
    visit_world_start(&world);
    world.log.now_ms = NETWORK_EXPIRES_MS;
    assert_int_equal(load(&err), 0);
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
    write_signed("roster.note", net->roster_text, KEY_BIT(KEY_ROSTER));
    write_signed("status.note", revoking, KEY_BIT(KEY_STATUS));
    world.config.documents = folder;
    visit_world_start(&world);
    world.log.now_ms = NETWORK_EXPIRES_MS;
    assert_int_equal(load(&err), 0);
    offer(later, KEY_BIT(KEY_STATUS));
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
    assert_int_equal(load(&err), 0);
    offer(world.status_text, KEY_BIT(KEY_STATUS));
    assert_int_equal(told.accepted, 1);
    assert_int_equal(told.code, ERR_EXPIRED);
    assert_int_equal(status_version(), 1);
    offer(later, KEY_BIT(KEY_STATUS));
    assert_int_equal(status_version(), 2);
    offer(three, KEY_BIT(KEY_STATUS));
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
                                              {.type = bytes_str("status"), .name = bytes_str(SHELF_STEP)}};
    size_t count = 0;
    papers_find(world.node.shelf, false, wants, 1, notes, &count);
    assert_int_equal(count, 1); /* who does not ask for it does not get it */
    papers_find(world.node.shelf, false, wants, 2, notes, &count);
    return count;
}

static void a_step_is_handed_on_and_kept(void **state)
{
    (void)state;
    struct err err;
    struct msg_note notes[PAPERS_REPLY_MAX];
    char *two = next_status(), *three = network_replace(two, "\nversion: 2\n", "\nversion: 3\n");
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    offer(two, KEY_BIT(KEY_STATUS) | KEYS_ROOT);
    assert_int_equal(find_statuses(notes), 1);
    offer(three, KEY_BIT(KEY_STATUS));
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(find_statuses(notes), 2);
        assert_non_null(memmem(notes[0].text.p, notes[0].text.len, "\nversion: 3\n", 12)); /* the newest first */
        assert_non_null(memmem(notes[1].text.p, notes[1].text.len, "\nversion: 2\n", 12));
        flush_all();
        assert_int_equal(load(&err), 0); /* again after a restart */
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
    int rc = load(&err);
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
    assert_int_equal(load(&err), 0);
    offer(world.status_text, KEY_BIT(KEY_STATUS));
    flush_all();
    assert_int_equal(load_and_read_log(log, sizeof(log)), 0);
    char *places[] = {strrchr(note, ' ') + 1, note + strlen(world.status_text) / 2, note};
    for (size_t i = 0; i < 3; i++) { /* another signer's name; another text than was signed; no document at all */
        *places[i] ^= 1;
        assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
        assert_int_equal(store_put(t, STORE_DOCUMENTS, bytes_str("status/"), bytes_str(note), false, &err), 0);
        assert_int_equal(store_commit(t, &err), 0);
        (void)load_and_read_log(log, sizeof(log));
        assert_non_null(strstr(log, "a stored status is damaged and left out"));
        assert_int_equal(status_version(), 0);
        assert_non_null(strstr(world.papers.of_store.words[0], "a stored status is damaged"));
    }
    offer(world.status_text, KEY_BIT(KEY_STATUS));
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
    assert_int_equal(load(&err), 0);
    offer(revoking, KEY_BIT(KEY_STATUS));
    flush_all();
    write_signed("status.note", next, KEY_BIT(KEY_STATUS));
    world.config.documents = folder;
    assert_int_equal(load(&err), 0);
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
    assert_int_equal(load(&err), 0);
    offer(net->inventory_text, KEY_BIT(KEY_INVENTORY));
    flush_all();
    write_signed("inventory.note", without, KEY_BIT(KEY_INVENTORY));
    world.config.documents = folder;
    assert_int_equal(load(&err), 0);
    assert_int_equal(shelf_find(world.node.shelf, DOCUMENT_INVENTORY, BYTES_NONE)->version, 1);
    free(two);
    free(without);
}

/* It stops no start. */
static int load_mistake(struct err *err)
{
    assert_int_equal(load(err), 0);
    *err = world.papers.mistake;
    return err->code;
}

static void a_mistake_names_its_file(void **state)
{
    (void)state;
    struct err err;
    write_signed("roster.note", net->roster_text, KEY_BIT(KEY_STATUS));
    world.config.documents = folder;
    visit_world_start(&world);
    assert_int_equal(load_mistake(&err), ERR_THRESHOLD);
    assert_non_null(strstr(err.text, "/roster.note: "));
    char *text = network_replace(net->roster_text, "issued: ", "isued: ");
    write_signed("roster.note", text, KEY_BIT(KEY_ROSTER));
    free(text);
    assert_int_not_equal(load_mistake(&err), 0);
    assert_non_null(strstr(err.text, "/roster.note: line "));
    write_file("roster.note", "no document\n");
    assert_int_not_equal(load_mistake(&err), 0);
    assert_non_null(strstr(err.text, "/roster.note: line 1"));
}

/* ---- while the node runs */

/* Five documents, in the order of their names the wrong way round. */
static void fill_folder(void)
{
    char *two = network_replace(net->root_text, "\nversion: 1\n", "\nversion: 2\n");
    write_signed("a.note", world.envelope_text, KEY_BIT(KEY_OWNER));
    write_signed("b.note", world.policy_text, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER));
    write_signed("c.note", world.status_text, KEY_BIT(KEY_STATUS));
    write_signed("d.note", net->roster_text, KEY_BIT(KEY_ROSTER));
    write_signed("e.note", two, KEYS_ROOT);
    free(two);
}

static void a_folder_in_any_order(void **state)
{
    (void)state;
    struct err err;
    fill_folder();
    write_file("f.note", "no document\n"); /* the others do not mind */
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    assert_int_equal(intake_folder(&world.papers, on_told, &told), ERR_NOT_FOUND);
    world.config.documents = folder;
    assert_int_equal(intake_folder(&world.papers, on_told, &told), 0);
    assert_int_equal(told.count, 0);
    world_until_count(&world.log, &told.count, 1);
    assert_int_equal(told.accepted, 5);
    assert_non_null(strstr(told.text, "/f.note: line 1"));
    assert_true(papers_take_trust_changed(&world.papers));
    assert_int_equal(shelf_find(world.node.shelf, DOCUMENT_ROOT, BYTES_NONE)->version, 2);
}

static void link_to_nothing(const char *name)
{
    char path[200];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    assert_int_equal(symlink("nothing", path), 0);
}

static void a_file_that_cannot_be_read_keeps_no_other_out(void **state)
{
    (void)state;
    struct err err;
    link_to_nothing("0.note"); /* whichever way the folder is read, one of them does not come last */
    fill_folder();
    link_to_nothing("z.note");
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    world.config.documents = folder;
    assert_int_equal(intake_folder(&world.papers, on_told, &told), 0);
    world_until_count(&world.log, &told.count, 1);
    assert_int_equal(told.accepted, 5);
    assert_int_equal(told.code, ERR_NOT_FOUND);
    assert_non_null(strstr(told.text, ".note: no such file"));
    assert_int_equal(load_mistake(&err), ERR_NOT_FOUND);
    assert_non_null(strstr(err.text, ".note: no such file"));
}

static void a_message_in_any_order(void **state)
{
    (void)state;
    struct err err;
    struct intake *i = NULL;
    char *two = network_replace(net->root_text, "\nversion: 1\n", "\nversion: 2\n");
    char *three = network_replace(net->root_text, "\nversion: 1\n", "\nversion: 3\n");
    char *notes[] = {network_sign(net, world.envelope_text, KEY_BIT(KEY_OWNER)),
                     network_sign(net, world.policy_text, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER)),
                     network_sign(net, three, KEYS_ROOT), network_sign(net, two, KEYS_ROOT)};
    struct msg_note m[4];
    for (size_t k = 0; k < 4; k++)
        m[k].text = bytes_str(notes[k]);
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    assert_int_equal(intake_offer(&world.papers, m, 4, "peer", on_told, &told, &i), 0);
    world_until_count(&world.log, &told.count, 1);
    assert_int_equal(told.code, 0);
    assert_int_equal(told.accepted, 4);
    for (size_t k = 0; k < 4; k++)
        free(notes[k]);
    free(two);
    free(three);
}

/* The newest policy is asked first, and knows only another owner. */
static void an_older_policy_vouches_for_its_owner(void **state)
{
    (void)state;
    struct err err;
    struct buf from, to;
    buf_init(&from, 512);
    buf_init(&to, 512);
    note_key_text(&net->vkey[KEY_OWNER], &from);
    note_key_text(&net->vkey[KEY_OTHER], &to);
    char *half = network_replace(world.policy_text, "\nversion: 1\n", "\nversion: 2\n");
    char *two = network_replace(half, buf_cstr(&from), buf_cstr(&to));
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    offer(world.policy_text, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER));
    offer(two, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OTHER));
    assert_int_equal(told.accepted, 1);
    offer(world.envelope_text, KEY_BIT(KEY_OWNER));
    assert_int_equal(told.code, 0);
    assert_int_equal(told.accepted, 1);
    free(half);
    free(two);
    buf_done(&from);
    buf_done(&to);
}

static void one_intake_after_the_other(void **state)
{
    (void)state;
    struct err err;
    struct told first = {.count = 0}, second = {.count = 0}, third = {.count = 0};
    struct intake *i = NULL;
    char *roster = network_sign(net, net->roster_text, KEY_BIT(KEY_ROSTER));
    char *policy = network_sign(net, world.policy_text, KEY_BIT(KEY_POLICY));
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    offer_note(roster, &first, &i);
    offer_note(policy, &second, &i);
    intake_detach(i); /* its connection is gone */
    offer_note(roster, &third, &i);
    world_until_count(&world.log, &third.count, 1);
    assert_int_equal(first.accepted, 1);
    assert_int_equal(second.count, 0);
    assert_int_equal(third.accepted, 0); /* known */
    assert_int_equal(third.code, 0);
    assert_non_null(shelf_find(world.node.shelf, DOCUMENT_POLICY, bytes_str("db-policy")));
    assert_null(world.papers.intakes);
    free(roster);
    free(policy);
}

static void refusals_are_told(void **state)
{
    (void)state;
    struct err err;
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    offer(net->roster_text, KEY_BIT(KEY_STATUS));
    assert_int_equal(told.code, ERR_THRESHOLD);
    char *two = network_replace(net->roster_text, "\nversion: 1\n", "\nversion: 2\n");
    offer(two, KEY_BIT(KEY_ROSTER));
    assert_int_equal(told.accepted, 1);
    offer(net->roster_text, KEY_BIT(KEY_ROSTER)); /* older: no error */
    assert_int_equal(told.accepted, 0);
    assert_int_equal(told.code, 0);
    free(two);
}

/* ---- what others get */

static void key_text(enum network_key key, char ret[256])
{
    struct buf b;
    buf_init(&b, 256);
    note_key_text(&net->vkey[key], &b);
    (void)snprintf(ret, 256, "%s", buf_cstr(&b));
    buf_done(&b);
}

static size_t find(const char *type, const char *name, struct msg_note ret[PAPERS_REPLY_MAX])
{
    struct msg_document_want want = {.type = bytes_str(type), .name = bytes_str(name)};
    size_t count = 0;
    papers_find(world.node.shelf, false, &want, 1, ret, &count);
    return count;
}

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
    assert_int_equal(load(&err), 0);
    offer(two, KEYS_ROOT);
    offer(three, KEYS_ROOT);
    assert_int_equal(find("root", "", notes), 3);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(document_peek(notes[i].text, &claim, &err), 0);
        assert_int_equal(claim.version, i + 1);
    }
    assert_int_equal(find("roster", "", notes), 0);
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
    key_text(KEY_OWNER, one);
    key_text(KEY_OTHER, other);
    (void)snprintf(both, sizeof(both), "%s, %s", one, other);
    char *policy = network_replace(world.policy_text, one, both);
    char *second = network_replace(world.envelope_text, "generation: 1\n", "generation: 2\n");
    char *own = network_owned_by(net, world.envelope_text, KEY_OTHER);
    char *huge = network_replace(own, "generation: 1\n", "generation: 99\n");
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    offer(policy, KEY_BIT(KEY_POLICY));
    offer(world.envelope_text, KEY_BIT(KEY_OWNER));
    offer(second, KEY_BIT(KEY_OWNER));
    offer(huge, KEY_BIT(KEY_OTHER));
    assert_int_equal(told.accepted, 1);
    const char *id =
        shelf_find_envelope(world.node.shelf, net->vkey[KEY_OWNER].public, net->envelope->envelope.id)->name;
    assert_int_equal(find("envelope", id, notes), 2);
    assert_non_null(memmem(notes[0].text.p, notes[0].text.len, "generation: 2\n", 14));
    assert_non_null(memmem(notes[1].text.p, notes[1].text.len, "generation: 99\n", 15));
    assert_int_equal(find("envelope", "ff", notes), 0);
    free(policy);
    free(second);
    free(own);
    free(huge);
}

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
    assert_int_equal(archive_bytes(t, net->vkey[KEY_OWNER].public, &bytes), 0);
    store_abort(t);
    return bytes;
}

static void an_owner_who_sends_too_much_shuts_out_nobody_else(void **state)
{
    (void)state;
    struct err err;
    char one[256], other[256], both[520];
    uint8_t key[6 + ED25519_PUBLIC_LEN] = {'b', 'y', 't', 'e', 's', '/'}, share[8];
    key_text(KEY_OWNER, one);
    key_text(KEY_OTHER, other);
    (void)snprintf(both, sizeof(both), "%s, %s", one, other);
    char *policy = network_replace(world.policy_text, one, both);
    char *others = network_owned_by(net, world.envelope_text, KEY_OTHER);
    world.config.store_gib = 1;
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    offer(policy, KEY_BIT(KEY_POLICY));
    flush_all();
    memcpy(key + 6, net->vkey[KEY_OWNER].public, ED25519_PUBLIC_LEN);
    u64be_put((1u << 30) / RECALL_OWNER_PART - 100, share);
    store_record(BYTES_OF(key), BYTES_OF(share));
    offer(world.envelope_text, KEY_BIT(KEY_OWNER));
    assert_int_equal(told.code, ERR_FULL);
    assert_non_null(strstr(told.text, "its owner's envelopes have used their 64 MiB"));
    offer(others, KEY_BIT(KEY_OTHER));
    assert_int_equal(told.accepted, 1);
    free(policy);
    free(others);
}

static void take_stock(void)
{
    struct stocktaker taker = {.is_taking = false};
    stocktake_tick(&taker, &world.node, NULL);
    assert_true(taker.is_taking);
    while (taker.is_taking)
        uv_run(&world.log.loop, UV_RUN_ONCE);
    world.node.census = NULL;
}

/* Release 0.1 stored the notes alone, here more than a shelf holds. */
static void an_old_store_is_indexed_and_pruned(void **state)
{
    (void)state;
    struct err err;
    struct msg_note notes[PAPERS_REPLY_MAX];
    char id[2 * ENVELOPE_ID_LEN + 1], hash[2 * HASH_LEN + 1], key[128], withdrawn[256], owner[256];
    uint8_t digest[HASH_LEN];
    char *note = network_sign(net, world.envelope_text, KEY_BIT(KEY_OWNER));
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    offer(world.policy_text, KEY_BIT(KEY_POLICY));
    flush_all();
    sha256(bytes_str(world.envelope_text), digest);
    hex_encode(BYTES_OF(digest), hash);
    hex_encode(BYTES_OF(net->envelope->envelope.id), id);
    (void)snprintf(key, sizeof(key), "envelope/%s/%s", id, hash);
    store_record(bytes_str(key), bytes_str(note));
    store_many("envelope", "damaged");
    assert_int_equal(load(&err), 0);
    assert_int_equal(bytes_of_owner(), strlen(note));
    assert_null(shelf_find_hash(world.node.shelf, DOCUMENT_ENVELOPE, digest));
    assert_int_equal(find("envelope", id, notes), 1);

    hex_encode(BYTES_OF(net->vkey[KEY_OWNER].public), owner);
    (void)snprintf(withdrawn, sizeof(withdrawn), "withdrawn:\n  - {owner: %.64s, envelope: %s, least_generation: 2}\n",
                   owner, id);
    char *status = network_replace(world.status_text, "withdrawn:\n", withdrawn);
    offer(status, KEY_BIT(KEY_STATUS));
    assert_string_equal(told.text, "");
    flush_all();
    assert_int_equal(load(&err), 0);
    take_stock();
    assert_int_equal(bytes_of_owner(), 0);
    assert_int_equal(find("envelope", id, notes), 0);
    free(status);
    free(note);
}

static void older_policies_come_back_by_hash(void **state)
{
    (void)state;
    struct err err;
    struct msg_note notes[PAPERS_REPLY_MAX];
    uint8_t second[HASH_LEN];
    const struct msg_document_want want = {.type = bytes_str("policy"), .hash = BYTES_OF(second)};
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    offer(world.status_text, KEY_BIT(KEY_STATUS));
    for (unsigned version = 1; version <= SHELF_VERSIONS_MAX + 2; version++) {
        char to[32];
        (void)snprintf(to, sizeof(to), "\nversion: %u\n", version);
        char *text = network_replace(world.policy_text, "\nversion: 1\n", to);
        offer(text, KEY_BIT(KEY_POLICY));
        assert_int_equal(told.accepted, 1);
        if (version == 2)
            sha256(bytes_str(text), second);
        if (version % 64 == 0)
            flush_all();
        free(text);
    }
    flush_all();
    for (int starts = 0; starts < 2; starts++) {
        size_t count = 0;
        assert_non_null(shelf_policy_in_force(world.node.shelf, bytes_str("db-policy")));
        assert_null(shelf_find_hash(world.node.shelf, DOCUMENT_POLICY, second));
        papers_find(world.node.shelf, false, &want, 1, notes, &count);
        assert_int_equal(count, 1);
        assert_int_equal(shelf_find(world.node.shelf, DOCUMENT_POLICY, bytes_str("db-policy"))->version,
                         SHELF_VERSIONS_MAX + 2);
        assert_int_equal(load(&err), 0);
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
    assert_int_equal(load(&err), 0);
    offer(last, KEY_BIT(KEY_POLICY));
    flush_all();
    store_many("policy", note);
    assert_int_equal(load(&err), 0);
    assert_non_null(shelf_find(world.node.shelf, DOCUMENT_POLICY, bytes_str("a")));
    assert_non_null(shelf_find(world.node.shelf, DOCUMENT_POLICY, bytes_str("z")));
    assert_int_equal(world.papers.of_store.count, 0);
    free(last);
    free(note);
    free(old);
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

#define STORY(f) cmocka_unit_test_setup_teardown(f, open_world, close_world)

static void a_status_finds_a_place_among_any_number_of_files(void **state)
{
    struct err err;
    char name[32];
    (void)state;
    for (unsigned i = 0; i < 3 * NOTES_MAX; i++) {
        (void)snprintf(name, sizeof(name), "%u.note", i);
        write_file(name, "");
    }
    write_signed("roster.note", net->roster_text, KEY_BIT(KEY_ROSTER));
    write_signed("status.note", world.status_text, KEY_BIT(KEY_STATUS));
    world.config.documents = folder;
    visit_world_start(&world);
    assert_int_equal(load_mistake(&err), ERR_FULL);
    assert_non_null(shelf_find(world.node.shelf, DOCUMENT_ROSTER, BYTES_NONE));
    assert_int_equal(status_version(), 1);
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
    assert_int_equal(parts_make(PART_DEVICES, buf_view(&rows), &d.parts, NULL), 0);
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
    flush_all();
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

static void the_store_has_the_parts_of_the_newest_and_its_step(void **state)
{
    (void)state;
    struct err err;
    struct store_txn *t = NULL;
    struct msg_note notes[PAPERS_REPLY_MAX];
    uint8_t key[5 + HASH_LEN] = "part/";
    const struct msg_document_want want = {bytes_str("inventory"), bytes_str(PARTS_WANT), BYTES(key + 5, HASH_LEN)};
    size_t count = 0;
    visit_world_start(&world);
    assert_int_equal(load(&err), 0);
    offer_devices(300, 10, KEYS_ROOT, key + 5);
    assert_int_equal(stored_parts(), 1 + 2);
    for (unsigned more = 0; more < 4; more++)
        offer_devices(600 + more, 11 + more, 0, key + 5);
    assert_int_equal(stored_parts(), 1 + 2 + 1 + 4);
    assert_int_equal(load(&err), 0);
    assert_int_equal(shelf_step(world.node.shelf, DOCUMENT_INVENTORY)->parts->row_count, 300);
    papers_find(world.node.shelf, false, &want, 1, notes, &count);
    assert_int_equal(count, 1);
    papers_find(world.node.shelf, true, &want, 1, notes, &count); /* a guest is not told who is enrolled */
    assert_int_equal(count, 0);

    assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
    assert_int_equal(store_put(t, STORE_DOCUMENTS, BYTES_OF(key), bytes_str("damaged"), false, &err), 0);
    assert_int_equal(store_commit(t, &err), 0);
    assert_int_equal(load(&err), 0);
    assert_int_equal(shelf_find(world.node.shelf, DOCUMENT_INVENTORY, BYTES_NONE)->version, 10);
    assert_non_null(strstr(world.papers.of_store.words[0], "a stored inventory is damaged"));
    offer_devices(603, 14, 0, key + 5); /* the same again mends it */
    assert_int_equal(load(&err), 0);
    assert_int_equal(shelf_find(world.node.shelf, DOCUMENT_INVENTORY, BYTES_NONE)->version, 14);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(what_could_not_be_written_is_written_later),
        STORY(nothing_is_written_without_its_entry),
        STORY(a_replaced_document_is_not_written_over_its_successor),
        STORY(what_waits_is_bounded),
        STORY(a_full_folder_is_kept),
        STORY(chains_of_strangers_are_not_taken),
        STORY(a_stored_chain_leaves),
        STORY(too_many_stored_ones_do_not_stop_the_start),
        STORY(an_owner_who_sends_too_much_shuts_out_nobody_else),
        STORY(an_old_store_is_indexed_and_pruned),
        STORY(older_policies_come_back_by_hash),
        STORY(the_newest_policy_is_found_behind_any_number_of_others),
        STORY(age_is_no_mistake),
        STORY(the_store_has_the_parts_of_the_newest_and_its_step),
        STORY(an_expired_revocation_holds),
        STORY(an_expired_status_from_others),
        STORY(a_step_is_handed_on_and_kept),
        STORY(a_damaged_status_is_not_lost_silently),
        STORY(a_status_that_takes_something_back_does_not_stop_the_start),
        STORY(nor_does_an_inventory),
        STORY(a_mistake_names_its_file),
        STORY(a_status_finds_a_place_among_any_number_of_files),
        STORY(a_folder_in_any_order),
        STORY(a_file_that_cannot_be_read_keeps_no_other_out),
        STORY(a_message_in_any_order),
        STORY(an_older_policy_vouches_for_its_owner),
        STORY(one_intake_after_the_other),
        STORY(refusals_are_told),
        STORY(all_roots_are_handed_on_in_order),
        STORY(no_owner_displaces_another),
        STORY(what_is_asked_for_twice_is_sent_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
