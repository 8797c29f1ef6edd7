/* team_store_test: what a node's store sets aside after a removal from a team, and what it accepts from members. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/documents/owner_record.h"
#include "common/documents/secret_name.h"
#include "node/documents/notes.h"
#include "node/documents/record_history.h"
#include "node/documents/record_store.h"
#include "node/documents/set_aside.h"
#include "node/documents/team_sweep.h"
#include "node/documents/updater_plan.h"
#include "node/operator/health.h"
#include "tests/lib/papers_case.h"
#include "tests/lib/team_network.h"
#include <stdlib.h>
#include <string.h>

#define FRANK KEY_OWNER
#define HEIDI KEY_OTHER
#define CI KEY_ROSTER
#define GRACE KEY_INVENTORY /* takes over */
#define NAME "shop/db"

static struct team_line lines[6];
static size_t line_count;
static uint64_t root_version;
static uint8_t id[ENVELOPE_ID_LEN];
static const uint8_t *owner;
static bool is_replica;
static struct team_sweep sweep;
static struct health health;

/* ---- offering */

/* Takes ownership of the note, and returns once it is on the disk or refused. */
static int offer(char *note)
{
    struct notes notes = {.are_replicas = is_replica};
    struct intake *intake = NULL;
    told = (struct told){.count = 0};
    assert_int_equal(notes_add(&notes, bytes_str(note), "test"), 0);
    assert_int_equal(intake_notes(&world.papers, &notes, NULL, case_on_told, &told, &intake), 0);
    free(note);

    world_until_count(&world.log, &told.count, 1);
    case_flush();
    return told.code == 0 && told.accepted == 0 ? ERR_STALE : told.code;
}

static int offer_document(const struct document *d, unsigned keys)
{
    char *text = network_write(d);
    const int rc = offer(network_sign(net, text, keys));
    free(text);
    return rc;
}

static struct signed_by signer(enum network_key key)
{
    static const enum team_role roles[KEY_COUNT] = {
        [HEIDI] = TEAM_HOLDER, [CI] = TEAM_WRITER, [GRACE] = TEAM_NEW_OWNER};
    return key == FRANK ? (struct signed_by){.role = TEAM_FIRST_KEY} : (struct signed_by){roles[key], net->vkey[key]};
}

static struct document version(enum network_key key, uint64_t generation)
{
    struct document d = *net->envelope;
    d.signed_by = signer(key);
    d.envelope.generation = d.envelope.origin = generation;
    strcpy(d.envelope.secret_name, NAME);
    memcpy(d.envelope.id, id, sizeof(id));
    return d;
}

static int put(enum network_key key, uint64_t generation)
{
    const struct document d = version(key, generation);
    return offer_document(&d, KEY_BIT(key));
}

/* Versions for different operations are each weaker than the other. */
static int put_with_other_rules(enum network_key key, uint64_t generation)
{
    struct document d = version(key, generation);
    strcpy(d.envelope.operation, "other");
    return offer_document(&d, KEY_BIT(key));
}

static int offer_record(enum network_key key, const char *name, uint64_t number, struct owner_record o,
                        bool is_approved)
{
    const struct ed25519_signer by = ed25519_key_signer(net->key[key]), role = ed25519_key_signer(net->key[KEY_POLICY]);
    struct document d;
    struct buf note, approved;
    owner_record_begin(NETWORK_NAME, owner, id, name, NULL, number, NETWORK_ISSUED_MS, &d);
    d.signed_by = signer(key);
    d.record.bounds = o.bounds;
    d.record.locked_below = o.locked_below;
    d.record.destroys = o.destroys;
    d.record.current = o.current;
    d.record.as_of = o.as_of;
    assert_int_equal(owner_record_sign(&d, &by, &note, NULL), 0);

    buf_init(&approved, NOTE_MAX);
    assert_int_equal(note_sign_by(buf_view(&note), net->vkey[KEY_POLICY].name, &role, &approved, NULL), 0);
    const int rc = offer(strdup(buf_cstr(is_approved ? &approved : &note)));
    buf_done(&note);
    buf_done(&approved);
    return rc;
}

