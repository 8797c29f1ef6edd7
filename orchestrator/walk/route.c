/* route: a bounded search for a set of members that includes one from every dispute. */
#include "orchestrator/walk/route.h"
#include <assert.h>

#define SEARCH_STEPS_MAX 20000u

_Static_assert(SLOT_MAX <= 16, "a stage's members are the bits of a uint16_t");

static const struct route_set empty_set;

bool route_has(const struct route_set *s, unsigned stage, unsigned member)
{
    return (s->members[stage] & 1u << member) != 0;
}

static void put(struct route_set *s, unsigned stage, unsigned member)
{
    s->members[stage] |= (uint16_t)(1u << member);
}

static bool intersect(const struct route_set *a, const struct route_set *b)
{
    for (unsigned stage = 0; stage < STAGE_MAX; stage++)
        if ((a->members[stage] & b->members[stage]) != 0)
            return true;
    return false;
}

/* ---- during a walk */

void route_add(struct route *r, unsigned need, unsigned count)
{
    assert(r->stage_count < STAGE_MAX);
    r->need[r->stage_count] = need;
    r->count[r->stage_count++] = count;
}

void route_plan(const struct route *r, unsigned stage, uint64_t now_ms, struct plan *ret)
{
    plan_init(ret, r->need[stage], r->count[stage], now_ms);
    /* The excluded suspects may be innocent. */
    ret->is_impatient = r->left_out.members[stage] != r->failed.members[stage];

    for (unsigned i = 0; i < ret->count; i++) {
        ret->members[i].rank = r->rank[stage][i];
        if (route_has(&r->left_out, stage, i))
            ret->members[i].state = PLAN_LEFT_OUT;
    }
}

void route_oddly_dated(struct route *r, unsigned stage, unsigned member)
{
    put(&r->oddly_dated, stage, member);
}

const struct route_set *route_dispute(struct route *r, unsigned stage, struct plan *p, unsigned member,
                                      enum route_matter matter)
{
    struct route_set suspects = matter == ROUTE_LINKS ? r->oddly_dated : empty_set;
    suspects.members[stage] = 0;
    if (matter == ROUTE_TAGS && stage > 0)
        suspects.members[stage - 1] = r->used.members[stage - 1];

    if (!intersect(&suspects, &r->used) || route_has(&r->disputing, stage, member))
        return NULL;

    put(&suspects, stage, member);
    put(&r->disputing, stage, member);
    p->is_impatient = true;

    assert(r->dispute_count < ROUTE_WALKS_MAX * SLOT_MAX);
    r->disputes[r->dispute_count] = suspects;
    return &r->disputes[r->dispute_count++];
}

void route_passed(struct route *r, unsigned stage, const struct plan *p)
{
    r->dispute_count = r->disputes_before; /* the stage passed, so drop its disputes */
    for (unsigned i = 0; i < p->count; i++) {
        enum plan_state state = p->members[i].state;
        if (state == PLAN_GOT)
            put(&r->used, stage, i);
        else if (state != PLAN_IDLE && state != PLAN_LEFT_OUT)
            r->rank[stage][i]++;
    }
}

/* ---- between two walks */

static bool leaves_enough(const struct route *r, const struct route_set *out, unsigned stage)
{
    return r->count[stage] - (unsigned)__builtin_popcount(out->members[stage]) >= r->need[stage];
}

/* Extends `out` until it intersects every dispute from `next` on, and stores it in r->left_out. The members in
 * `kept` have already been tried. Earlier stages come first, because one member there can explain many disputes. */
static bool search(struct route *r, struct route_set out, struct route_set kept, unsigned next, unsigned *steps)
{
    while (next < r->dispute_count && intersect(&r->disputes[next], &out))
        next++;
    if (next == r->dispute_count) {
        r->left_out = out;
        return true;
    }

    for (unsigned stage = 0; stage < r->stage_count; stage++)
        for (unsigned i = 0; i < r->count[stage]; i++) {
            if (!route_has(&r->disputes[next], stage, i) || route_has(&kept, stage, i))
                continue;
            struct route_set more = out;
            put(&more, stage, i);
            if (leaves_enough(r, &more, stage)) {
                (*steps)++;
                if (*steps <= SEARCH_STEPS_MAX && search(r, more, kept, next + 1, steps))
                    return true;
            }
            put(&kept, stage, i);
        }
    return false;
}

/* Forgets what belongs to the walk that has failed. Returns false if it was the last one allowed. */
static bool end_failed_walk(struct route *r)
{
    r->used = r->oddly_dated = r->disputing = empty_set;
    r->disputes_before = r->dispute_count;
    r->failed_walks++;
    return r->failed_walks < ROUTE_WALKS_MAX;
}

bool route_again(struct route *r, unsigned stage, const struct plan *p)
{
    unsigned steps = 0;
    for (unsigned i = 0; i < p->count; i++)
        if (p->members[i].state == PLAN_FAILED && !route_has(&r->disputing, stage, i))
            put(&r->failed, stage, i);

    if (r->disputing.members[stage] != 0)
        for (unsigned i = 0; i < r->count[stage - 1]; i++)
            r->rank[stage - 1][i] += route_has(&r->used, stage - 1, i); /* the unused ones first */

    if (!end_failed_walk(r))
        return false;
    return leaves_enough(r, &r->failed, stage) && search(r, r->failed, empty_set, 0, &steps);
}

bool route_wrong_key(struct route *r, const struct route_set *suspects)
{
    unsigned steps = 0;
    assert(r->dispute_count < ROUTE_WALKS_MAX * SLOT_MAX);
    r->disputes[r->dispute_count++] = *suspects;

    return end_failed_walk(r) && search(r, r->failed, empty_set, 0, &steps);
}
