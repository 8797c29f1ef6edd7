/* member_set: the rules for members that serve together, and a depth-first search under the same rules. */
#include "common/admission/member_set.h"
#include "common/admission/rules.h"
#include <string.h>

struct post {
    size_t stage;
    const struct roster_node *node;
};

static size_t seats_of(const struct member_pool *p, const struct member_set *l, struct post ret[STAGE_MAX * SLOT_MAX])
{
    size_t count = 0;
    for (size_t s = 0; s < p->stage_count; s++)
        for (unsigned m = 0; m < p->stages[s].count; m++)
            if (l == NULL || member_set_has(l, s, m))
                ret[count++] = (struct post){s, p->stages[s].node[m]};
    return count;
}

static int together(const struct member_pool *p, const struct post *a, const struct post *b, struct err *err)
{
    return rules_check_pair(p->template, a->stage, a->node, b->stage, b->node, err);
}

static int check_diverse(const struct member_pool *p, size_t stage, const struct post *seats, size_t count,
                         struct err *err)
{
    const struct roster_node *nodes[SLOT_MAX] = {NULL};
    size_t own = 0;
    for (size_t i = 0; i < count; i++)
        if (seats[i].stage == stage)
            nodes[own++] = seats[i].node;
    return rules_diverse(&p->template->stages[stage], nodes, own, p->stages[stage].need, err);
}

int member_set_check(const struct member_pool *p, const struct member_set *l, struct err *err)
{
    struct post seats[STAGE_MAX * SLOT_MAX];
    size_t count = seats_of(p, l, seats);
    for (size_t s = 0; s < p->stage_count; s++)
        TRY(check_diverse(p, s, seats, count, err));
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < i; k++)
            TRY(together(p, &seats[k], &seats[i], err));
    return 0;
}

int member_pool_check(const struct member_pool *p, enum chain_lineup kind, struct err *err)
{
    struct post seats[STAGE_MAX * SLOT_MAX];
    size_t count = seats_of(p, NULL, seats), first = kind == LINEUP_ANY ? 0 : p->stage_count - 1;
    for (size_t s = first; s < p->stage_count; s++)
        TRY(check_diverse(p, s, seats, count, err));
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < i; k++) {
            bool may_meet = seats[k].stage != seats[i].stage || p->stages[seats[i].stage].need > 1;
            TRY(seats[k].stage >= first && may_meet ? together(p, &seats[k], &seats[i], err)
                                                    : rules_check_different_nodes(seats[k].node, seats[i].node, err));
        }
    return 0;
}

/* ---- the search */

struct search {
    const struct member_pool *pool;
    const struct member_candidates *offers;
    const unsigned *least;
    uint64_t budget_ms, stage_ms[STAGE_MAX]; /* of the members taken */
    uint64_t floor_ms[STAGE_MAX];            /* that any choice takes */
    struct member_set taken;
    struct post seats[STAGE_MAX * SLOT_MAX]; /* the same, by stage */
    size_t count, total, deepest;            /* total: of a complete lineup */
    unsigned steps;
};

static unsigned different(const struct post *seats, size_t count, enum trait trait)
{
    unsigned found = 0;
    for (size_t i = 0; i < count; i++) {
        size_t k = 0;
        while (strcmp(rules_trait(seats[k].node, trait), rules_trait(seats[i].node, trait)) != 0)
            k++;
        found += k == i;
    }
    return found;
}

static bool fits(const struct search *s, const struct post *seat)
{
    for (size_t i = 0; i < s->count; i++)
        if (together(s->pool, &s->seats[i], seat, NULL) != 0)
            return false;
    return true;
}

/* Could the seats that are still empty bring the variety that is missing? `own` are taken in this stage. */
static bool may_vary(const struct search *s, size_t stage, unsigned own)
{
    for (enum trait t = 0; t < TRAIT_COUNT; t++) {
        unsigned in_stage = rules_min_distinct(&s->pool->template->stages[stage], t);
        if (different(s->seats + s->count - own, own, t) + s->pool->stages[stage].need - own < in_stage)
            return false;
        if (s->least[t] > 0 && different(s->seats, s->count, t) + s->total - s->count < s->least[t])
            return false;
    }
    return true;
}

/* Has every stage from `first` on enough members that fit those taken, and have all these enough variety? It spares
 * the search all choices in the stages between. */
