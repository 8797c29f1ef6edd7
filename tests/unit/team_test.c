/* team_test: who may sign for a team, and what still counts after a removal. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/macros.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "tests/lib/team_network.h"
#include <stdlib.h>
#include <string.h>

#define FRANK KEY_OWNER
#define HEIDI KEY_OTHER
#define CI KEY_ROSTER
#define MALLORY KEY_INVENTORY

static struct network net;
static struct shelf *shelf;
static struct team_line lines[8]; /* at first Heidi, whom Frank has added, and ci, whom she has added */
static size_t line_count;
static uint64_t root_version;
static const struct document *offered;

/* Takes ownership of the note. */
static int offer(char *note)
{
    enum shelf_outcome outcome;
    offered = NULL;
    int rc = shelf_offer(shelf, bytes_str(note), "test", NETWORK_NOW_MS, &outcome, &offered, NULL);
    free(note);
    return rc;
}

static int offer_root(void)
{
    return offer(team_network_root(&net, ++root_version, lines, line_count));
}

static int append(struct team_line line)
{
    lines[line_count++] = line;
    return offer_root();
}

static int put(const char *name, uint64_t generation, enum team_role role, enum network_key key)
{
    return offer(team_network_envelope(&net, name, generation, role, key));
}

/* Publishes the removal and its list. */
static void remove_keeping(enum network_key key, const char *kept_note)
{
    char *list = team_network_list(&net, kept_note);
    assert_int_equal(append(team_network_removal(&net, "shop/", key, list)), 0);
    assert_int_equal(offer(list), 0);
}

static bool holds_nothing(void *arg, const struct document *d)
{
    (void)arg, (void)d;
    return false;
}

static int open_shelf_of(enum shelf_user user)
{
    assert_int_equal(shelf_new(user, NETWORK_NAME, net.root->hash, &shelf), 0);
    assert_int_equal(offer(network_sign(&net, net.root_text, KEYS_ROOT)), 0);

    root_version = 1;
    line_count = 2;
    lines[0] = team_network_grant(&net, "shop/", TEAM_HOLDER, HEIDI, FRANK);
    lines[1] = team_network_grant(&net, "shop/", TEAM_WRITER, CI, HEIDI);
    assert_int_equal(offer_root(), 0);
    return offer(network_sign(&net, net.policy_text, KEY_BIT(KEY_POLICY)));
}

static int begin(void **state)
{
    (void)state;
    return open_shelf_of(SHELF_COMMAND);
}

static void make_shelf_a_nodes(void)
{
    shelf_free(shelf);
    assert_int_equal(open_shelf_of(SHELF_NODE), 0);
    shelf_set_archive(shelf, &(struct shelf_archive){.holds = holds_nothing});
}

static int end(void **state)
{
    (void)state;
    shelf_free(shelf);
    return 0;
}

static const struct document *policy(void)
{
    return shelf_find_hash(shelf, DOCUMENT_POLICY, net.policy->hash);
}

static int sign_policy(enum network_key key)
{
    return offer(network_sign(&net, net.policy_text, KEY_BIT(KEY_POLICY) | KEY_BIT(key)));
}

static int check_policy(const char *name)
{
    return shelf_team_check_policy(shelf, policy(), net.vkey[FRANK].public, name, NULL);
}

/* ---- grants */

static void members_sign_only_in_their_role_and_prefix(void **state)
{
    (void)state;
    assert_int_equal(put("shop/db", 1, TEAM_HOLDER, HEIDI), 0);
    assert_int_equal(put("shop/db", 2, TEAM_WRITER, CI), 0);
    assert_int_equal(put("shop/db", 3, TEAM_HOLDER, CI), ERR_DOCUMENTS);
    assert_int_equal(put("shop/db", 3, TEAM_HOLDER, MALLORY), ERR_DOCUMENTS);
    assert_int_equal(put("shop/db", 3, TEAM_NEW_OWNER, MALLORY), ERR_DOCUMENTS);
    assert_int_equal(put("shop/db", 3, TEAM_FIRST_KEY, HEIDI), ERR_SIGNATURE);
    assert_int_equal(put("hr/db", 1, TEAM_HOLDER, HEIDI), ERR_DOCUMENTS);
    assert_int_equal(put("", 3, TEAM_HOLDER, HEIDI), ERR_DOCUMENTS);

    assert_int_equal(offer(team_network_record(&net, "shop/db", 4, TEAM_WRITER, CI)), ERR_SIGNATURE);
    assert_int_equal(offer(team_network_record(&net, "shop/db", 4, TEAM_NEW_OWNER, MALLORY)), ERR_DOCUMENTS);
    assert_int_equal(offer(team_network_record(&net, "shop/db", 4, TEAM_HOLDER, HEIDI)), 0);
}

