/* secret_members_test: tests which nodes `secret put` chooses, and the stages of a default policy. Unless a case
 * changes it, node i is in region i % 3 and has its own operator. */
#include "common/admission/member_set.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/analysis/policy_shape.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define NODES_MAX 300
#define POLICIES 30 /* every case is tried with this many policies, because the name orders the nodes */
#define SEED 43u

static struct roster_node nodes[NODES_MAX];
static bool is_up[NODES_MAX], is_attested[NODES_MAX];
static struct policy_stage rules[3];
static struct policy_template templates[2];
static struct document roster, policy, status;
static struct seal_stage stages[STAGES_ALL_MAX];
static size_t stage_count;
static struct err err;

/* The first template has the stages 0 and 1. The second, which is unused at first, has stage 2. */
static void set_up(size_t node_count, unsigned first_need, unsigned second_need)
{
    for (size_t i = 0; i < NODES_MAX; i++) {
        nodes[i] = (struct roster_node){.region = {'r', (char)('0' + i % 3)}, .roles = NODE_HSM, .profile = 1};
        (void)snprintf(nodes[i].name, sizeof(nodes[i].name), "n%zu", i);
        (void)snprintf(nodes[i].operator_, sizeof(nodes[i].operator_), "op%zu", i);
        memcpy(nodes[i].seal, &i, sizeof(i));
        is_up[i] = true;
        is_attested[i] = false;
    }
    rules[0] = (struct policy_stage){.name = "gate", .need = first_need};
    rules[1] = (struct policy_stage){.name = "final", .need = second_need};
    rules[2] = (struct policy_stage){.name = "vault", .need = 3};
    templates[0] = (struct policy_template){.name = "weak", .stages = rules, .stage_count = 2};
    templates[1] = (struct policy_template){.name = "strong", .stages = rules + 2, .stage_count = 1};
    roster.roster = (struct roster){.nodes = nodes, .count = node_count};
    policy.policy = (struct policy){.name = "p", .templates = templates, .template_count = 1};
    status.status = (struct status){.written_level = STATUS_LEVEL};
}

static int choose(uint8_t number, size_t weakest)
{
    const struct members_request request = {.policy = &policy,
                                            .roster = &roster,
                                            .status = &status,
                                            .weakest = weakest,
                                            .is_up = is_up,
                                            .is_attested = is_attested};
    (void)snprintf(policy.policy.name, sizeof(policy.policy.name), "p%u", number);
    return members_choose(&request, stages, &stage_count, &err);
}

/* The nodes' own check of a chain must accept any choice among the members of the first template. */
static void expect_sizes(size_t first, size_t second)
{
    for (uint8_t number = 0; number < POLICIES; number++) {
        struct member_pool pool = {.template = templates, .stage_count = 2};
        assert_int_equal(choose(number, 0), 0);
        assert_int_equal(stages[0].count, first);
        assert_int_equal(stages[1].count, second);
        for (size_t i = 0; i < 2; i++) {
            unsigned up = 0;
            pool.stages[i] = (struct member_pool_stage){.need = stages[i].need, .count = (unsigned)stages[i].count};
            for (size_t k = 0; k < stages[i].count; k++) {
                pool.stages[i].node[k] = roster_find(&roster, bytes_str(stages[i].nodes[k]));
                up += is_up[pool.stages[i].node[k] - nodes];
            }
            assert_true(up >= rules[i].need);
        }
        assert_int_equal(member_pool_check(&pool, LINEUP_ANY, NULL), 0);
    }
}

static void test_spares_are_shared_between_the_stages(void **state)
{
    (void)state;
    set_up(2, 1, 1);
    expect_sizes(1, 1);
    set_up(4, 1, 1);
    expect_sizes(2, 2);
    set_up(4, 1, 2);
    expect_sizes(2, 2);
    set_up(NODES_MAX, 2, 3);
    expect_sizes(2 + MEMBERS_SPARES_MAX, 3 + MEMBERS_SPARES_MAX);
}

static void test_a_stage_leaves_the_nodes_that_another_depends_on(void **state)
{
    static name_text region = "r1";
    (void)state;
    set_up(5, 1, 1);
    rules[1].regions = &region;
    rules[1].region_count = 1;
    expect_sizes(3, 2);
}

static void test_spares_keep_the_rules_on_diversity(void **state)
{
    static struct policy_apart apart = {{0, 1}, TRAIT_REGION};
    (void)state;
    set_up(9, 1, 2);
    rules[1].min_regions = 2;
    expect_sizes(3, 3);
    set_up(9, 1, 1);
    templates[0].apart = &apart;
    templates[0].apart_count = 1;
    expect_sizes(3, 3);
    set_up(NODES_MAX, 1, 2);
    templates[0].distinct = 1u << TRAIT_REGION;
    expect_sizes(3, 2);
}

static void test_nodes_that_are_down_are_only_spares(void **state)
{
    (void)state;
    set_up(4, 1, 1);
    is_up[0] = is_up[2] = false;
    expect_sizes(2, 2);
    is_up[1] = false;
    assert_int_equal(choose(0, 0), ERR_UNAVAILABLE);
}