static int record(enum network_key key, uint64_t number, uint64_t withdrawn_below, uint64_t removed_below)
{
    return offer_record(key, NAME, number, (struct owner_record){.bounds = {withdrawn_below, removed_below}},
                        key == GRACE);
}

/* Without lines, or after the removal of all members, shop/ may belong to another key. */
static void offer_root(enum network_key first_key)
{
    struct root_owner prefix = {net->vkey[first_key], "shop/"};
    struct document root = *net->root;
    root.version = ++root_version;
    root.issued_ms = NETWORK_NOW_MS;
    root.root.owners = &prefix;
    root.root.owner_count = 1;
    root.root.team_lines = lines;
    root.root.team_line_count = line_count;
    assert_int_equal(offer_document(&root, KEYS_ROOT), 0);
}

static void run_sweep(void)
{
    team_sweep_tick(&sweep, &world.papers);
    while (sweep.root != NULL)
        uv_run(&world.log.loop, UV_RUN_ONCE);
    assert_false(papers_await_sweep(&world.papers));
}

/* Returns the list, which keeps nothing. */
static char *add_removal(enum network_key key)
{
    char *list = team_network_list(net, NULL);
    lines[line_count++] = team_network_removal(net, "shop/", key, list);
    return list;
}

static void remove_frank(void)
{
    char *list = add_removal(FRANK);
    offer_root(FRANK);
    assert_int_equal(offer(list), 0);
    run_sweep();
}

static int begin(void **state)
{
    struct err err;
    assert_int_equal(case_open(state), 0);
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    owner = net->vkey[FRANK].public;
    secret_name_id(NETWORK_NAME, owner, NAME, id);
    sweep = (struct team_sweep){.root = NULL};
    is_replica = false;

    root_version = 1;
    line_count = 2;
    lines[0] = team_network_grant(net, "shop/", TEAM_HOLDER, HEIDI, FRANK);
    lines[1] = team_network_grant(net, "shop/", TEAM_WRITER, CI, HEIDI);
    offer_root(FRANK);

    struct document status = *net->status;
    status.status.written_level = STATUS_LEVEL;
    assert_int_equal(offer(network_sign(net, net->roster_text, KEY_BIT(KEY_ROSTER))), 0);
    assert_int_equal(offer(network_sign(net, net->policy_text, KEY_BIT(KEY_POLICY))), 0);
    return offer_document(&status, KEY_BIT(KEY_STATUS));
}

/* ---- looking */

static struct shelf_secret secret(void)
{
    struct shelf_secret s;
    assert_int_equal(shelf_secret_read(world.node.shelf, owner, id, &s, NULL), 0);
    return s;
}

static uint64_t current(void)
{
    const struct shelf_secret s = secret();
    return shelf_secret_has_current(&s) ? s.best.generation : 0;
}

struct contents {
    size_t aside, marked, in_feed;
    struct feed_row last;
    struct store_txn *txn;
};

static bool note_row(void *arg, const struct feed_row *row)
{
    struct contents *c = arg;
    c->in_feed += document_type_info(row->type)->is_of_secret;
    c->marked += removals_is_marked(c->txn, row->hash);
    if (row->type == DOCUMENT_RECORD)
        c->last = *row;
    return true;
}

static struct contents contents(void)
{
    struct contents c = {.aside = 0};
    struct set_aside_cursor cursor = set_aside_begin(owner, id);
    assert_int_equal(store_begin(world.node.store, false, &c.txn, NULL), 0);
    assert_int_equal(feed_store_each(c.txn, &(struct feed_position){.number = 0}, note_row, &c), 0);
    while (set_aside_next(c.txn, &cursor) == 0)
        c.aside++;
    store_abort(c.txn);
    return c;
}