static void the_root_role_alone_adds_nobody(void **state)
{
    (void)state;
    const enum network_key granters[] = {KEY_ROOT_A, MALLORY, CI};
    for (size_t i = 0; i < COUNT_OF(granters); i++) {
        line_count = 2;
        assert_int_equal(append(team_network_grant(&net, "shop/", TEAM_HOLDER, MALLORY, granters[i])), 0);
        assert_int_equal(put("shop/db", 1, TEAM_HOLDER, MALLORY), ERR_DOCUMENTS);
    }

    /* A grant does not fit another role or prefix. */
    lines[2] = lines[1];
    lines[2].role = TEAM_HOLDER;
    assert_int_equal(offer_root(), 0);
    assert_int_equal(put("shop/db", 1, TEAM_HOLDER, CI), ERR_DOCUMENTS);
    lines[2] = lines[0];
    strcpy(lines[2].prefix, "hr/");
    assert_int_equal(offer_root(), 0);
    assert_int_equal(put("hr/db", 1, TEAM_HOLDER, HEIDI), ERR_DOCUMENTS);
}

static void a_root_is_refused_without_the_grants_in_its_note(void **state)
{
    (void)state;
    struct team_line line = team_network_grant(&net, "shop/", TEAM_HOLDER, MALLORY, HEIDI);
    line.has_grant = false;
    assert_int_equal(append(line), ERR_SIGNATURE);

    lines[2].is_grant_in_note = true;
    lines[2].signature.bytes[0] ^= 1;
    assert_int_equal(offer_root(), ERR_SIGNATURE);
    lines[2].signature.bytes[0] ^= 1;
    assert_int_equal(offer_root(), 0);
    assert_int_equal(put("shop/db", 1, TEAM_HOLDER, MALLORY), 0);
}

static void only_a_holder_agrees_to_a_policy_and_only_for_his_prefix(void **state)
{
    (void)state;
    assert_int_equal(put("shop/db", 1, TEAM_WRITER, CI), 0);
    const struct document *by_writer = offered;
    assert_int_equal(sign_policy(CI), 0);
    assert_false(policy_owners_agree(policy(), by_writer));
    assert_int_equal(shelf_team_check_release(shelf, policy(), by_writer, NULL), ERR_POLICY);

    assert_int_equal(sign_policy(HEIDI), 0);
    assert_true(policy_owners_agree(policy(), by_writer));
    assert_int_equal(shelf_team_check_release(shelf, policy(), by_writer, NULL), 0);
    assert_int_equal(check_policy("hr/db"), ERR_POLICY);
    assert_false(policy_owners_has_signed(policy(), net.vkey[FRANK].public, "hr/db"));
}

static void a_writer_cannot_renew_a_version(void **state)
{
    (void)state;
    assert_int_equal(put("shop/db", 1, TEAM_FIRST_KEY, FRANK), 0);
    net.envelope->issued_ms += 1000;
    const int by_writer = put("shop/db", 1, TEAM_WRITER, CI), by_holder = put("shop/db", 1, TEAM_HOLDER, HEIDI);
    net.envelope->issued_ms -= 1000;
    assert_int_equal(by_writer, ERR_EQUIVOCATION);
    assert_int_equal(by_holder, 0);
}

/* ---- removals */

static void only_what_the_list_keeps_counts_after_a_removal(void **state)
{
    (void)state;
    char *kept = team_network_envelope(&net, "shop/db", 1, TEAM_FIRST_KEY, FRANK);
    uint8_t late[HASH_LEN];
    assert_int_equal(put("shop/db", 2, TEAM_FIRST_KEY, FRANK), 0);
    memcpy(late, offered->hash, HASH_LEN);
    remove_keeping(FRANK, kept);

    assert_null(shelf_find_hash(shelf, DOCUMENT_ENVELOPE, late));
    assert_int_equal(offer(kept), 0);
    assert_int_equal(put("shop/db", 2, TEAM_FIRST_KEY, FRANK), ERR_REVOKED);
    assert_int_equal(put("", 2, TEAM_FIRST_KEY, FRANK), ERR_REVOKED);
    assert_int_equal(put("other/db", 1, TEAM_FIRST_KEY, FRANK), ERR_REVOKED);
    assert_int_equal(offer(team_network_record(&net, "shop/db", 3, TEAM_FIRST_KEY, FRANK)), ERR_REVOKED);

    assert_int_equal(put("hr/db", 1, TEAM_FIRST_KEY, FRANK), 0);
    assert_int_equal(put("shop/db", 4, TEAM_HOLDER, HEIDI), 0);
}

static void a_leavers_signature_on_a_policy_counts_only_if_it_is_kept(void **state)
{
    (void)state;
    char *note = network_sign(&net, net.policy_text, KEY_BIT(KEY_POLICY));
    remove_keeping(FRANK, NULL);
    assert_int_equal(sign_policy(FRANK), 0);
    assert_int_equal(check_policy("shop/db"), ERR_REVOKED);
    assert_int_equal(check_policy("hr/db"), 0);

    assert_int_equal(sign_policy(HEIDI), 0);
    remove_keeping(HEIDI, note);
    assert_int_equal(check_policy("shop/db"), 0);
    free(note);
}

