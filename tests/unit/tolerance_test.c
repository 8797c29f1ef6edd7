/* tolerance_test: the tolerated failures equal those that trying every set of failures and every walk finds. */
#include "common/admission/member_set.h"
#include "common/admission/tolerance.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define NODES 16u
#define RANDOM_NODES 7u
#define ROUNDS 3000u

struct world { /* node i is a member of the first stage if i is below `split`, and otherwise of the second */
    struct roster_node nodes[NODES];
    struct impact_node states[NODES];
    struct envelope_member members[NODES];
    struct envelope_stage stages[2];
    struct envelope_sharing sharing;
    struct policy_stage rules[2];
    struct policy_apart apart;
    struct policy_template template;
    struct document roster, policy, envelope;
    unsigned count, split;
};

static void make(struct world *w, unsigned count, unsigned split)
{
    const size_t stage_count = split < count ? 2 : 1;
    *w = (struct world){.count = count, .split = split};
    for (unsigned i = 0; i < count; i++) {
        w->nodes[i] = (struct roster_node){.roles = NODE_HSM, .seal = {4, (uint8_t)i}};
        (void)snprintf(w->nodes[i].name, sizeof(name_text), "n%u", i);
        memcpy(w->members[i].node, w->nodes[i].name, sizeof(name_text));
        memcpy(w->members[i].seal, w->nodes[i].seal, EC_POINT_LEN);
        w->states[i].serves = true;
    }

    w->stages[0] = (struct envelope_stage){"gate", 1, w->members, .count = split};
    w->stages[1] = (struct envelope_stage){"vault", 1, w->members + split, .count = count - split};
    w->rules[0] = w->rules[1] = (struct policy_stage){.need = 1, .audit = AUDIT_LOCAL};
    w->sharing = (struct envelope_sharing){.stages = w->stages, .stage_count = stage_count};
    w->template = (struct policy_template){.stages = w->rules, .stage_count = stage_count, .apart = &w->apart};

    w->roster.roster = (struct roster){.nodes = w->nodes, .count = count};
    w->policy.policy = (struct policy){.templates = &w->template, .template_count = 1};
    w->envelope.envelope =
        (struct envelope){.sharings = &w->sharing, .sharing_count = 1, .stages = w->stages, .stage_count = stage_count};
}

static struct tolerance ask(const struct world *w, struct tolerance_members *ret)
{
    const struct tolerance_question q = {{&w->roster, NULL, w->states}, &w->policy, .envelope = &w->envelope};
    return tolerance_of_envelope(&q, ret);
}

static void test_the_only_node_of_a_region_is_no_spare(void **state)
{
    static struct world w;
    struct tolerance_members members;
    (void)state;
    make(&w, 4, 4);
    w.stages[0].need = w.rules[0].need = w.rules[0].min_regions = 2;
    for (unsigned i = 0; i < 4; i++)
        strcpy(w.nodes[i].region, i < 3 ? "east" : "west");
    assert_int_equal(ask(&w, NULL).margin, 0);
    assert_non_null(strstr(ask(&w, NULL).why, "2 different regions"));

    w.states[3].serves = false;
    assert_true(ask(&w, &members).margin < 0);
    assert_int_equal(members.lost[0], 8);
    assert_int_equal(members.must_move[0], 0);

    w.roster.roster.count = 3;
    (void)ask(&w, &members);
    assert_int_equal(members.must_move[0], 8);
}

static void test_the_largest_stage_is_counted_exactly(void **state)
{
    static struct world w;
    (void)state;
    make(&w, NODES, NODES);
    w.stages[0].need = w.rules[0].need = w.rules[0].min_regions = 2;
    for (unsigned i = 0; i < NODES; i++)
        strcpy(w.nodes[i].region, i % 2 == 0 ? "east" : "west");
    assert_int_equal(ask(&w, NULL).margin, 7);
}

/* ---- against trying everything */

static unsigned below(unsigned end)
{
    return (unsigned)random() % end;
}