static const struct msg_health *report(void)
{
    memset(&health, 0, sizeof(health));
    health_fill(&world.papers, NULL, NULL, &health);
    return &health.message.health;
}

/* ---- envelopes */

static void a_late_put_is_kept_until_a_holder_adopts_it(void **state)
{
    (void)state;
    assert_int_equal(put(HEIDI, 1), 0);
    assert_int_equal(put(FRANK, 2), 0);
    remove_frank();
    assert_int_equal(current(), 1);
    assert_int_equal(contents().aside, 1);
    assert_int_equal(contents().in_feed, 1);
    assert_int_equal(report()->set_aside_count, 1);
    assert_true(bytes_is(report()->set_aside.at[0].text, NAME));
    assert_int_equal(put(FRANK, 2), ERR_REVOKED);

    struct document adopted = version(HEIDI, 2);
    adopted.issued_ms += 1000;
    assert_int_equal(offer_document(&adopted, KEY_BIT(HEIDI)), 0);
    assert_int_equal(current(), 2);
    assert_int_equal(contents().aside, 0);
}

static void a_superseded_put_is_not_reported_and_can_be_destroyed(void **state)
{
    (void)state;
    assert_int_equal(put(FRANK, 1), 0);
    remove_frank();
    assert_int_equal(put(HEIDI, 2), 0);
    assert_int_equal(report()->set_aside_count, 0);
    assert_int_equal(contents().aside, 1);

    assert_int_equal(offer_record(HEIDI, NAME, 3, (struct owner_record){.bounds = {2, 0}, .destroys = true}, true), 0);
    assert_int_equal(contents().aside, 0);

    uint64_t removed = 1;
    struct store_txn *t = NULL;
    assert_int_equal(store_begin(world.node.store, false, &t, NULL), 0);
    assert_int_equal(removals_bytes(t, owner, &removed), 0);
    store_abort(t);
    assert_int_equal(removed, 0);
}

static void a_pass_takes_many_steps(void **state)
{
    (void)state;
    const unsigned late_count = 3 * TEAM_PASS_MOVES_MAX;
    assert_int_equal(put(HEIDI, 1), 0);
    for (unsigned i = 0; i < late_count; i++)
        assert_int_equal(put(FRANK, 2 + i), 0);
    remove_frank();
    assert_int_equal(contents().aside, late_count);
    assert_int_equal(current(), 1);
}

/* ---- records */

static void the_newest_record_that_counts_returns(void **state)
{
    (void)state;
    assert_int_equal(put(HEIDI, 1), 0);
    assert_int_equal(put(HEIDI, 2), 0);
    assert_int_equal(record(HEIDI, 3, 2, 0), 0);
    assert_int_equal(record(FRANK, 4, 0, 4), 0);
    assert_int_equal(
        offer_record(FRANK, NAME, 900, (struct owner_record){.bounds = {0, 900}, .locked_below = 900}, false), 0);
    assert_int_equal(contents().marked, 2);

    remove_frank();
    assert_int_equal(current(), 2);
    assert_int_equal(secret().state.bounds.withdrawn_below, 2);
    assert_int_equal(contents().marked, 1);
    assert_int_equal(contents().last.version, 3);
    assert_int_equal(report()->set_aside_count, 0);
    assert_int_equal(record(HEIDI, 5, 0, 0), 0);
}

static void a_restart_finishes_the_work(void **state)
{
    (void)state;
    struct err err;
    assert_int_equal(put(HEIDI, 1), 0);
    assert_int_equal(put(FRANK, 2), 0);
    assert_int_equal(record(FRANK, 3, 0, 3), 0);
    char *list = add_removal(FRANK);
    offer_root(FRANK);

    run_sweep();
    assert_int_equal(report()->left_out_count, 1);
    assert_int_equal(contents().aside, 0);
    assert_int_equal(record(FRANK, 4, 0, 0), ERR_DOCUMENTS);

    struct fetch_want wants[2];
    assert_int_equal(updater_plan_lists(world.node.shelf, wants, 2), 1);
    assert_memory_equal(wants[0].hash, lines[line_count - 1].list_hash, HASH_LEN);

    assert_int_equal(offer(list), 0);
    assert_int_equal(case_load(&err), 0);
    run_sweep();
    assert_int_equal(report()->left_out_count, 0);
    assert_int_equal(current(), 1);
    assert_int_equal(secret().state.number, 0);
    assert_int_equal(contents().marked, 0);
    assert_int_equal(contents().in_feed, 1);
}