static void a_node_waits_for_the_list_and_takes_no_other(void **state)
{
    (void)state;
    char *kept = team_network_envelope(&net, "shop/db", 1, TEAM_HOLDER, HEIDI), *list = team_network_list(&net, kept);
    size_t position = 0;
    make_shelf_a_nodes();
    assert_int_equal(append(team_network_removal(&net, "shop/", HEIDI, list)), 0);
    assert_non_null(shelf_team_next_missing(shelf, &position));

    assert_int_equal(offer(strdup(kept)), ERR_DOCUMENTS);
    assert_int_equal(offer(team_network_list(&net, NULL)), ERR_DOCUMENTS);
    assert_int_equal(offer(list), 0);
    assert_int_equal(offer(kept), 0);
}

static void a_leavers_earlier_grants_stay_and_he_gives_no_more(void **state)
{
    (void)state;
    make_shelf_a_nodes();
    remove_keeping(HEIDI, NULL);
    assert_int_equal(put("shop/db", 1, TEAM_WRITER, CI), 0);

    assert_int_equal(append(team_network_grant(&net, "shop/", TEAM_HOLDER, MALLORY, HEIDI)), 0);
    assert_int_equal(put("shop/db", 2, TEAM_HOLDER, MALLORY), ERR_DOCUMENTS);

    const struct team_line removal = lines[2];
    lines[2] = lines[3];
    lines[3] = removal;
    assert_int_equal(offer_root(), ERR_POLICY);
}

static void a_node_refuses_a_root_that_undoes_a_removal(void **state)
{
    (void)state;
    make_shelf_a_nodes();
    remove_keeping(FRANK, NULL);
    lines[2].list_hash[0] ^= 1;
    assert_int_equal(offer_root(), ERR_POLICY);
    line_count = 2;
    assert_int_equal(offer_root(), ERR_POLICY);
}

static void a_grant_that_a_removal_overtakes_is_void(void **state)
{
    (void)state;
    make_shelf_a_nodes();
    assert_int_equal(append(team_network_grant(&net, "shop/", TEAM_HOLDER, MALLORY, FRANK)), 0);
    assert_int_equal(put("shop/db", 1, TEAM_HOLDER, MALLORY), 0);
    struct document *by_mallory = document_ref((struct document *)(uintptr_t)offered);
    assert_int_equal(sign_policy(MALLORY), 0);

    line_count = 2;
    remove_keeping(FRANK, NULL);
    assert_int_equal(shelf_team_check(shelf, by_mallory, NULL), ERR_REVOKED);
    assert_int_equal(check_policy("shop/db"), ERR_POLICY);
    document_unref(by_mallory);
}

/* ---- the format */

static void malformed_lines_are_refused(void **state)
{
    (void)state;
    static const char *const edits[][2] = {
        {"shop/ holder", "shop holder"},   {"shop/ holder", " holder"},         {"shop/ holder", "shop/ owner"},
        {"shop/ holder", "shop/ removed"}, {"shop/ holder", "shop/ new-owner"}, {"\ntag_profile", " more\ntag_profile"},
    };
    char *note = team_network_root(&net, 3, lines, line_count);
    for (size_t i = 0; i < COUNT_OF(edits); i++) {
        struct document *d = NULL;
        char *edited = network_replace(note, edits[i][0], edits[i][1]);
        assert_int_equal(document_parse_note(bytes_str(edited), "test", &d, NULL), ERR_FORMAT);
        free(edited);
    }
    free(note);
}

static void the_longest_list_fits_a_document(void **state)
{
    (void)state;
    struct document list = {.type = DOCUMENT_REMOVAL, .network = NETWORK_NAME, .name = "line-1", .version = 1};
    struct buf text;
    list.issued_ms = NETWORK_ISSUED_MS;
    list.removal = (struct removal){calloc(REMOVAL_KEPT_MAX, HASH_LEN), REMOVAL_KEPT_MAX};
    assert_non_null(list.removal.kept);
    for (size_t i = 0; i < REMOVAL_KEPT_MAX; i++)
        u64be_put(i, list.removal.kept[i]);
    assert_int_equal(document_write(&list, &text, NULL), 0);
    buf_done(&text);

    u64be_put(1, list.removal.kept[0]);
    assert_int_equal(document_write(&list, &text, NULL), ERR_FORMAT);
    free(list.removal.kept);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(members_sign_only_in_their_role_and_prefix),
        CASE(the_root_role_alone_adds_nobody),
        CASE(a_root_is_refused_without_the_grants_in_its_note),
        CASE(only_a_holder_agrees_to_a_policy_and_only_for_his_prefix),
        CASE(a_writer_cannot_renew_a_version),
        CASE(only_what_the_list_keeps_counts_after_a_removal),
        CASE(a_leavers_signature_on_a_policy_counts_only_if_it_is_kept),
        CASE(a_node_waits_for_the_list_and_takes_no_other),
        CASE(a_leavers_earlier_grants_stay_and_he_gives_no_more),
        CASE(a_node_refuses_a_root_that_undoes_a_removal),
        CASE(a_grant_that_a_removal_overtakes_is_void),
        CASE(malformed_lines_are_refused),
        CASE(the_longest_list_fits_a_document),
    };
    network_init(&net);
    int rc = cmocka_run_group_tests(tests, NULL, NULL);
    network_done(&net);
    return rc;
}
