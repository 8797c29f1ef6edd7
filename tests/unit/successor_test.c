/* successor_test: tests each rule that decides whether a node may take over a slot. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/admission/successor.h"
#include "common/documents/objection.h"
#include "common/documents/roster_successors.h"
#include "common/documents/shelf.h"
#include "tests/lib/repair_case.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BOTH (KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER))

static struct network net;
static struct repair_case c;
static struct document *envelope;
static struct successor_request request; /* n4 gives its slot to n7, which has the same region and operator */
static struct err err;
static bool needs_line; /* most cases are about other rules, so they pass although the roster lacks the line */

static int open_case(void **state)
{
    (void)state;
    repair_case_init(&c, &net);
    needs_line = false;
    envelope = document_ref(net.envelope);
    request = (struct successor_request){.stage = VAULT, .slot = 1, .successor = "n7", .replaced_takes_part = true};
    return 0;
}

static int close_case(void **state)
{
    (void)state;
    document_unref(envelope);
    repair_case_done(&c);
    return 0;
}

static int check(void)
{
    struct document *effective = NULL;
    assert_int_equal(repair_apply(envelope, c.roster, c.status, &effective), 0);
    int rc =
        successor_check(&(struct chain_world){c.policy, effective, c.roster, c.status}, &request, NETWORK_NOW_MS, &err);
    document_unref(effective);
    return rc == ERR_CONFIG && !needs_line ? 0 : rc;
}

#define assert_refused(code, words)                                                                                    \
    do {                                                                                                               \
        assert_int_equal(check(), code);                                                                               \
        assert_non_null(strstr(err.text, words));                                                                      \
    } while (0)

static void the_owner_must_have_signed_an_active_policy_that_allows_it(void **state)
{
    (void)state;
    assert_int_equal(check(), 0);
    struct document *allowing = document_ref(c.policy);
    repair_case_policy(&c, "repair: allowed\n", KEY_BIT(KEY_POLICY));
    assert_refused(ERR_POLICY, "has not signed");
    repair_case_policy(&c, "", BOTH);
    assert_refused(ERR_POLICY, "does not say `repair: allowed`");
    document_unref(c.policy);
    c.policy = allowing;
    assert_refused(ERR_STALE, "the status names version");
}

static void the_status_can_stop_it(void **state)
{
    (void)state;
    struct status *s = &c.status->status;
    static struct withdrawal withdrawal = {.least_generation = 2};
    static struct halt halt = {.policy = "db-policy"};
    s->halts = &halt;
    s->halt_count = 1;
    assert_refused(ERR_HALTED, "halted");
    s->halt_count = 0;
    memcpy(withdrawal.owner, envelope->envelope.owner, sizeof(withdrawal.owner));
    memcpy(withdrawal.envelope, envelope->envelope.id, sizeof(withdrawal.envelope));
    s->withdrawals = &withdrawal;
    s->withdrawal_count = 1;
    assert_int_equal(check(), 0); /* the root role can lift a withdrawal */
    repair_case_status(&c, NODE(7));
    assert_refused(ERR_REVOKED, "n7 is revoked");
    c.status->expires_ms = NETWORK_NOW_MS;
    assert_refused(ERR_EXPIRED, "status has expired");
}

static void a_member_in_service_must_take_part(void **state)
{
    (void)state;
    request.replaced_takes_part = false;
    assert_refused(ERR_CHAIN, "still in service");
    repair_case_status(&c, NODE(4));
    assert_int_equal(check(), 0);
}

static void the_successor_must_pass_the_filters(void **state)
{
    (void)state;
    repair_case_policy(&c, "repair: allowed\nrepair_operators: [op5]\n", BOTH);
    assert_refused(ERR_CHAIN, "repair_operators");
    repair_case_policy(&c, "repair: allowed\nrepair_operators: [op5, op4]\n", BOTH);
    assert_int_equal(check(), 0);
    repair_case_policy(&c, "repair: allowed\nhsm_keys: attested\n", BOTH);
    assert_refused(ERR_CHAIN, "no key attestation");
    (void)snprintf(c.nodes[7].region, sizeof(name_text), "elsewhere");
    repair_case_roster(&c, FIRST_NINE);
    assert_refused(ERR_CHAIN, "does not allow region");
    request.successor = "n20";
    assert_refused(ERR_CHAIN, "not in the roster");
}

