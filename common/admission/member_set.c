/* member_set: the checks on a set of members, and a depth-first search that applies the same rules. */
#include "common/admission/member_set.h"
#include "common/admission/rules.h"
#include "common/base/minmax.h"
#include <string.h>

struct member {
    size_t stage;
    const struct roster_node *node;
};

static size_t list_members(const struct member_pool *p, const struct member_set *set,
                           struct member ret[STAGE_MAX * SLOT_MAX])
{
    size_t count = 0;
    for (size_t s = 0; s < p->stage_count; s++)
        for (unsigned m = 0; m < p->stages[s].count; m++)
            if (set == NULL || member_set_has(set, s, m))
                ret[count++] = (struct member){s, p->stages[s].node[m]};
    return count;
}

static int check_pair(const struct member_pool *p, const struct member *a, const struct member *b, struct err *err)
{
    return rules_check_pair(p->template, a->stage, a->node, b->stage, b->node, err);
}

static int check_diverse(const struct member_pool *p, size_t stage, const struct member *chosen, size_t count,
                         struct err *err)
{
    const struct roster_node *nodes[SLOT_MAX] = {NULL};
    size_t own = 0;
    for (size_t i = 0; i < count; i++)
        if (chosen[i].stage == stage)
            nodes[own++] = chosen[i].node;
    return rules_diverse(&p->template->stages[stage], nodes, own, p->stages[stage].need, err);
}

int member_set_check(const struct member_pool *p, const struct member_set *set, struct err *err)
{
    struct member chosen[STAGE_MAX * SLOT_MAX];
    size_t count = list_members(p, set, chosen);

    for (size_t s = 0; s < p->stage_count; s++)
        TRY(check_diverse(p, s, chosen, count, err));

    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < i; k++)
            TRY(check_pair(p, &chosen[k], &chosen[i], err));
    return 0;
}

int member_pool_check(const struct member_pool *p, enum chain_lineup kind, struct err *err)
{
    struct member chosen[STAGE_MAX * SLOT_MAX];
    size_t count = list_members(p, NULL, chosen);

    /* With LINEUP_JUDGED, later nodes check the members that a walk has used. None comes after the last stage. */
    size_t first = kind == LINEUP_ANY ? 0 : p->stage_count - 1;
    for (size_t s = first; s < p->stage_count; s++)
        TRY(check_diverse(p, s, chosen, count, err));

    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < i; k++) {
            bool can_serve_together = chosen[k].stage != chosen[i].stage || p->stages[chosen[i].stage].need > 1;
            if (chosen[k].stage >= first && can_serve_together)
                TRY(check_pair(p, &chosen[k], &chosen[i], err));
            else
                TRY(rules_check_different_nodes(chosen[k].node, chosen[i].node, err));
        }
    return 0;
}

/* ---- the search */

struct search {
    const struct member_pool *pool;
    const struct member_candidates *candidates;
    const unsigned *least;
    uint64_t budget_ms, stage_ms[STAGE_MAX]; /* stage_ms: with the members chosen so far */
    uint64_t floor_ms[STAGE_MAX];            /* the least that any choice would take */
    struct member_set taken;
    struct member chosen[STAGE_MAX * SLOT_MAX]; /* the members of `taken`, ordered by stage */
    size_t count, total, deepest;               /* total: the size of a complete set */
    unsigned steps;
};

static unsigned count_distinct(const struct member *chosen, size_t count, enum trait trait)
{
    unsigned found = 0;
    for (size_t i = 0; i < count; i++) {
        size_t k = 0;
        while (!str_equal(rules_trait(chosen[k].node, trait), rules_trait(chosen[i].node, trait)))
            k++;
        found += k == i;
    }
    return found;
}

static bool fits(const struct search *s, const struct member *next_member)
{
    for (size_t i = 0; i < s->count; i++)
        if (check_pair(s->pool, &s->chosen[i], next_member, NULL) != 0)
            return false;
    return true;
}

/* Returns whether the remaining members could still provide the required diversity. `own` members of this stage are
 * already chosen. */
static bool can_reach_diversity(const struct search *s, size_t stage, unsigned own)
{
    for (enum trait t = 0; t < TRAIT_COUNT; t++) {
        unsigned in_stage = rules_min_distinct(&s->pool->template->stages[stage], t);
        if (count_distinct(s->chosen + s->count - own, own, t) + s->pool->stages[stage].need - own < in_stage)
            return false;
        if (s->least[t] > 0 && count_distinct(s->chosen, s->count, t) + s->total - s->count < s->least[t])
            return false;
    }
    return true;
}

/* Returns whether every stage from `first` on has enough candidates that are compatible with the chosen members, and
 * whether these are diverse enough. This prunes the search before it tries all choices in the stages between. */