static void a_list_cannot_reopen_a_weaker_version(void **state)
{
    (void)state;
    assert_int_equal(put(HEIDI, 1), 0);
    assert_int_equal(put_with_other_rules(FRANK, 2), 0);
    assert_int_equal(record(FRANK, 9, 2, 0), 0);
    remove_frank();
    assert_int_equal(current(), 0);
    assert_int_equal(contents().marked, 0);

    /* An earlier record from a feed changes nothing, and a holder's next one ends the hold. */
    is_replica = true;
    assert_int_equal(record(HEIDI, 3, 0, 0), 0);
    assert_int_equal(current(), 0);
    assert_int_equal(record(HEIDI, 10, 0, 0), 0);
    assert_int_equal(current(), 1);
}

static void an_exhausted_history_leaves_the_secret_closed(void **state)
{
    (void)state;
    assert_int_equal(put(HEIDI, 1), 0);
    for (uint64_t number = 2; number < RECORD_HISTORY_MAX + 4; number++)
        assert_int_equal(record(FRANK, number, 0, number), 0);
    remove_frank();
    assert_int_equal(current(), 0);
    assert_int_equal(contents().marked, 0);
    assert_int_equal(report()->set_aside_count, 1);

    assert_int_equal(put(HEIDI, 2), 0);
    assert_int_equal(current(), 2);
    assert_int_equal(report()->set_aside_count, 0);
}

static void restore_hold(struct record_hold hold)
{
    struct store_txn *t = NULL;
    assert_int_equal(store_begin(world.node.store, true, &t, NULL), 0);
    assert_int_equal(record_store_restore_hold(t, owner, id, hold, NULL), 0);
    assert_int_equal(store_commit(t, NULL), 0);
}

static void a_restored_hold_ends_with_a_holders_next_record(void **state)
{
    (void)state;
    const struct record_hold hold = {.closed_below = 2, .number = 9, .root_issued_ms = NETWORK_ISSUED_MS};
    assert_int_equal(put(HEIDI, 1), 0);
    assert_int_equal(record(HEIDI, 3, 0, 0), 0);
    restore_hold(hold);
    restore_hold((struct record_hold){.closed_below = 0});
    assert_int_equal(current(), 0);

    /* An old backup does not bring it back. */
    assert_int_equal(record(HEIDI, 10, 0, 0), 0);
    restore_hold(hold);
    assert_int_equal(current(), 1);
}

/* ---- writers */

static void a_writer_needs_a_holders_policy_and_weakens_nothing(void **state)
{
    (void)state;
    assert_int_equal(put(CI, 1), ERR_POLICY);
    assert_int_equal(offer(network_sign(net, net->policy_text, KEY_BIT(KEY_POLICY) | KEY_BIT(HEIDI))), 0);
    assert_int_equal(put(CI, 1), 0);

    struct document resealed = version(CI, 5);
    resealed.envelope.origin = 1;
    assert_int_equal(record(HEIDI, 2, 0, 2), 0);
    for (unsigned i = 0; i < 2; i++) {
        is_replica = i == 1;
        assert_int_equal(offer_document(&resealed, KEY_BIT(CI)), ERR_POLICY);
        assert_int_equal(put_with_other_rules(CI, 5), ERR_POLICY);
    }

    /* His earlier value is copied although a holder has changed the rules since. */
    assert_int_equal(put_with_other_rules(HEIDI, 7), 0);
    assert_int_equal(put(CI, 6), 0);
    assert_int_equal(put(CI, 8), ERR_POLICY);
}