static void make_random(struct world *w)
{
    make(w, RANDOM_NODES, 2 + below(4));
    for (unsigned i = 0; i < w->count; i++) {
        w->nodes[i].region[0] = (char)('a' + below(4));
        w->nodes[i].operator_[0] = (char)('a' + below(4));
        w->states[i] = (struct impact_node){below(12) != 0, .mirror_count = w->count - 1};
    }
    for (unsigned i = 0; i < w->count; i++)
        for (uint32_t k = 0; k < w->count; k++)
            if (k != i && w->states[k].serves && below(12) != 0)
                w->states[i].cosigners[w->states[i].have++] = k;

    for (unsigned s = 0; s < 2; s++) {
        const unsigned need = w->stages[s].need = 1 + below(2);
        w->rules[s] = (struct policy_stage){.need = need,
                                            .min_regions = below(need + 1),
                                            .min_operators = below(need + 1),
                                            .audit = below(3) == 0 ? AUDIT_MAJORITY : AUDIT_LOCAL};
    }
    w->apart = (struct policy_apart){.stage = {0, 1}, .by = TRAIT_OPERATOR};
    w->template.apart_count = below(3) == 0;
    w->template.distinct = below(5) == 0 ? 1u << TRAIT_REGION : 0;
}

static unsigned find_working(const struct world *w, unsigned failed)
{
    unsigned working = 0;
    for (unsigned i = 0; i < w->count; i++) {
        unsigned mirrors = 0;
        for (unsigned k = 0; k < w->states[i].have; k++)
            mirrors += (failed >> w->states[i].cosigners[k] & 1) == 0;
        if (w->states[i].serves && mirrors >= impact_need(&w->states[i], w->rules[i >= w->split].audit))
            working |= 1u << i;
    }
    return working & ~failed;
}

static bool is_walk(const struct world *w, unsigned nodes)
{
    struct member_pool pool = {.template = &w->template, .stage_count = 2};
    for (unsigned i = 0; i < w->count; i++) {
        struct member_pool_stage *stage = &pool.stages[i >= w->split];
        stage->need = w->stages[i >= w->split].need;
        if ((nodes >> i & 1) != 0)
            stage->node[stage->count++] = &w->nodes[i];
    }

    const bool is_complete = pool.stages[0].count == pool.stages[0].need && pool.stages[1].count == pool.stages[1].need;
    return is_complete && member_set_check(&pool, &(struct member_set){{UINT16_MAX, UINT16_MAX}}, NULL) == 0;
}

static int try_everything(const struct world *w)
{
    bool walks[1u << RANDOM_NODES];
    for (unsigned nodes = 0; nodes < 1u << RANDOM_NODES; nodes++)
        walks[nodes] = is_walk(w, nodes);

    int fewest = (int)RANDOM_NODES;
    for (unsigned failed = 0; failed < 1u << RANDOM_NODES; failed++) {
        const unsigned working = find_working(w, failed);
        bool opens = false;
        for (unsigned nodes = working; nodes != 0 && !opens; nodes = (nodes - 1) & working)
            opens = walks[nodes];
        if (!opens && __builtin_popcount(failed) < fewest)
            fewest = __builtin_popcount(failed);
    }
    return fewest - 1;
}

static void test_random_rules_and_links(void **state)
{
    static struct world w;
    unsigned seen = 0;
    (void)state;
    srandom(1);
    for (unsigned round = 0; round < ROUNDS; round++) {
        make_random(&w);
        const int margin = ask(&w, NULL).margin, expected = try_everything(&w);
        assert_int_equal(margin < 0 ? -1 : margin, expected);
        seen |= 1u << (expected + 1);
    }
    assert_int_equal(seen, 15); /* from -1 to 2 */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_only_node_of_a_region_is_no_spare),
        cmocka_unit_test(test_the_largest_stage_is_counted_exactly),
        cmocka_unit_test(test_random_rules_and_links),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
