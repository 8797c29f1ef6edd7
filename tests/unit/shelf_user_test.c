/* shelf_user_test: offers the same documents to each user of a shelf, and shows every row of shelf_user.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/macros.h"
#include "common/documents/devices.h"
#include "common/documents/parts_build.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_roots.h"
#include "tests/lib/repair_case.h"
#include "tests/lib/team_network.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MEMBER KEY_OTHER

static struct network net;
static struct repair_case c;
static struct shelf *shelf;

static int offer_note(struct bytes note)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    return shelf_offer(shelf, note, "test", NETWORK_NOW_MS, &outcome, &d, NULL);
}

/* Takes ownership of the note. */
static int offer(char *note)
{
    int rc = offer_note(bytes_str(note));
    free(note);
    return rc;
}

static int offer_version(struct document d, unsigned keys)
{
    d.version++;
    char *text = network_write(&d);
    int rc = offer(network_sign(&net, text, keys));
    free(text);
    return rc;
}

/* No other error than the rule's own counts as a refusal. */
static bool is_accepted(int rc, int refusal)
{
    if (rc != 0)
        assert_int_equal(rc, refusal);
    return rc == 0;
}

static void remove_member(void)
{
    char *list = team_network_list(&net, NULL);
    const struct team_line lines[] = {team_network_grant(&net, "shop/", TEAM_HOLDER, MEMBER, KEY_OWNER),
                                      team_network_removal(&net, "shop/", MEMBER, list)};
    free(list);
    assert_int_equal(offer(team_network_root(&net, 2, lines, COUNT_OF(lines))), 0);
}

/* ---- each of these returns whether the shelf is exempt from one rule */

static bool may_lack_parts(void)
{
    struct document inventory = *net.inventory;
    struct buf rows;
    buf_init(&rows, PARTS_PACKED_MAX);
    device_pack(&(struct device){.id = "in-a-part", .key_hash = {7}}, &rows);
    assert_int_equal(parts_build(PART_DEVICES, buf_view(&rows), &inventory.parts, NULL), 0);
    buf_done(&rows);

    int rc = offer_version(inventory, KEY_BIT(KEY_INVENTORY));
    parts_unref(inventory.parts);
    return is_accepted(rc, ERR_DOCUMENTS);
}

static bool accepts_undone_removal(void)
{
    remove_member();
    return is_accepted(offer(team_network_root(&net, 3, NULL, 0)), ERR_POLICY);
}

static bool may_lack_removal_list(void)
{
    remove_member();
    return is_accepted(offer(team_network_envelope(&net, "shop/db", 1, TEAM_HOLDER, MEMBER)), ERR_DOCUMENTS);
}

/* tpm_list_history_test has the case of the inventory. */
static bool skips_log_and_tls_rules(void)
{
    c.nodes[2].log.public[0] ^= 1;
    repair_case_roster(&c, FIRST_NINE);
    return is_accepted(offer_note(c.roster->note), ERR_EQUIVOCATION);
}

static bool skips_log_keys_after_gap(void)
{
    (void)skips_log_and_tls_rules();
    repair_case_roster(&c, FIRST_NINE);
    return is_accepted(offer_note(c.roster->note), ERR_EQUIVOCATION);
}

static bool keeps_pending_repairs(void)
{
    const uint64_t others = NODE(5) | NODE(6);
    const struct repair_plan plan = {
        .stage = VAULT, .slot = 1, .replaced = 4, .successor = 7, .members = others, .impostors = others};
    assert_int_equal(offer(repair_case_note(&c, net.envelope, plan)), 0);
    return shelf_find_hash(shelf, DOCUMENT_ENVELOPE, net.envelope->hash)->envelope.repairs.count > 0;
}

static bool drops_unstored(void)
{
    int rc = offer(team_network_root(&net, 2, NULL, 0));
    for (unsigned i = 0; i <= SHELF_RECORDS_MAX; i++) {
        char name[32];
        assert_int_equal(rc, 0);
        (void)snprintf(name, sizeof(name), "shop/s%u", i);
        rc = offer(team_network_record(&net, name, 1, TEAM_FIRST_KEY, KEY_OWNER));
    }
    return is_accepted(rc, ERR_BUSY);
}

static bool follows_clock_resets(void)
{
    struct document status = *c.status;
    status.status.clock_resets++;
    return is_accepted(offer_version(status, KEY_BIT(KEY_STATUS)), ERR_THRESHOLD);
}

/* Only a parsed certificate gives the hash of its key. */
static bool skips_certificates(void)
{
    return !hash_equal(shelf_roster(shelf)->roster.nodes[0].identity_key, c.roster->roster.nodes[0].identity_key);
}

static bool keeps_few_roots(void)
{
    const struct team_line holder = team_network_grant(&net, "shop/", TEAM_HOLDER, MEMBER, KEY_OWNER);
    for (uint64_t version = 2; version <= 4; version++)
        assert_int_equal(offer(team_network_root(&net, version, &holder, 1)), 0);
    return shelf_roots_count(shelf) < 4;
}

