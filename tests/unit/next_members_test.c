/* next_members_test: tests which node replaces a lost member. The envelope needs 2 of n0, n1 and n2; n3 and n4 are
 * spare. */
#include "common/walk/derive.h"
#include "orchestrator/admin/commands/secret/reseal/next_members.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define ENVELOPES 40

static struct roster_node nodes[5];
static struct envelope_member sealed[3];
static struct envelope_stage stage = {"gate", 2, sealed, 3, .pin.count = 0};
static struct policy_stage rules;
static struct document roster, policy, envelope, status;
static struct member_overrides wishes;
static struct next_members members;

static int set_up(void **state)
{
    (void)state;
    for (uint8_t i = 0; i < 5; i++) {
        char digit = (char)('0' + i);
        nodes[i] = (struct roster_node){
            .name = {'n', digit}, .region = {'r', digit}, .roles = NODE_HSM, .profile = 1, .seal = {i}};
        if (i < 3)
            sealed[i] = (struct envelope_member){.node = {'n', digit}, .profile = 1, .seal = {i}};
    }
    rules = (struct policy_stage){.name = "gate", .min_regions = 2};
    roster.roster = (struct roster){.nodes = nodes + 1, .count = 4}; /* n0 has left */
    static struct policy_template only = {.stages = &rules, .stage_count = 1};
    static struct envelope_sharing sharing = {.stages = &stage, .stage_count = 1};
    policy.policy = (struct policy){.stages = &rules, .stage_count = 1, .templates = &only, .template_count = 1};
    envelope.envelope = (struct envelope){.stages = &stage, .stage_count = 1, .sharings = &sharing, .sharing_count = 1};
    status.status.halt_count = wishes.count = 0;
    return 0;
}

/* For how many envelopes are these the changes? */
static unsigned chosen(const char *changes)
{
    const struct chain_world w = {&policy, &envelope, &roster, &status};
    unsigned count = 0;
    for (unsigned i = 0; i < ENVELOPES; i++) {
        (void)snprintf(envelope.name, sizeof(envelope.name), "%032x", i);
        assert_int_equal(next_members_choose(&w, &wishes, &members, NULL), 0);
        count += strcmp(members.changes, changes) == 0;
    }
    return count;
}

static void test_all_envelopes_get_the_same_successor(void **state)
{
    (void)state;
    assert_true(chosen("n0 by n3") == ENVELOPES || chosen("n0 by n4") == ENVELOPES);
}

static void test_the_successor_lets_the_stage_survive_an_operator(void **state)
{
    for (size_t better = 3; better <= 4; better++) {
        set_up(state);
        for (size_t i = 0; i < 5; i++)
            nodes[i].operator_[0] = (char)('0' + (i == 1 || i == better ? i : 2));
        assert_int_equal(chosen(better == 3 ? "n0 by n3" : "n0 by n4"), ENVELOPES);
    }
}

static void test_regions_stay_distinct(void **state)
{
    (void)state;
    nodes[3].region[1] = '1';
    assert_int_equal(chosen("n0 by n4"), ENVELOPES);
}

static void test_a_halted_node_stays_but_does_not_join(void **state)
{
    static struct halt halts[] = {{.node = "n1"}, {.node = "n3"}};
    (void)state;
    status.status = (struct status){.halts = halts, .halt_count = 2};
    assert_int_equal(chosen("n0 by n4"), ENVELOPES);
}

static void test_a_share_leaves_the_tokens_only_by_name(void **state)
{
    (void)state;
    nodes[3].profile = DERIVE_PROFILE_HOST;
    assert_int_equal(chosen("n0 by n4"), ENVELOPES);
    wishes.at[wishes.count++] = (struct member_override){"n0", "n3", false};
    assert_int_equal(chosen("n0 by n3"), ENVELOPES);
}

static void test_a_rotated_node_stays(void **state)
{
    (void)state;
    roster.roster.nodes = nodes;
    assert_int_equal(chosen(""), ENVELOPES);
    assert_true(next_members_match(&members, &envelope, &roster));
    nodes[1].seal[0] = 9;
    nodes[2].profile = DERIVE_PROFILE_HOST;
    assert_int_equal(chosen("n1 with its new key, n2 with its new key of profile 4"), ENVELOPES);
    assert_false(next_members_match(&members, &envelope, &roster));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_all_envelopes_get_the_same_successor, set_up),
        cmocka_unit_test_setup(test_the_successor_lets_the_stage_survive_an_operator, set_up),
        cmocka_unit_test_setup(test_regions_stay_distinct, set_up),
        cmocka_unit_test_setup(test_a_halted_node_stays_but_does_not_join, set_up),
        cmocka_unit_test_setup(test_a_share_leaves_the_tokens_only_by_name, set_up),
        cmocka_unit_test_setup(test_a_rotated_node_stays, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
