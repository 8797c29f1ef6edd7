/* older_workload_test: which requests for documents a node denies to a workload below level 9, and whom it notes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/dial/want_hints.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_records.h"
#include "node/base/refusals.h"
#include "node/release/older_workload.h"
#include "tests/lib/papers_case.h"
#include "tests/lib/team_network.h"
#include <stdlib.h>
#include <string.h>

#define NAME "shop/db"

enum form { PLAIN, CARD };

static struct visit_peer peer;
static uint8_t id[ENVELOPE_ID_LEN];
static struct document status;

/* ---- documents */

static int sign_as_card(void *key, struct bytes text, struct signature *ret, struct err *err)
{
    uint8_t message[SSHSIG_MESSAGE_LEN];
    (void)err;
    assert_int_equal(ed25519_sign(key, signature_sshsig_message(text, message), ret->bytes), 0);
    signature_wrap_card(ret);
    return 0;
}

static void offer(struct bytes text, const char *key_name, enum network_key key, enum form form)
{
    struct ed25519_signer signer = ed25519_key_signer(net->key[key]);
    if (form == CARD)
        signer = (struct ed25519_signer){.sign = sign_as_card, .holder = net->key[key]};
    memcpy(signer.public, net->vkey[key].public, sizeof(signer.public));

    struct buf note;
    struct intake *intake = NULL;
    buf_init(&note, NOTE_MAX);
    assert_int_equal(note_sign_by(text, key_name, &signer, &note, NULL), 0);
    told = (struct told){.count = 0};
    case_offer_note(buf_cstr(&note), &told, &intake);
    world_until_count(&world.log, &told.count, 1);
    assert_string_equal(told.text, "");
    case_flush();
    buf_done(&note);
}

/* Takes ownership of the note, whose text the owner signs again. */
static void offer_as_owner(char *note, const char *key_name, enum form form)
{
    struct bytes text;
    assert_int_equal(note_text(bytes_str(note), &text, NULL), 0);
    offer(text, key_name, KEY_OWNER, form);
    free(note);
}

static const struct document *put(const char *name, uint64_t generation, enum form form)
{
    offer_as_owner(team_network_envelope(net, name, generation, TEAM_FIRST_KEY, KEY_OWNER), net->vkey[KEY_OWNER].name,
                   form);
    return shelf_find_generation(world.node.shelf, net->vkey[KEY_OWNER].public, id, generation);
}

static void remove_below(uint64_t number, enum form form)
{
    offer_as_owner(team_network_record(net, NAME, number, TEAM_FIRST_KEY, KEY_OWNER), "owner", form);
}

static void offer_root(enum network_key owner, enum form form)
{
    struct root_owner prefix = {net->vkey[owner], "shop/"};
    struct document root = *net->root;
    root.version = shelf_root(world.node.shelf)->version + 1;
    root.root.forms = SIGNATURE_ANY_FORM;
    root.root.owners = &prefix;
    root.root.owner_count = 1;

    char *text = network_write(&root), *note = network_sign(net, text, KEY_BIT(KEY_ROOT_A));
    offer(bytes_str(note), net->vkey[KEY_ROOT_B].name, KEY_ROOT_B, form);
    free(note);
    free(text);
}

static void offer_status(void)
{
    status.version++;
    char *text = network_write(&status);
    offer(bytes_str(text), net->vkey[KEY_STATUS].name, KEY_STATUS, PLAIN);
    free(text);
}

static int begin(void **state)
{
    struct err err;
    assert_int_equal(case_open(state), 0);
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    world.config.state = folder;
    assert_int_equal(refusals_open(&world.node), 0);

    offer_root(KEY_OWNER, PLAIN);
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    case_offer(net->inventory_text, KEY_BIT(KEY_INVENTORY));
    case_offer(net->policy_text, KEY_BIT(KEY_POLICY));
    status = *net->status;
    status.status.level = LEVEL_SSHSIG;
    offer_status();

    secret_name_id(NETWORK_NAME, net->vkey[KEY_OWNER].public, NAME, id);
    peer = (struct visit_peer){.level = 8};
    memset(peer.key_hash, 1, HASH_LEN); /* web-1 */
    return 0;
}

static int end(void **state)
{
    refusals_close(&world.node);
    return case_close(state);
}

/* ---- requests */