static void the_stage_must_stay_diverse(void **state)
{
    (void)state;
    request.successor = "n8";
    assert_refused(ERR_CHAIN, "distinct regions");
    repair_case_policy(&c, "repair: allowed\napart: [{stages: [gate, vault], by: operator}]\n", BOTH);
    request.successor = "n7";
    assert_int_equal(check(), 0);
    repair_case_roster(&c, FIRST_NINE & ~NODE(4));
    assert_refused(ERR_CHAIN, "`apart` forbids");
}

static void no_node_gets_a_second_slot(void **state)
{
    (void)state;
    request.successor = "n1";
    assert_refused(ERR_CHAIN, "another share");
    repair_case_add(&c, &envelope, (struct repair_plan){GATE, 1, 1, 7, .members = NODE(1)});
    assert_refused(ERR_CHAIN, "n1 holds or once held");
    repair_case_add(&c, &envelope, (struct repair_plan){GATE, 1, 7, 8, .members = NODE(7)});
    request.successor = "n7";
    assert_refused(ERR_CHAIN, "n7 holds or once held");
    memcpy(c.nodes[10].seal, c.nodes[1].seal, EC_POINT_LEN);
    repair_case_roster(&c, (FIRST_NINE | NODE(10)) & ~NODE(1));
    request.successor = "n10";
    assert_refused(ERR_CHAIN, "n10 holds or once held");
}

#define FIRST_THIRTEEN (NODE(14) - NODE(1))
#define APART "repair: allowed\napart: [{stages: [gate, vault], by: operator}]\n"

/* n4 of op4 gives its share of the vault to n10. Then n1 of the gate is to be replaced by n7, which also has op4. */
static void hand_over_a_share_of_the_vault(void)
{
    static const unsigned operators[] = {[1] = 1, [2] = 2, [3] = 3, [10] = 10, [11] = 11, [12] = 11, [13] = 13};
    for (unsigned i = 1; i <= 13; i++)
        if (operators[i] != 0)
            (void)snprintf(c.nodes[i].operator_, sizeof(name_text), "op%u", operators[i]);
    repair_case_policy(&c, APART, BOTH);
    repair_case_roster(&c, FIRST_THIRTEEN);
    repair_case_add(&c, &envelope, (struct repair_plan){VAULT, 1, 4, 10, .members = NODE(4) | NODE(5)});
    request.stage = GATE;
}

static int each_roster(void *roster, past_roster_visit visit, void *arg)
{
    (void)visit(arg, ((const struct document *)roster)->note);
    return 0;
}

static void former_holders_stay_apart(void **state)
{
    (void)state;
    hand_over_a_share_of_the_vault();
    assert_refused(ERR_CHAIN, "n4 has had a share of stage vault");
    struct past_nodes past = {.each_roster = each_roster, .source = document_ref(c.roster)};
    repair_case_roster(&c, FIRST_THIRTEEN & ~NODE(4));
    request.successor = "n11";
    assert_refused(ERR_CHAIN, "no past roster says who ran n4");
    request.past = &past;
    assert_int_equal(check(), 0);
    request.successor = "n7";
    assert_refused(ERR_CHAIN, "same operator, op4");
    document_unref(past.source);
}

static void a_holder_in_the_middle_of_several_repairs_counts(void **state)
{
    (void)state;
    hand_over_a_share_of_the_vault();
    request.successor = "n11";
    assert_int_equal(check(), 0);
    repair_case_add(&c, &envelope, (struct repair_plan){VAULT, 1, 10, 12, .members = NODE(10) | NODE(5)});
    repair_case_add(&c, &envelope, (struct repair_plan){VAULT, 1, 12, 13, .members = NODE(12) | NODE(5)});
    assert_refused(ERR_CHAIN, "n12 has had a share of stage vault");
}

static void a_holder_counts_after_the_roster_has_dropped_a_log_key(void **state)
{
    (void)state;
    repair_case_add(&c, &envelope, (struct repair_plan){GATE, 1, 1, 7, .members = NODE(1)});
    repair_case_roster(&c, FIRST_NINE & ~NODE(1));
    c.roster->roster.former_count = 0;
    assert_refused(ERR_CHAIN, "n7 holds or once held");
}

static void need_must_reach_the_policys(void **state)
{
    (void)state;
    envelope->envelope.stages[VAULT].need = 1;
    assert_refused(ERR_POLICY, "the policy requires at least 2");
    envelope->envelope.stages[VAULT].need = 2;
}

