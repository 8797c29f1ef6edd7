/* updater_test: which node is asked for which documents, when the documents directory is read, and what is logged
 * only once. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/documents/log_once.h"
#include "node/documents/updater_plan.h"
#include "node/documents/updater_watch.h"
#include "tests/lib/network.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct network net;
static struct shelf *shelf;

static int begin(void **state)
{
    (void)state;
    network_init(&net);
    return shelf_new(SHELF_COMMAND, NETWORK_NAME, net.root->hash, &shelf);
}

static int end(void **state)
{
    (void)state;
    shelf_free(shelf);
    network_done(&net);
    return 0;
}

static void offer(const char *text, unsigned keys)
{
    enum shelf_outcome outcome;
    const struct document *d;
    struct err err = {0};
    char *note = network_sign(&net, text, keys);
    assert_int_equal(shelf_offer(shelf, bytes_str(note), "test", NETWORK_NOW_MS, &outcome, &d, &err), 0);
    free(note);
}

/* n2 and n5 are configuration servers. */
static void offer_roster(void)
{
    offer(net.root_text, KEYS_ROOT);
    offer(net.roster_text, KEY_BIT(KEY_ROSTER));
    struct roster *r = &shelf_find(shelf, DOCUMENT_ROSTER, BYTES_NONE)->roster;
    r->nodes[1].roles = r->nodes[4].roles = NODE_CONFIG;
}

static void offer_rest(void)
{
    offer(net.inventory_text, KEY_BIT(KEY_INVENTORY));
    offer(net.policy_text, KEY_BIT(KEY_POLICY));
    offer(net.status_text, KEY_BIT(KEY_STATUS));
}

/* ---- whom */

static void turn_is(const char *me, enum updater_plan_status age, size_t turn, const char *expected)
{
    char names[128] = "";
    const struct roster_node *n;
    for (size_t tried = 0; (n = updater_plan_server(shelf, me, age, turn, tried)) != NULL; tried++) {
        strcat(names, n->name);
        strcat(names, " ");
    }
    assert_string_equal(names, expected);
}

static void configuration_servers_are_asked_in_turn(void **state)
{
    (void)state;
    turn_is("n1", UPDATER_STATUS_EXPIRED, 0, ""); /* no roster */
    offer_roster();
    turn_is("n1", UPDATER_STATUS_VALID, 0, "n2 n5 ");
    turn_is("n1", UPDATER_STATUS_EXPIRING, 1, "n5 n2 ");
    turn_is("n2", UPDATER_STATUS_VALID, 0, "n5 ");
    turn_is("n1", UPDATER_STATUS_EXPIRED, 0, "n2 n5 n3 n4 n6 "); /* all others keep documents too */
    turn_is("n1", UPDATER_STATUS_EXPIRED, 1, "n5 n2 n4 n6 n3 ");
}

static void nobody_asks_who_is_revoked(void **state)
{
    (void)state;
    char *text = network_replace(net.status_text, "revocations:\n", "revocations:\n  - {kind: node, id: n2}\n");
    offer_roster();
    offer(text, KEY_BIT(KEY_STATUS));
    turn_is("n1", UPDATER_STATUS_VALID, 0, "n5 ");
    free(text);
}

/* ---- for what */

static void what_a_status_names_and_is_missing(void **state)
{
    (void)state;
    struct fetch_want wants[FETCH_WANTS_MAX];
    static const enum document_type expected[] = {DOCUMENT_ROSTER, DOCUMENT_INVENTORY, DOCUMENT_POLICY,
                                                  DOCUMENT_STATUS};
    offer(net.root_text, KEYS_ROOT);
    assert_int_equal(updater_plan_wants(shelf, net.status, wants), 4);
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(wants[i].type, expected[i]);
        assert_int_equal(wants[i].by_hash, expected[i] == DOCUMENT_POLICY);
    }
    assert_memory_equal(wants[2].hash, net.policy->hash, HASH_LEN);
    offer_roster();
    offer_rest();
    assert_int_equal(updater_plan_wants(shelf, net.status, wants), 0);
    net.status->status.documents[0].version++; /* a newer root: the one held can judge it */
    assert_int_equal(updater_plan_wants(shelf, net.status, wants), 2);
    assert_int_equal(wants[0].type, DOCUMENT_ROOT);
}