static bool is_denied_with(const char *type, const struct document *held)
{
    name_text name;
    uint8_t digest[HASH_LEN];
    secret_name_want(id, 0, name);
    want_hints_digest(held, digest);

    struct msg_document_want wants[] = {{.type = bytes_str(type), .name = bytes_str(name)},
                                        {.type = bytes_str(WANT_HELD), .hash = BYTES_OF(digest)}};
    return older_workload_check_fetch(&world.node, &peer, &(struct msg_get_documents){.wants = {wants, 2}});
}

static bool is_denied(void)
{
    return is_denied_with("envelope", shelf_status(world.node.shelf));
}

static bool is_noted(void)
{
    static struct refusals_report report;
    refusals_report(&world.node, &(struct caller){.rights = LOGIN_AUDIT}, &report);
    return report.count == 1 && bytes_is(report.at[0].workload, "web-1");
}

/* ---- cases */

static void the_current_version_decides(void **state)
{
    (void)state;
    assert_false(is_denied());
    put(NAME, 1, PLAIN);
    assert_false(is_denied() || is_noted());
    put(NAME, 2, CARD);
    assert_true(is_denied() && is_noted());
    put(NAME, 3, PLAIN);
    assert_false(is_denied());
}

static void the_record_decides(void **state)
{
    (void)state;
    put(NAME, 1, CARD);
    remove_below(2, PLAIN);
    assert_false(is_denied() || is_noted());
    remove_below(3, CARD);
    assert_true(is_denied());
}

static void a_former_owner_counts(void **state)
{
    (void)state;
    put(NAME, 1, PLAIN);
    offer_root(KEY_OTHER, PLAIN);
    assert_true(is_denied());
}

static void an_upgrade_ends_the_finding(void **state)
{
    (void)state;
    put(NAME, 1, CARD);
    assert_true(is_denied());
    peer.level = LEVEL_SSHSIG;
    assert_false(is_denied() || is_noted());
}

static void a_further_secret_of_a_batch_is_only_noted(void **state)
{
    (void)state;
    put(NAME, 1, CARD);
    assert_false(is_denied_with(WANT_SECRET, shelf_status(world.node.shelf)));
    assert_true(is_noted());
}

static void a_secret_without_a_name_is_only_noted(void **state)
{
    (void)state;
    put("", 1, CARD);
    assert_false(is_denied());
    assert_true(is_noted());
}

static void a_skipped_root_is_only_noted(void **state)
{
    (void)state;
    const struct document *copy = put(NAME, 1, PLAIN);
    offer_root(KEY_OWNER, CARD);
    assert_false(is_denied());
    assert_true(is_noted());
    put(NAME, 2, CARD);
    assert_false(is_denied_with("envelope", copy));
}

static void it_gets_a_status_that_may_help(void **state)
{
    (void)state;
    const struct document *copy = put(NAME, 1, PLAIN);
    put(NAME, 2, CARD);
    assert_true(is_denied_with("envelope", copy));
    assert_false(is_denied_with("envelope", net->envelope)); /* a copy that the node does not have */

    struct withdrawal withdrawals[2] = {status.status.withdrawals[0], {.least_generation = 2}};
    memcpy(withdrawals[1].owner, net->vkey[KEY_OWNER].public, ED25519_PUBLIC_LEN);
    memcpy(withdrawals[1].envelope, id, sizeof(id));
    status.status.withdrawals = withdrawals;
    status.status.withdrawal_count = 2;
    offer_status();
    assert_false(is_denied_with("envelope", copy));
}

static void a_guest_learns_nothing_of_a_secret_for_devices(void **state)
{
    (void)state;
    put(NAME, 1, CARD);
    peer.is_guest = true;
    assert_false(is_denied() || is_noted());
    remove_below(2, CARD);
    assert_false(is_denied());

    assert_int_equal(setenv("ENFILADE_MUTANT", "OLDER_GUEST", 1), 0);
    assert_true(is_denied());
    assert_int_equal(unsetenv("ENFILADE_MUTANT"), 0);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(the_current_version_decides),
        CASE(the_record_decides),
        CASE(a_former_owner_counts),
        CASE(an_upgrade_ends_the_finding),
        CASE(a_further_secret_of_a_batch_is_only_noted),
        CASE(a_secret_without_a_name_is_only_noted),
        CASE(a_skipped_root_is_only_noted),
        CASE(it_gets_a_status_that_may_help),
        CASE(a_guest_learns_nothing_of_a_secret_for_devices),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