static bool trusts_its_store(void)
{
    struct withdrawal withdrawal = {.least_generation = net.envelope->version + 1};
    memcpy(withdrawal.owner, net.envelope->envelope.owner, sizeof(withdrawal.owner));
    memcpy(withdrawal.envelope, net.envelope->envelope.id, sizeof(withdrawal.envelope));
    struct document status = *c.status;
    status.status.withdrawals = &withdrawal;
    status.status.withdrawal_count = 1;
    assert_int_equal(offer_version(status, KEY_BIT(KEY_STATUS)), 0);
    assert_int_equal(offer_note(net.envelope->note), ERR_STALE);

    enum shelf_outcome outcome;
    const struct document *d = NULL;
    return is_accepted(shelf_restore(shelf, net.envelope->note, "store", &outcome, &d, NULL), ERR_STALE);
}

static bool keeps_past_baseline(void)
{
    assert_int_equal(offer_version(*net.inventory, KEY_BIT(KEY_INVENTORY) | KEYS_ROOT), 0);
    assert_non_null(shelf_baseline(shelf, DOCUMENT_INVENTORY));

    struct document root = *net.root;
    root.root.role[ROLE_ROOT] = (struct role_keys){.threshold = 1, .keys = &net.vkey[KEY_OTHER], .count = 1};
    assert_int_equal(offer_version(root, KEYS_ROOT | KEY_BIT(KEY_OTHER)), 0);
    return shelf_baseline(shelf, DOCUMENT_INVENTORY) != NULL;
}

/* ---- the table */

static const enum shelf_user users[] = {SHELF_NODE,  SHELF_NODE_CHECK, SHELF_COMMAND,
                                        SHELF_DEPOT, SHELF_WORKLOAD,   SHELF_TPM_LIST};

struct rule {
    bool (*is_exempt)(void);
    const char *expected; /* an x for each of `users` that is exempt */
};

static bool holds_nothing(void *arg, const struct document *d)
{
    (void)arg, (void)d;
    return false;
}

/* Every user gets the same archive, so that only the user can make a difference. */
static bool try_as(enum shelf_user user, const struct rule *rule)
{
    repair_case_init(&c, &net);
    assert_int_equal(shelf_new(user, NETWORK_NAME, net.root->hash, &shelf), 0);
    shelf_set_archive(shelf, &(struct shelf_archive){.holds = holds_nothing});

    const struct document *const documents[] = {net.root, c.roster, net.inventory, c.policy, c.status};
    for (size_t i = 0; i < COUNT_OF(documents); i++)
        assert_int_equal(offer_note(documents[i]->note), 0);

    const bool is_exempt = rule->is_exempt();
    shelf_free(shelf);
    repair_case_done(&c);
    return is_exempt;
}

static void check_rule(void **state)
{
    const struct rule *rule = *state;
    char found[COUNT_OF(users) + 1] = "";
    for (size_t i = 0; i < COUNT_OF(users); i++)
        found[i] = try_as(users[i], rule) ? 'x' : '-';
    assert_string_equal(found, rule->expected);
}

static void a_shelf_needs_exactly_one_user(void **state)
{
    (void)state;
    struct shelf *s = NULL;
    assert_int_equal(shelf_new(0, NETWORK_NAME, NULL, &s), ERR_INTERNAL);
    assert_int_equal(shelf_new(SHELF_NODE | SHELF_WORKLOAD, NETWORK_NAME, NULL, &s), ERR_INTERNAL);
    assert_null(s);
}

static bool copy_follows_clock_resets(void)
{
    struct shelf *original = shelf;
    assert_int_equal(shelf_copy(original, &shelf), 0);
    shelf_free(original);
    return follows_clock_resets();
}

#define ROW(f, expected)                                                                                               \
    {                                                                                                                  \
        .name = #f, .test_func = check_rule, .initial_state = &(struct rule)                                           \
        {                                                                                                              \
            f, expected                                                                                                \
        }                                                                                                              \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        ROW(may_lack_parts, "--xxx-"),
        ROW(accepts_undone_removal, "-xxxxx"),
        ROW(may_lack_removal_list, "-xxxx-"),
        ROW(skips_log_keys_after_gap, "-xxxxx"),
        ROW(skips_log_and_tls_rules, "-----x"),
        ROW(keeps_pending_repairs, "-xxxx-"),
        ROW(drops_unstored, "-xxxx-"),
        ROW(follows_clock_resets, "---xx-"),
        ROW(copy_follows_clock_resets, "---xx-"),
        ROW(skips_certificates, "----x-"),
        ROW(keeps_few_roots, "----x-"),
        ROW(trusts_its_store, "x----x"),
        ROW(keeps_past_baseline, "x----x"),
        cmocka_unit_test(a_shelf_needs_exactly_one_user),
    };

    network_init(&net);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    network_done(&net);
    return failed;
}