static void a_lower_version_counts_under_a_newer_root(void **state)
{
    (void)state;
    offer_roster();
    assert_true(updater_plan_is_ahead(shelf, net.status));
    offer_rest();
    shelf_find(shelf, DOCUMENT_STATUS, BYTES_NONE)->version++;
    assert_false(updater_plan_is_ahead(shelf, net.status));
    net.status->status.documents[0].version++;
    assert_true(updater_plan_is_ahead(shelf, net.status));
}

static void an_envelope_that_ends(void **state)
{
    (void)state;
    struct fetch_want want;
    unsigned asked = 0;
    offer_roster();
    offer_rest();
    offer(net.envelope_text, KEY_BIT(KEY_OWNER));
    for (size_t turn = 100; turn < 116; turn++) {
        assert_false(updater_plan_envelope(shelf, NETWORK_NOW_MS, turn, &want));
        asked += updater_plan_envelope(shelf, NETWORK_EXPIRES_MS - 1, turn, &want);
    }
    assert_int_equal(asked, 2);
    assert_int_equal(want.type, DOCUMENT_ENVELOPE);
    assert_string_equal(want.name, net.envelope->name);
    assert_false(want.by_hash);
}

/* ---- when */

static void soon_when_the_status_ends(void **state)
{
    (void)state;
    uint64_t quarter = (NETWORK_EXPIRES_MS - NETWORK_ISSUED_MS) / 4;
    assert_int_equal(updater_plan_status(shelf, NETWORK_NOW_MS), UPDATER_STATUS_EXPIRED);
    offer_roster();
    offer_rest();
    assert_int_equal(updater_plan_status(shelf, NETWORK_EXPIRES_MS - quarter - 1), UPDATER_STATUS_VALID);
    assert_int_equal(updater_plan_status(shelf, NETWORK_EXPIRES_MS - quarter), UPDATER_STATUS_EXPIRING);
    assert_int_equal(updater_plan_status(shelf, NETWORK_EXPIRES_MS), UPDATER_STATUS_EXPIRED);
    assert_int_equal(updater_plan_pause_ms(UPDATER_STATUS_VALID, 0), 45000);
    assert_in_range(updater_plan_pause_ms(UPDATER_STATUS_VALID, UINT16_MAX), 74990, 75000);
    assert_in_range(updater_plan_pause_ms(UPDATER_STATUS_EXPIRING, UINT16_MAX), 11250, 18750);
    assert_in_range(updater_plan_pause_ms(UPDATER_STATUS_EXPIRED, 0), 11250, 18750);
}

/* ---- the folder */