static void a_successor_is_reserved_while_it_could_take_its_own_slot(void **state)
{
    (void)state;
    static struct successor_pair pairs[] = {{"n1", "n7"}, {"n4", "n7"}};
    c.roster->roster.successors = pairs;
    c.roster->roster.successor_count = 2;
    assert_refused(ERR_CHAIN, "n7 is reserved for the share of n1");
    c.roster->roster.successors = &pairs[1];
    c.roster->roster.successor_count = 1;
    request.planned = pairs;
    request.planned_count = 1;
    assert_int_equal(check(), 0);
    c.roster->roster.successor_count = 0;
    assert_refused(ERR_CHAIN, "reserved");
    pairs[0] = (struct successor_pair){"n5", "n7"}; /* n7 has the region of n4, so it cannot replace n5 */
    assert_int_equal(check(), 0);
    pairs[0] = (struct successor_pair){"n9", "n7"}; /* n9 has no share */
    assert_int_equal(check(), 0);
}

static void name_successors(struct successor_pair *pairs, size_t count)
{
    needs_line = true;
    c.roster->roster.successors = pairs;
    c.roster->roster.successor_count = count;
}

static void a_line_is_needed_where_stages_could_be_joined(void **state)
{
    (void)state;
    static struct successor_pair pairs[] = {{"n4", "n8"}, {"n4", "n7"}};
    name_successors(pairs, 1);
    assert_refused(ERR_CONFIG, "add `succeeds: [n4]` to node n7");
    name_successors(pairs, 2);
    assert_int_equal(check(), 0);
    name_successors(NULL, 0);
    request.successor = "n4"; /* a rotation */
    assert_int_equal(check(), 0);
}

static void an_operator_replaces_its_own_node_without_a_line(void **state)
{
    (void)state;
    hand_over_a_share_of_the_vault();
    name_successors(NULL, 0);
    request.successor = "n11";
    assert_refused(ERR_CONFIG, "must name n11");
    (void)snprintf(c.nodes[11].operator_, sizeof(name_text), "op1");
    repair_case_roster(&c, FIRST_THIRTEEN);
    name_successors(NULL, 0);
    assert_int_equal(check(), 0);
}

/* n11 and n12 have one operator. n12 may have got the share of n4 in a repair whose record was withheld. */
static void a_line_outlasts_a_revocation_and_another_repair(void **state)
{
    (void)state;
    struct successor_pair pairs[] = {{"n4", "n12"}, {"n1", "n11"}};
    hand_over_a_share_of_the_vault();
    (void)snprintf(c.nodes[6].operator_, sizeof(name_text), "op5"); /* the vault allows only op4 to op6 */
    (void)snprintf(c.nodes[11].operator_, sizeof(name_text), "op6");
    (void)snprintf(c.nodes[12].operator_, sizeof(name_text), "op6");
    repair_case_roster(&c, FIRST_THIRTEEN);
    repair_case_status(&c, NODE(12));
    request.successor = "n11";
    name_successors(pairs, 2);
    assert_refused(ERR_CHAIN, "n12 is to get the share of n4");
    name_successors(&pairs[1], 1);
    assert_int_equal(check(), 0);
}

static void new_nodes_are_paired_within_their_operator_and_keep_their_line(void **state)
{
    (void)state;
    struct document *before = document_ref(c.roster);
    struct successor_pair *pairs = NULL;
    struct arena memory = {.first = NULL};
    struct buf lines;
    size_t count = 0;
    repair_case_roster(&c, (NODE(10) - NODE(4)) | NODE(11) | NODE(14));
    struct document *second = document_ref(c.roster);
    struct roster after = second->roster;
    assert_int_equal(roster_successors_pair(&before->roster, &after, &memory, &pairs, &count, NULL), 0);
    assert_int_equal(roster_successors_inherit(&before->roster, pairs, count, &after, &memory, NULL), 0);

    repair_case_roster(&c, (NODE(10) - NODE(4)) | NODE(11) | NODE(15));
    struct roster later = c.roster->roster;
    const struct successor_pair left_over = {"n3", "n15"};
    assert_true(roster_successors_has(&after, "n1", "n14"));
    assert_int_equal(roster_successors_inherit(&after, &left_over, 1, &later, &memory, NULL), 0);
    buf_init(&lines, NOTE_MAX);
    roster_successors_write(&later, &lines);
    assert_string_equal(buf_cstr(&lines), "# successor: n2 n11\n# successor: n3 n15\n");

    after.count--; /* without n14, the next roster only adds n15, which gets the former node without a successor */
    assert_int_equal(roster_successors_pair(&after, &later, &memory, &pairs, &count, NULL), 0);
    assert_int_equal(count, 1);
    assert_string_equal(pairs->replaced, "n3");
    buf_done(&lines);
    arena_done(&memory);
    document_unref(second);
    document_unref(before);
}

