/* long_history_test: tests what bounds a long chain of roots, and revocations that no longer fit the status's text. */
#include "common/base/macros.h"
#include "common/dial/root_pages.h"
#include "common/documents/revoked.h"
#include "tests/lib/team_network.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

static struct network net;

/* The roster role alternates between two keys if `changes_role` is set. */
static char *root_note(uint64_t version, bool changes_role)
{
    struct document root = *net.root;
    root.version = version;
    if (changes_role && version % 2 == 0)
        root.root.role[ROLE_ROSTER].keys = &net.vkey[KEY_OTHER];
    char *text = network_write(&root), *note = network_sign(&net, text, KEYS_ROOT);
    free(text);
    return note;
}

static struct shelf *shelf_with(enum shelf_user user, uint64_t newest, bool changes_role)
{
    struct shelf *s = NULL;
    assert_int_equal(shelf_new(user, NETWORK_NAME, NULL, &s), 0);
    for (uint64_t version = 1; version <= newest; version++) {
        enum shelf_outcome outcome;
        const struct document *d = NULL;
        char *note = root_note(version, changes_role);
        assert_int_equal(shelf_offer(s, bytes_str(note), "test", NETWORK_NOW_MS, &outcome, &d, NULL), 0);
        assert_int_equal(d->version, version);
        free(note);
    }
    assert_int_equal(shelf_roots_at(s, 0)->version, 1);
    return s;
}

static void a_shelf_accepts_any_number_of_roots(void **state)
{
    static const struct {
        uint64_t newest;
        bool changes_role;
        size_t kept;
    } cases[] = {{SHELF_ROOTS_UNPAGED, false, SHELF_ROOTS_UNPAGED},
                 {SHELF_ROOTS_UNPAGED + 1, false, 1 + SHELF_ROOTS_RECENT},
                 {SHELF_ROOTS_MAX + 10, true, SHELF_ROOTS_MAX - 1}};
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct shelf *s = shelf_with(SHELF_NODE, cases[i].newest, cases[i].changes_role);
        assert_int_equal(shelf_roots_count(s), cases[i].kept);
        shelf_free(s);
    }
}

/* Version 4 gives the status role another key, and version 5 gives the former one back. */
static void offer_team_root(struct shelf *s, uint64_t version)
{
    struct network n = net;
    struct document root = *net.root;
    if (version == 4)
        root.root.role[ROLE_STATUS].keys = &net.vkey[KEY_OTHER];
    n.root = &root;

    enum shelf_outcome outcome;
    const struct document *d = NULL;
    const struct team_line holder = team_network_grant(&n, "shop/", TEAM_HOLDER, KEY_OTHER, KEY_OWNER);
    char *note = team_network_root(&n, version, &holder, 1);
    assert_int_equal(shelf_offer(s, bytes_str(note), "test", NETWORK_NOW_MS, &outcome, &d, NULL), 0);
    free(note);
}

static void a_workload_keeps_few_roots_with_teams(void **state)
{
    static const uint64_t kept[] = {1, 4, 5, 9};
    struct shelf *of_workload = shelf_with(SHELF_WORKLOAD, 1, false), *of_node = shelf_with(SHELF_NODE, 1, false);
    (void)state;
    for (uint64_t version = 2; version <= 9; version++) {
        offer_team_root(of_workload, version);
        offer_team_root(of_node, version);
    }

    assert_int_equal(shelf_roots_count(of_node), 9);
    assert_int_equal(shelf_roots_count(of_workload), COUNT_OF(kept));
    for (size_t i = 0; i < COUNT_OF(kept); i++)
        assert_int_equal(shelf_roots_at(of_workload, i)->version, kept[i]);
    shelf_free(of_workload);
    shelf_free(of_node);
}

/* Returns how many pages the client takes from a server whose roots claim ever higher versions. */
static size_t follow_endless_server(size_t count, size_t padding, uint64_t step)
{
    struct msg_note notes[ROOT_PAGE_ROOTS];
    struct root_pages pages = {.from = 0};
    size_t page_count = 0;
    for (bool continues = true; continues; page_count++) {
        char *note = root_note(100 + page_count * step, false), *filler = calloc(1, padding + 64);
        assert_non_null(filler);
        memcpy(filler, note, 32);
        notes[0].text = BYTES(filler, padding + 64);
        for (size_t i = 1; i < count; i++)
            notes[i].text = bytes_str(note);
        continues = root_pages_add(&pages, &(struct msg_documents){.notes = {notes, count}});
        free(filler);
        free(note);
    }
    assert_true(pages.memory.used < SHELF_ROOTS_BYTES_MAX + 4 * ROOT_PAGE_BYTES);
    root_pages_done(&pages);
    return page_count;
}

static void a_server_cannot_send_pages_for_ever(void **state)
{
    (void)state;
    assert_int_equal(follow_endless_server(SHELF_ROOTS_TAIL - 1, 0, 1), 1);
    assert_int_equal(follow_endless_server(ROOT_PAGE_ROOTS, 0, 0), 2);
    assert_in_range(follow_endless_server(SHELF_ROOTS_TAIL, 0, 1), 3, SHELF_ROOTS_MAX / SHELF_ROOTS_TAIL + 2);
    assert_in_range(follow_endless_server(2, ROOT_PAGE_BYTES, 1), 3, SHELF_ROOTS_BYTES_MAX / ROOT_PAGE_BYTES + 1);
}

static void a_hash_is_revoked_by_its_id(void **state)
{
    const uint8_t hash[HASH_LEN] = {1}, other[HASH_LEN] = {2};
    struct revocation row = {.kind = REVOKED_DEVICE};
    struct document status = {.type = DOCUMENT_STATUS, .status = {.revocations = &row, .revocation_count = 1}};
    (void)state;
    revoked_hash_id(REVOKED_BUILD, hash, row.id);
    assert_true(name_ok(bytes_str(row.id)) && revoked_is_hash_id(row.id));
    assert_true(status_revokes(&status, REVOKED_BUILD, BYTES_OF(hash)));
    assert_false(status_revokes(&status, REVOKED_BUILD, BYTES_OF(other)));
    assert_false(status_revokes(&status, REVOKED_PCR11, BYTES_OF(hash)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_shelf_accepts_any_number_of_roots),
        cmocka_unit_test(a_workload_keeps_few_roots_with_teams),
        cmocka_unit_test(a_server_cannot_send_pages_for_ever),
        cmocka_unit_test(a_hash_is_revoked_by_its_id),
    };
    network_init(&net);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    network_done(&net);
    return failed;
}