/* A restored node gets the record first, and then the versions from the lowest up. */
static void a_writers_version_is_copied_after_a_rollback_to_it(void **state)
{
    (void)state;
    assert_int_equal(offer(network_sign(net, net->policy_text, KEY_BIT(KEY_POLICY) | KEY_BIT(HEIDI))), 0);
    assert_int_equal(put_with_other_rules(HEIDI, 2), 0);
    assert_int_equal(offer_record(HEIDI, NAME, 6, (struct owner_record){.current = 4, .as_of = 5}, false), 0);

    assert_int_equal(put(CI, 4), ERR_POLICY);
    is_replica = true;
    assert_int_equal(put(CI, 4), 0);
    assert_int_equal(current(), 4);
    assert_int_equal(put_with_other_rules(CI, 7), ERR_POLICY);
}

/* ---- takeovers */

static void a_former_owner_removes_nothing(void **state)
{
    (void)state;
    const struct owner_record removal = {.bounds = {0, 2}};
    assert_int_equal(put(FRANK, 1), 0);
    line_count = 0;
    offer_root(GRACE);

    for (unsigned i = 0; i < 2; i++) {
        is_replica = i == 1;
        assert_int_equal(offer_record(FRANK, NAME, 2, removal, false), ERR_REVOKED);
        assert_int_equal(offer_record(FRANK, "", 2, removal, false), ERR_REVOKED);
    }

    world.node.is_catching_up = true; /* the record may be older than the root */
    assert_int_equal(offer_record(FRANK, NAME, 2, removal, false), 0);
}

static void a_new_owner_only_undoes_the_removal(void **state)
{
    (void)state;
    assert_int_equal(put(HEIDI, 1), 0);
    assert_int_equal(put(HEIDI, 2), 0);
    assert_int_equal(record(HEIDI, 3, 2, 0), 0);
    assert_int_equal(record(HEIDI, 4, 2, 4), 0);
    char *list = add_removal(FRANK);
    offer_root(GRACE);
    assert_int_equal(offer(list), 0);
    run_sweep();
    assert_int_equal(put(HEIDI, 5), ERR_REVOKED);

    for (unsigned i = 0; i < 2; i++) {
        is_replica = i == 1;
        assert_int_equal(offer_record(GRACE, NAME, 5, (struct owner_record){.bounds = {2, 0}}, false), ERR_THRESHOLD);
        assert_int_equal(offer_record(GRACE, NAME, 5, (struct owner_record){.bounds = {2, 0}, .destroys = true}, true),
                         ERR_POLICY);
        assert_int_equal(record(GRACE, 5, 0, 0), ERR_POLICY);
        assert_int_equal(record(GRACE, 5, 5, 0), ERR_POLICY);
    }

    is_replica = false;
    assert_int_equal(record(GRACE, 5, 2, 0), 0);
    assert_int_equal(current(), 2);
    assert_int_equal(record(GRACE, 6, 0, 0), ERR_POLICY);
    assert_int_equal(record(GRACE, 6, 2, 6), ERR_POLICY);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, case_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_late_put_is_kept_until_a_holder_adopts_it),
        CASE(a_superseded_put_is_not_reported_and_can_be_destroyed),
        CASE(a_pass_takes_many_steps),
        CASE(the_newest_record_that_counts_returns),
        CASE(a_restart_finishes_the_work),
        CASE(a_list_cannot_reopen_a_weaker_version),
        CASE(an_exhausted_history_leaves_the_secret_closed),
        CASE(a_restored_hold_ends_with_a_holders_next_record),
        CASE(a_writer_needs_a_holders_policy_and_weakens_nothing),
        CASE(a_writers_version_is_copied_after_a_rollback_to_it),
        CASE(a_former_owner_removes_nothing),
        CASE(a_new_owner_only_undoes_the_removal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