static void test_revoked_nodes_and_configuration_servers_hold_nothing(void **state)
{
    static struct revocation revoked = {.kind = REVOKED_NODE, .id = "n1"};
    (void)state;
    set_up(4, 1, 1);
    nodes[0].roles = NODE_CONFIG;
    status.status.revocations = &revoked;
    status.status.revocation_count = 1;
    expect_sizes(1, 1);
    rules[0].need = 2;
    assert_int_equal(choose(0, 0), ERR_POLICY);
    assert_non_null(strstr(err.text, "need 3 different HSM nodes, and only 2"));
}

static void test_templates(void **state)
{
    (void)state;
    set_up(4, 1, 1);
    policy.policy.template_count = 2;
    assert_int_equal(choose(0, 0), 0);
    assert_int_equal(stage_count, 3);
    assert_int_equal(stages[2].count, 4);
    assert_int_equal(choose(0, 1), 0);
    assert_int_equal(stage_count, 1);
    assert_string_equal(stages[0].template, "strong");
    rules[2].need = 5;
    assert_int_equal(choose(0, 0), ERR_POLICY);
    assert_non_null(strstr(err.text, "template strong"));
}

static void test_policies_are_spread_over_the_nodes(void **state)
{
    unsigned first_is_n0 = 0;
    (void)state;
    set_up(3, 1, 1);
    for (uint8_t number = 0; number < POLICIES; number++) {
        assert_int_equal(choose(number, 0), 0);
        first_is_n0 += strcmp(stages[0].nodes[0], "n0") == 0;
    }
    assert_in_range(first_is_n0, 3, POLICIES - 10);
}

/* n0 to n3 name an attestation. That of n2 was not verified, and n3 uses the device of n0. */
static void test_attested_stages_get_verified_nodes_on_separate_devices(void **state)
{
    (void)state;
    set_up(6, 2, 1);
    rules[0].hsm_keys = HSM_KEYS_ATTESTED;
    for (size_t i = 0; i < 4; i++) {
        nodes[i].attestation.device[0] = (char)('1' + i % 3);
        is_attested[i] = i != 2;
    }
    expect_sizes(2, 3);
    rules[0].need = 3;
    assert_int_equal(choose(0, 0), ERR_POLICY);
}

static void test_a_node_that_is_down_changes_no_members(void **state)
{
    static struct seal_stage before[2];
    (void)state;
    set_up(12, 1, 2);
    assert_int_equal(choose(0, 0), 0);
    memcpy(before, stages, sizeof(before));
    for (size_t down = 0; down < 12; down++) {
        is_up[down] = false;
        assert_int_equal(choose(0, 0), 0);
        for (size_t i = 0; i < 2; i++)
            for (size_t k = 0; k < before[i].count; k++)
                assert_string_equal(stages[i].nodes[k], before[i].nodes[k]);
        is_up[down] = true;
    }
}

/* ---- the spread, against brute force. stage_of[i] is the stage of node i, or 2 if it is no member. */

enum { REGION = 1, OPERATOR = 2 };

static unsigned random_below(unsigned limit)
{
    static uint32_t state = SEED;
    state = state * 1664525u + 1013904223u;
    return (state >> 16) % limit;
}

static void place(size_t node, unsigned region, unsigned operator_)
{
    (void)snprintf(nodes[node].region, sizeof(nodes[node].region), "r%u", region);
    (void)snprintf(nodes[node].operator_, sizeof(nodes[node].operator_), "op%u", operator_);
}

/* Regions and operators are told apart by their one digit. */
static unsigned survived(const unsigned *stage_of)
{
    unsigned size[3] = {0}, in_region[3][10] = {{0}}, of_operator[3][10] = {{0}}, losses = REGION | OPERATOR;
    for (size_t i = 0; i < roster.roster.count; i++) {
        size[stage_of[i]]++;
        in_region[stage_of[i]][nodes[i].region[1] - '0']++;
        of_operator[stage_of[i]][nodes[i].operator_[2] - '0']++;
    }
    for (size_t stage = 0; stage < 2; stage++)
        for (size_t lost = 0; lost < 10; lost++) {
            if (size[stage] - in_region[stage][lost] < rules[stage].need)
                losses &= OPERATOR;
            if (size[stage] - of_operator[stage][lost] < rules[stage].need)
                losses &= REGION;
        }
    return losses;
}

static bool keeps_operators_apart(const unsigned *stage_of)
{
    for (size_t i = 0; i < roster.roster.count; i++)
        for (size_t k = 0; k < roster.roster.count; k++)
            if (stage_of[i] == 0 && stage_of[k] == 1 && nodes[i].operator_[2] == nodes[k].operator_[2])
                return false;
    return true;
}

