/* member_set: checks which members may serve one walk together, and searches for a valid set. It does no I/O.
 *
 * A pool lists the members to choose from in each stage. A member set is a choice from a pool, and it is complete when
 * it has `need` members of each stage. Members are numbered from 0 in the pool's order. The key `lineup` of a chain
 * says which sets may be chosen from the members that it lists. */
#ifndef ENFILADE_COMMON_ADMISSION_MEMBER_SET_H
#define ENFILADE_COMMON_ADMISSION_MEMBER_SET_H

#include "common/admission/needs.h"

#define MEMBER_SET_STEPS_MAX 200000u /* the most members that one search tries */

_Static_assert(SLOT_MAX <= 16, "a stage's members are the bits of a uint16_t");

struct member_pool_stage {
    unsigned need, count;
    const struct roster_node *node[SLOT_MAX]; /* borrowed from a roster */
    unsigned slot[SLOT_MAX];
};
struct member_pool {
    const struct policy_template *template;
    size_t stage_count;
    struct member_pool_stage stages[STAGE_MAX];
};
struct member_set {
    uint16_t members[STAGE_MAX]; /* one bit for each member of the pool */
};

/* Checks that every pair of members may serve together (rules_check_pair), and that each complete stage is diverse
 * enough. Errors: ERR_CHAIN. */
MUST_CHECK int member_set_check(const struct member_pool *p, const struct member_set *set, struct err *err);

/* Checks that a chain may list this pool. No node may appear twice. With LINEUP_ANY, every possible set must pass
 * member_set_check. With LINEUP_JUDGED, this is required only among the members of the last stage, because no later
 * node sees their links. Errors: ERR_CHAIN. */
MUST_CHECK int member_pool_check(const struct member_pool *p, enum chain_lineup kind, struct err *err);

struct member_candidates { /* the members that a search may use in one stage, best first */
    unsigned count;
    uint8_t member[SLOT_MAX];
    uint64_t latency_ms[SLOT_MAX]; /* the duration of a visit to each */
};
/* Finds the first complete set, in the order of the stages and candidates, that passes member_set_check and meets the
 * needs `least` and `latency_ms`. Errors: ERR_UNAVAILABLE if there is none (the message names the stage that could not
 * be filled); ERR_FULL if the search gave up after MEMBER_SET_STEPS_MAX steps. */
MUST_CHECK int member_set_find(const struct member_pool *p,
                               const struct member_candidates candidates[/* p->stage_count */],
                               const struct needs *needs, struct member_set *ret, struct err *err);

/* Returns the duration of a stage with one more visit, given its duration so far. */
uint64_t member_set_add_latency(const struct policy_stage *stage, uint64_t so_far_ms, uint64_t visit_ms);

static inline bool member_set_has(const struct member_set *set, size_t stage, unsigned member)
{
    return (set->members[stage] & 1u << member) != 0;
}

#endif