static bool may_finish(struct search *s, size_t first)
{
    size_t count = s->count; /* those that fit stand behind the taken ones for a moment */
    for (size_t stage = first; stage < s->pool->stage_count; stage++) {
        size_t before = count;
        for (unsigned i = 0; i < s->offers[stage].count; i++) {
            s->seats[count] = (struct post){stage, s->pool->stages[stage].node[s->offers[stage].member[i]]};
            count += fits(s, &s->seats[count]);
        }
        bool enough = count - before >= s->pool->stages[stage].need;
        for (enum trait t = 0; t < TRAIT_COUNT; t++)
            enough = enough && different(s->seats + before, count - before, t) >=
                                   rules_min_distinct(&s->pool->template->stages[stage], t);
        if (!enough) {
            s->deepest = stage > s->deepest ? stage : s->deepest;
            return false;
        }
    }
    for (enum trait t = 0; t < TRAIT_COUNT; t++) {
        size_t wanted = (s->pool->template->distinct & 1u << t) != 0 && s->total > s->least[t] ? s->total : s->least[t];
        if (wanted > 0 && different(s->seats, count, t) < wanted)
            return false;
    }
    return true;
}

static bool is_in_time(const struct search *s)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < s->pool->stage_count; i++)
        sum += s->stage_ms[i] > s->floor_ms[i] ? s->stage_ms[i] : s->floor_ms[i];
    return s->budget_ms == 0 || sum <= s->budget_ms;
}

/* As deep as a lineup has members: 240 at most. */
static bool descend(struct search *s, size_t stage, unsigned own, unsigned next)
{
    const struct member_pool_stage *from = &s->pool->stages[stage];
    const struct member_candidates *offer = &s->offers[stage];
    const uint64_t before_ms = s->stage_ms[stage];
    if (own == from->need)
        return stage + 1 == s->pool->stage_count || (may_finish(s, stage + 1) && descend(s, stage + 1, 0, 0));
    s->deepest = stage > s->deepest ? stage : s->deepest;
    for (unsigned i = next; i + from->need - own <= offer->count && ++s->steps <= MEMBER_SET_STEPS_MAX; i++) {
        uint16_t bit = (uint16_t)(1u << offer->member[i]);
        const struct post seat = {stage, from->node[offer->member[i]]};
        if (!fits(s, &seat))
            continue;
        s->seats[s->count++] = seat;
        s->taken.members[stage] |= bit;
        s->stage_ms[stage] = member_set_add_latency(&s->pool->template->stages[stage], before_ms, offer->latency_ms[i]);
        if (is_in_time(s) && may_vary(s, stage, own + 1) && descend(s, stage, own + 1, i + 1))
            return true;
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
    return visit_ms > so_far_ms ? visit_ms : so_far_ms;
}

/* With its `need` quickest members. */
static uint64_t floor_of(const struct policy_stage *stage, unsigned need, const struct member_candidates *offer)
{
    uint64_t ms = 0;
    for (unsigned i = 0; i < offer->count; i++) {
        unsigned quicker = 0;
        for (unsigned k = 0; k < offer->count; k++)
            quicker +=
                offer->latency_ms[k] < offer->latency_ms[i] || (offer->latency_ms[k] == offer->latency_ms[i] && k < i);
        if (quicker < need)
            ms = member_set_add_latency(stage, ms, offer->latency_ms[i]);
    }
    return ms;
}

int member_set_find(const struct member_pool *p, const struct member_candidates offers[], const struct needs *needs,
                    struct member_set *ret, struct err *err)
{
    struct search s = {.pool = p, .offers = offers, .least = needs->least, .budget_ms = needs->latency_ms};
    for (size_t i = 0; i < p->stage_count; i++) {
        s.total += p->stages[i].need;
        s.floor_ms[i] = s.budget_ms > 0 ? floor_of(&p->template->stages[i], p->stages[i].need, &offers[i]) : 0;
    }
    if (may_finish(&s, 0) && descend(&s, 0, 0, 0)) {
        *ret = s.taken;
        return 0;
    }
    if (s.steps > MEMBER_SET_STEPS_MAX)
        return err_set(err, ERR_FULL,
                       "no members that can stand together were found in %u steps; write a chain by hand",
                       MEMBER_SET_STEPS_MAX);
    return err_set(err, ERR_UNAVAILABLE, "stage %s: no %u of its members can stand together as the policy wants",
                   p->template->stages[s.deepest].name, p->stages[s.deepest].need);
}