static void put(const char *folder, const char *name, const char *text)
{
    char path[200];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static bool looks_new(const char *folder, struct directory_snapshot *last)
{
    struct directory_snapshot now;
    updater_watch_snapshot(folder, &now);
    bool is_new = memcmp(&now, last, sizeof(now)) != 0;
    *last = now;
    return is_new;
}

static void a_change_is_seen_from_outside(void **state)
{
    (void)state;
    char folder[] = "/tmp/enfilade-supply-XXXXXX", from[64], to[64];
    struct directory_snapshot v = {{0}};
    assert_non_null(mkdtemp(folder));
    assert_false(looks_new(folder, &v));
    put(folder, "a.note", "one");
    assert_true(looks_new(folder, &v));
    put(folder, "b.note", "one");
    assert_true(looks_new(folder, &v));
    assert_false(looks_new(folder, &v));
    put(folder, "notes.txt", "for people");
    assert_false(looks_new(folder, &v));
    put(folder, "a.note", "longer");
    assert_true(looks_new(folder, &v));
    (void)snprintf(from, sizeof(from), "%s/notes.txt", folder);
    (void)snprintf(to, sizeof(to), "%s/a.note", folder);
    assert_int_equal(rename(from, to), 0); /* another inode */
    assert_true(looks_new(folder, &v));
    assert_int_equal(unlink(to), 0);
    assert_true(looks_new(folder, &v));
    (void)snprintf(to, sizeof(to), "%s/b.note", folder);
    assert_int_equal(unlink(to), 0);
    assert_int_equal(rmdir(folder), 0);
    assert_true(looks_new(folder, &v));
}

static void it_is_taken_in_when_it_rests(void **state)
{
    (void)state;
    struct updater_watch w = {.is_loaded = false};
    struct directory_snapshot a = {{1}}, b = {{2}}, c = {{3}};
    assert_false(updater_watch_is_due(&w, &a, 1000));
    assert_true(updater_watch_is_due(&w, &a, 3000)); /* at the start too: something may have come since it was loaded */
    assert_false(updater_watch_is_due(&w, &a, 5000));
    assert_false(updater_watch_is_due(&w, &b, 7000)); /* half written */
    assert_false(updater_watch_is_due(&w, &c, 9000));
    assert_true(updater_watch_is_due(&w, &c, 11000));
    for (uint64_t i = 0; i < UPDATER_WATCH_UNSTABLE_MS / 2000; i++) /* somebody writes all the time */
        assert_false(updater_watch_is_due(&w, i % 2 == 0 ? &a : &b, 13000 + 2000 * i));
    assert_true(updater_watch_is_due(&w, &b, 13000 + UPDATER_WATCH_UNSTABLE_MS));
}

static void what_was_refused_is_tried_again_later(void **state)
{
    (void)state;
    struct updater_watch w = {.is_loaded = false};
    struct directory_snapshot a = {{1}};
    assert_false(updater_watch_is_due(&w, &a, 1000));
    assert_true(updater_watch_is_due(&w, &a, 3000));
    w.was_refused = true;
    assert_false(updater_watch_is_due(&w, &a, 3000 + UPDATER_WATCH_RETRY_MS - 1));
    assert_true(updater_watch_is_due(&w, &a, 3000 + UPDATER_WATCH_RETRY_MS));
    assert_false(updater_watch_is_due(&w, &a, 3000 + 2 * UPDATER_WATCH_RETRY_MS)); /* nothing was refused this time */
}

/* ---- once */

static void everything_is_said_once(void **state)
{
    (void)state;
    static struct log_once said;
    char text[16];
    assert_true(log_once_is_new(&said, "a"));
    assert_true(log_once_is_new(&said, "b"));
    assert_false(log_once_is_new(&said, "a"));
    log_once_forget(&said, "a");
    assert_true(log_once_is_new(&said, "a"));

    for (int round = 0; round < 2; round++) {
        assert_true(log_once_is_new_failure(&said, "c1", ERR_CLOSED));
        assert_true(log_once_is_new_failure(&said, "c1", ERR_TLS));
        assert_false(log_once_is_new_failure(&said, "c1", ERR_CLOSED));
        log_once_forget(&said, "c1");
    }

    for (unsigned i = 0; i < LOG_ONCE_MAX; i++) {
        (void)snprintf(text, sizeof(text), "%u", i);
        assert_true(log_once_is_new(&said, text));
    }
    assert_true(log_once_is_new(&said, "b")); /* bounded: the oldest is forgotten */
}

#define T(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(configuration_servers_are_asked_in_turn),
        T(nobody_asks_who_is_revoked),
        T(what_a_status_names_and_is_missing),
        T(a_lower_version_counts_under_a_newer_root),
        T(an_envelope_that_ends),
        T(soon_when_the_status_ends),
        cmocka_unit_test(a_change_is_seen_from_outside),
        cmocka_unit_test(it_is_taken_in_when_it_rests),
        cmocka_unit_test(what_was_refused_is_tried_again_later),
        cmocka_unit_test(everything_is_said_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
