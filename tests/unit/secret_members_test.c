/* secret_members_test: tests which nodes `secret put` chooses. Node i is in region i % 3, and has its own operator. */
#include "common/admission/member_set.h"
#include "orchestrator/admin/commands/secret/members.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define NODES_MAX 300
#define SECRETS 30 /* every case is tried with this many ids, because the id orders the nodes */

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
    status.status = (struct status){.level = LEVEL_ONLINE};
}

static int choose(uint8_t secret, size_t weakest)
{
    const uint8_t id[ENVELOPE_ID_LEN] = {secret};
    const struct members_request request = {&policy, &roster, &status, weakest, id, is_up, NULL, is_attested};
    return members_choose(&request, stages, &stage_count, &err);
}

/* The nodes' own check of a chain must accept any choice among the members of the first template. */
static void expect_sizes(size_t first, size_t second)
{
    for (uint8_t secret = 0; secret < SECRETS; secret++) {
        struct member_pool pool = {.template = templates, .stage_count = 2};
        assert_int_equal(choose(secret, 0), 0);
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

static void test_secrets_are_spread_over_the_nodes(void **state)
{
    unsigned first_is_n0 = 0;
    (void)state;
    set_up(3, 1, 1);
    for (uint8_t secret = 0; secret < SECRETS; secret++) {
        assert_int_equal(choose(secret, 0), 0);
        first_is_n0 += strcmp(stages[0].nodes[0], "n0") == 0;
    }
    assert_in_range(first_is_n0, 3, SECRETS - 10);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_spares_are_shared_between_the_stages),
        cmocka_unit_test(test_a_stage_leaves_the_nodes_that_another_depends_on),
        cmocka_unit_test(test_spares_keep_the_rules_on_diversity),
        cmocka_unit_test(test_nodes_that_are_down_are_only_spares),
        cmocka_unit_test(test_revoked_nodes_and_configuration_servers_hold_nothing),
        cmocka_unit_test(test_templates),
        cmocka_unit_test(test_secrets_are_spread_over_the_nodes),
        cmocka_unit_test(test_attested_stages_get_verified_nodes_on_separate_devices),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