static bool can_complete(struct search *s, size_t first)
{
    size_t count = s->count; /* compatible candidates are appended to s->chosen temporarily */
    for (size_t stage = first; stage < s->pool->stage_count; stage++) {
        size_t before = count;
        for (unsigned i = 0; i < s->candidates[stage].count; i++) {
            s->chosen[count] = (struct member){stage, s->pool->stages[stage].node[s->candidates[stage].member[i]]};
            count += fits(s, &s->chosen[count]);
        }

        bool enough = count - before >= s->pool->stages[stage].need;
        for (enum trait t = 0; t < TRAIT_COUNT; t++)
            enough = enough && count_distinct(s->chosen + before, count - before, t) >=
                                   rules_min_distinct(&s->pool->template->stages[stage], t);
        if (!enough) {
            s->deepest = max_u64(s->deepest, stage);
            return false;
        }
    }

    for (enum trait t = 0; t < TRAIT_COUNT; t++) {
        size_t wanted = s->least[t];
        if ((s->pool->template->distinct & 1u << t) != 0 && s->total > wanted)
            wanted = s->total;
        if (wanted > 0 && count_distinct(s->chosen, count, t) < wanted)
            return false;
    }
    return true;
}

static bool is_within_budget(const struct search *s)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < s->pool->stage_count; i++)
        sum += max_u64(s->stage_ms[i], s->floor_ms[i]);
    return s->budget_ms == 0 || sum <= s->budget_ms;
}

/* Completes the set. `own` members of this stage are chosen, and `next` is the first candidate that is still to be
 * tried. The recursion is as deep as a set has members, which is at most 240. */
static bool descend(struct search *s, size_t stage, unsigned own, unsigned next)
{
    const struct member_pool_stage *from = &s->pool->stages[stage];
    const struct member_candidates *candidates = &s->candidates[stage];
    const uint64_t before_ms = s->stage_ms[stage];
    if (own == from->need)
        return stage + 1 == s->pool->stage_count || (can_complete(s, stage + 1) && descend(s, stage + 1, 0, 0));

    s->deepest = max_u64(s->deepest, stage);
    for (unsigned i = next; i + from->need - own <= candidates->count; i++) {
        s->steps++;
        if (s->steps > MEMBER_SET_STEPS_MAX)
            return false;

        uint16_t bit = (uint16_t)(1u << candidates->member[i]);
        const struct member next_member = {stage, from->node[candidates->member[i]]};
        if (!fits(s, &next_member))
            continue;

        s->chosen[s->count++] = next_member;
        s->taken.members[stage] |= bit;
        s->stage_ms[stage] =
            member_set_add_latency(&s->pool->template->stages[stage], before_ms, candidates->latency_ms[i]);
        if (is_within_budget(s) && can_reach_diversity(s, stage, own + 1) && descend(s, stage, own + 1, i + 1))
            return true;

        /* No complete set has this member, so take it out again. */
        s->stage_ms[stage] = before_ms;
        s->taken.members[stage] &= (uint16_t)~bit;
        s->count--;
    }
    return false;
}

uint64_t member_set_add_latency(const struct policy_stage *stage, uint64_t so_far_ms, uint64_t visit_ms)
{
    if (stage->order == ORDER_IN_TURN)
        return so_far_ms + visit_ms;
    return max_u64(visit_ms, so_far_ms);
}

/* Returns the duration of a stage with its `need` fastest candidates. */
static uint64_t min_stage_latency(const struct policy_stage *stage, unsigned need,
                                  const struct member_candidates *candidates)
{
    uint64_t ms = 0;
    const uint64_t *latency_ms = candidates->latency_ms;
    for (unsigned i = 0; i < candidates->count; i++) {
        unsigned faster = 0;
        for (unsigned k = 0; k < candidates->count; k++)
            faster += latency_ms[k] < latency_ms[i] || (latency_ms[k] == latency_ms[i] && k < i);
        if (faster < need)
            ms = member_set_add_latency(stage, ms, latency_ms[i]);
    }
    return ms;
}

int member_set_find(const struct member_pool *p, const struct member_candidates candidates[], const struct needs *needs,
                    struct member_set *ret, struct err *err)
{
    struct search s = {.pool = p, .candidates = candidates, .least = needs->least, .budget_ms = needs->latency_ms};
    for (size_t i = 0; i < p->stage_count; i++) {
        s.total += p->stages[i].need;
        s.floor_ms[i] =
            s.budget_ms > 0 ? min_stage_latency(&p->template->stages[i], p->stages[i].need, &candidates[i]) : 0;
    }

    if (can_complete(&s, 0) && descend(&s, 0, 0, 0)) {
        *ret = s.taken;
        return 0;
    }

    if (s.steps > MEMBER_SET_STEPS_MAX)
        return err_set(err, ERR_FULL, "no valid set of members was found in %u steps; write a chain by hand",
                       MEMBER_SET_STEPS_MAX);
    return err_set(err, ERR_UNAVAILABLE, "stage %s: no %u of its members can serve together under the policy's rules",
                   p->template->stages[s.deepest].name, p->stages[s.deepest].need);
}
