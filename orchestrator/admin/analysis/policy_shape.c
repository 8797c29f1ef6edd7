/* policy_shape: tries a few shapes with the members that `secret put` would choose for them, and keeps the best. */
#include "orchestrator/admin/analysis/policy_shape.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/cli/description.h"
#include <stdio.h>
#include <stdlib.h>

/* Of two that meet the same aims, the earlier one wins. With three operators and fewer than five nodes, two stages
 * would let one operator either open or destroy a secret, and a single stage that needs two operators does not. */
static const struct policy_shape shapes[] = {
    {.stage_count = 2, .needs = {1, 2}, .separates_operators = true},
    {.stage_count = 2, .needs = {1, 1}, .separates_operators = true},
    {.stage_count = 1, .needs = {2}, .separates_operators = true},
    {.stage_count = 2, .needs = {1, 2}},
    {.stage_count = 2, .needs = {1, 1}},
    {.stage_count = 1, .needs = {2}},
};
static const struct document no_status;
static const struct policy_shape one_node = {.stage_count = 1, .needs = {1}};

static unsigned min_operators(const struct policy_shape *shape, size_t stage)
{
    return shape->separates_operators && shape->needs[stage] > 1 ? 2 : 0;
}

static bool has_apart(const struct policy_shape *shape)
{
    return shape->separates_operators && shape->needs[shape->stage_count - 1] == 1;
}

/* Sets the shape's is_confirmed and survives_ members. Errors: ERR_POLICY if the roster has too few nodes for it,
 * ERR_NOMEM. */
static int try_shape(struct members_request request, struct seal_stage *members, struct policy_shape *shape)
{
    struct policy_stage stages[POLICY_SHAPE_STAGES_MAX];
    struct policy_apart apart = {.stage = {0, 1}, .by = TRAIT_OPERATOR};
    struct policy_template template = {
        .stages = stages, .stage_count = shape->stage_count, .apart = &apart, .apart_count = has_apart(shape)};
    const struct document policy = {
        .policy = {.templates = &template, .template_count = 1, .stages = stages, .stage_count = shape->stage_count}};
    size_t count = 0;

    shape->is_confirmed = members_count_nodes(&request.roster->roster, NODE_MIRROR) > 1;
    for (size_t i = 0; i < shape->stage_count; i++)
        stages[i] = (struct policy_stage){.need = shape->needs[i],
                                          .min_operators = min_operators(shape, i),
                                          .audit = shape->is_confirmed ? AUDIT_CONFIRMED : AUDIT_LOCAL};
    request.policy = &policy;
    TRY(members_choose(&request, members, &count, &(struct err){0}));

    shape->survives_node = members_count_spares(&request, members, count).margin > 0;
    shape->survives_operator = true;
    for (const struct seal_stage *s = members; s < members + count; s++)
        shape->survives_operator &= members_largest_group(request.roster, s, TRAIT_OPERATOR) <= s->count - s->need;
    return 0;
}

static unsigned score(const struct policy_shape *shape)
{
    return 1u + 4u * shape->separates_operators + 2u * shape->survives_node + shape->survives_operator;
}

int policy_shape_choose(const struct document *roster, const struct document *status, struct policy_shape *ret,
                        struct err *err)
{
    const struct members_request request = {.roster = roster, .status = status != NULL ? status : &no_status};
    struct seal_stage *members = alloc_zeroed(STAGES_ALL_MAX, sizeof(*members));
    struct policy_shape best = one_node;
    unsigned best_score = 0;
    int rc = 0;

    for (size_t i = 0; rc != ERR_NOMEM && i < COUNT_OF(shapes); i++) {
        struct policy_shape shape = shapes[i];
        rc = try_shape(request, members, &shape);
        if (rc == 0 && score(&shape) > best_score) {
            best = shape;
            best_score = score(&shape);
        }
    }
    free(members);

    if (rc == ERR_NOMEM)
        return err_nomem(err);
    best.is_confirmed = members_count_nodes(&roster->roster, NODE_MIRROR) > 1;
    *ret = best;
    return 0;
}

struct policy_shape policy_shape_for_keys(const struct policy_shape *chosen)
{
    const bool has_one_node = chosen->stage_count == 1 && chosen->needs[0] == 1;
    return (struct policy_shape){
        .stage_count = has_one_node ? 1 : 2, .needs = {1, 1}, .is_confirmed = chosen->is_confirmed};
}

bool policy_shape_is_better(const struct policy_shape *chosen, const struct policy_shape *other,
                            const struct document *roster)
{
    struct seal_stage *members = alloc_zeroed(STAGES_ALL_MAX, sizeof(*members));
    struct policy_shape tried = *other;
    const int rc = try_shape((struct members_request){.roster = roster, .status = &no_status}, members, &tried);
    free(members);
    return rc == 0 && score(chosen) > score(&tried);
}

bool policy_shape_is_safe(const struct policy_shape *shape)
{
    return shape->separates_operators && shape->survives_node && shape->survives_operator;
}

void policy_shape_warn(const struct policy_shape *shape, const char *policy)
{
    struct description flaws = {""};
    if (!shape->separates_operators)
        description_add(&flaws, "", "one operator's nodes are enough to open its secrets");
    if (!shape->survives_node)
        description_add(&flaws, ", and ", "the failure of one node closes its secrets");
    else if (!shape->survives_operator)
        description_add(&flaws, ", and ", "the loss of one operator closes its secrets");

    if (!policy_shape_is_safe(shape))
        (void)fprintf(stderr, "enfilade: warning: the roster is too small for policy %s: %s. A safe default needs %s\n",
                      policy, flaws.text, POLICY_SHAPE_SAFE_NETWORK);
}

void policy_shape_write_head(const struct policy_shape *shape, struct buf *out)
{
    if (has_apart(shape))
        buf_str(out, "apart: [{stages: [gate, vault], by: operator}]\n");
    buf_str(out, "stages:\n");
}

void policy_shape_write_stage(const struct policy_shape *shape, size_t stage, struct buf *out)
{
    buf_printf(out, "  - name: %s\n    need: %u\n", stage + 1 < shape->stage_count ? "gate" : "vault",
               shape->needs[stage]);
    if (min_operators(shape, stage) > 0)
        buf_printf(out, "    min_operators: %u\n", min_operators(shape, stage));
    buf_printf(out, "    audit: %s\n", shape->is_confirmed ? "confirmed" : "local");
}

bool policy_shape_apply(const struct policy_shape *shape, json_t *first, json_t *last, json_t *rules)
{
    CLEANUP(buf_done) struct buf text = {.max = DOCUMENT_MAX};
    policy_shape_write_head(shape, &text);
    for (size_t i = 0; i < shape->stage_count; i++)
        policy_shape_write_stage(shape, i, &text);

    json_auto_t *keys = buf_ok(&text) ? policy_body_tree(buf_view(&text)) : NULL;
    for (size_t i = 0; i < shape->stage_count; i++) {
        json_t *stage = json_array_get(json_object_get(keys, "stages"), i);
        if (json_object_set(stage, "factors", i + 1 < shape->stage_count ? first : last) != 0)
            return false;
    }

    (void)json_object_del(rules, "apart");
    (void)json_object_del(rules, "stages");
    return json_object_update(rules, keys) == 0;
}