/* Both is better than the operators alone, and that is better than the regions alone. */
static unsigned best_by_brute_force(void)
{
    unsigned stage_of[NODES_MAX] = {0}, best = 0;
    while (stage_of[roster.roster.count] == 0) {
        const unsigned losses = survived(stage_of);
        if (losses > best && (templates[0].apart_count == 0 || keeps_operators_apart(stage_of)))
            best = losses;
        for (size_t i = 0; ++stage_of[i] == 3; i++)
            stage_of[i] = 0;
    }
    return best;
}

static unsigned survived_by_choice(void)
{
    unsigned stage_of[NODES_MAX];
    for (size_t i = 0; i < NODES_MAX; i++)
        stage_of[i] = 2;
    for (unsigned i = 0; i < 2; i++)
        for (size_t k = 0; k < stages[i].count; k++)
            stage_of[roster_find(&roster, bytes_str(stages[i].nodes[k])) - nodes] = i;
    return survived(stage_of);
}

static void test_members_survive_what_any_choice_would(void **state)
{
    static struct policy_apart apart = {{0, 1}, TRAIT_OPERATOR};
    unsigned seen[4] = {0};
    (void)state;
    for (unsigned round = 0; round < 300; round++) {
        const unsigned count = 5 + random_below(4), regions = 1 + random_below(4), operators = 2 + random_below(5);
        const unsigned first_need = 1 + random_below(2);
        set_up(count, first_need, 1 + random_below(first_need == 1 ? 3 : 2));
        for (size_t i = 0; i < count; i++) {
            const unsigned region = random_below(regions);
            place(i, region, random_below(operators));
        }
        templates[0].apart = &apart;
        templates[0].apart_count = random_below(4) == 0;
        const unsigned best = best_by_brute_force();
        const unsigned chosen = choose((uint8_t)round, 0) == 0 ? survived_by_choice() : 0;
        if (chosen != best)
            fail_msg("seed %u, round %u: the members survive %u, and the best survive %u", SEED, round, chosen, best);
        seen[best]++;
    }
    for (size_t i = 0; i < 4; i++)
        assert_true(seen[i] >= 10);
}

static void test_a_few_nodes_elsewhere_are_found_in_a_large_roster(void **state)
{
    (void)state;
    set_up(NODES_MAX, 1, 3);
    for (unsigned i = 0; i < NODES_MAX; i++)
        place(i, i < 4, i % 7);
    for (uint8_t number = 0; number < POLICIES; number++) {
        assert_int_equal(choose(number, 0), 0);
        assert_int_equal(survived_by_choice(), REGION | OPERATOR);
        assert_int_equal(stages[1].count, 6); /* with two regions, two spares are too few */
    }
}

static void test_default_policies_fit_the_roster(void **state)
{
    static const struct {
        const char *operators; /* of the HSM nodes. One more node is only a mirror. */
        unsigned needs[2];
        bool separates_operators, survives_node, survives_operator;
    } cases[] = {
        {"1", {1}, false, false, false},     {"12", {1, 1}, true, false, false}, {"111", {2}, false, true, false},
        {"112", {1, 2}, true, false, false}, {"123", {2}, true, true, true},     {"1122", {1, 1}, true, true, false},
        {"1123", {2}, true, true, true},     {"1234", {1, 1}, true, true, true}, {"11123", {2}, true, true, true},
        {"11223", {1, 2}, true, true, true},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const size_t count = strlen(cases[i].operators);
        struct policy_shape shape;
        set_up(count + 1, 1, 1);
        for (size_t k = 0; k < count; k++) {
            place(k, (unsigned)k, (unsigned)(cases[i].operators[k] - '0'));
            nodes[k].roles |= NODE_MIRROR;
        }
        nodes[count].roles = NODE_CONFIG | NODE_MIRROR;
        assert_int_equal(policy_shape_choose(&roster, NULL, &shape, &err), 0);
        assert_memory_equal(shape.needs, cases[i].needs, sizeof(shape.needs));
        assert_int_equal(shape.separates_operators, cases[i].separates_operators);
        assert_int_equal(shape.survives_node, cases[i].survives_node);
        assert_int_equal(shape.survives_operator, cases[i].survives_operator);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_spares_are_shared_between_the_stages),
        cmocka_unit_test(test_a_stage_leaves_the_nodes_that_another_depends_on),
        cmocka_unit_test(test_spares_keep_the_rules_on_diversity),
        cmocka_unit_test(test_nodes_that_are_down_are_only_spares),
        cmocka_unit_test(test_revoked_nodes_and_configuration_servers_hold_nothing),
        cmocka_unit_test(test_templates),
        cmocka_unit_test(test_policies_are_spread_over_the_nodes),
        cmocka_unit_test(test_attested_stages_get_verified_nodes_on_separate_devices),
        cmocka_unit_test(test_a_node_that_is_down_changes_no_members),
        cmocka_unit_test(test_members_survive_what_any_choice_would),
        cmocka_unit_test(test_a_few_nodes_elsewhere_are_found_in_a_large_roster),
        cmocka_unit_test(test_default_policies_fit_the_roster),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