static void it_waits_after_the_consent_except_for_a_rotation(void **state)
{
    (void)state;
    repair_case_policy(&c, "repair: allowed\nrepair_wait_s: 60\n", BOTH);
    name_successors(&(struct successor_pair){"n4", "n7"}, 1);
    request.consent_ms = NETWORK_NOW_MS - 60000;
    assert_int_equal(check(), 0);
    request.consent_ms++;
    assert_refused(ERR_TIME, "time to object");
    request.consent_ms = NETWORK_NOW_MS + 1;
    assert_refused(ERR_TIME, "time to object");
    request.successor = "n4";
    assert_int_equal(check(), 0);
}

static int offer(struct shelf *s, struct bytes note)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    return shelf_offer(s, note, "test", NETWORK_NOW_MS, &outcome, &d, NULL);
}

static void an_objection_lasts_until_the_owner_signs_again(void **state)
{
    (void)state;
    const struct ed25519_signer owner = ed25519_key_signer(net.key[KEY_OWNER]);
    struct ed25519_signer stranger = ed25519_key_signer(net.key[KEY_OTHER]);
    struct shelf *s = NULL;
    struct buf note, forged;
    buf_init(&note, NOTE_MAX);
    buf_init(&forged, NOTE_MAX);
    assert_int_equal(objection_sign(c.policy, net.root, &stranger, &forged, NULL), ERR_POLICY);
    memcpy(stranger.public, owner.public, sizeof(owner.public));
    assert_int_equal(objection_sign(c.policy, net.root, &stranger, &forged, NULL), 0);
    assert_int_equal(objection_sign(c.policy, net.root, &owner, &note, NULL), 0);

    assert_int_equal(shelf_new(SHELF_COMMAND, NETWORK_NAME, net.root->hash, &s), 0);
    assert_int_equal(offer(s, net.root->note), 0);
    assert_int_equal(offer(s, c.policy->note), 0);
    assert_int_equal(offer(s, buf_view(&forged)), ERR_SIGNATURE);
    assert_int_equal(offer(s, buf_view(&note)), 0);
    assert_int_equal(offer(s, c.policy->note), 0);
    document_unref(c.policy);
    c.policy = document_ref(shelf_find(s, DOCUMENT_POLICY, bytes_str("db-policy")));
    assert_refused(ERR_REFUSED, "objects");
    repair_case_policy(&c, "repair: allowed\n", BOTH);
    assert_int_equal(check(), 0);
    shelf_free(s);
    buf_done(&note);
    buf_done(&forged);
}

static void keys_in_tokens_and_hybrid_shares_have_their_own_rules(void **state)
{
    (void)state;
    envelope->envelope.key.use = KEY_USE_SIGN;
    assert_refused(ERR_POLICY, "key in its tokens");
    envelope->envelope.key.use = KEY_USE_NONE;
    envelope->envelope.is_hybrid = true;
    assert_refused(ERR_CHAIN, "ML-KEM");
    envelope->envelope.is_hybrid = false;
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, open_case, close_case)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(the_owner_must_have_signed_an_active_policy_that_allows_it),
        CASE(the_status_can_stop_it),
        CASE(a_member_in_service_must_take_part),
        CASE(the_successor_must_pass_the_filters),
        CASE(the_stage_must_stay_diverse),
        CASE(no_node_gets_a_second_slot),
        CASE(former_holders_stay_apart),
        CASE(a_holder_in_the_middle_of_several_repairs_counts),
        CASE(a_holder_counts_after_the_roster_has_dropped_a_log_key),
        CASE(need_must_reach_the_policys),
        CASE(a_successor_is_reserved_while_it_could_take_its_own_slot),
        CASE(a_line_is_needed_where_stages_could_be_joined),
        CASE(an_operator_replaces_its_own_node_without_a_line),
        CASE(a_line_outlasts_a_revocation_and_another_repair),
        CASE(new_nodes_are_paired_within_their_operator_and_keep_their_line),
        CASE(it_waits_after_the_consent_except_for_a_rotation),
        CASE(an_objection_lasts_until_the_owner_signs_again),
        CASE(keys_in_tokens_and_hybrid_shares_have_their_own_rules),
    };
    network_init(&net);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    network_done(&net);
    return failed;
}
