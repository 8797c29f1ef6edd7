/* member_set: which members may serve one walk together, and the search for some that may. Pure.
 *
 * A pool has members to choose from for each stage. A lineup is a choice among them, complete when it has `need` of
 * each stage. Members count from 0 in the pool's order. */
#ifndef ENFILADE_COMMON_ADMISSION_MEMBER_SET_H
#define ENFILADE_COMMON_ADMISSION_MEMBER_SET_H

#include "common/admission/needs.h"

#define MEMBER_SET_STEPS_MAX 200000u /* members that one search tries */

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
    uint16_t members[STAGE_MAX]; /* a bit each */
};

/* Any two may serve together (rules_check_pair), and each stage that has its `need` is diverse. ERR_CHAIN. */
MUST_CHECK int member_set_check(const struct member_pool *p, const struct member_set *l, struct err *err);

/* May a chain list this pool? No node stands twice. With LINEUP_ANY every lineup must pass member_set_check. With
 * LINEUP_JUDGED that holds among the last stage's members only, since no later node is shown their links. ERR_CHAIN. */
MUST_CHECK int member_pool_check(const struct member_pool *p, enum chain_lineup kind, struct err *err);

struct member_candidates { /* whom a search may take in one stage, the best first */
    unsigned count;
    uint8_t member[SLOT_MAX];
    uint64_t latency_ms[SLOT_MAX]; /* of a visit to each */
};
/* The first complete lineup, in the order of stages and offers, that passes member_set_check and meets `least` and
 * `latency_ms` of the needs. ERR_UNAVAILABLE: there is none, and the text names the stage that the search could not
 * fill. ERR_FULL: none was found in MEMBER_SET_STEPS_MAX steps. */
MUST_CHECK int member_set_find(const struct member_pool *p, const struct member_candidates offers[/* p->stage_count */],
                               const struct needs *needs, struct member_set *ret, struct err *err);

/* How long a stage takes that took so_far_ms without this visit. */
uint64_t member_set_add_latency(const struct policy_stage *stage, uint64_t so_far_ms, uint64_t visit_ms);

static inline bool member_set_has(const struct member_set *l, size_t stage, unsigned member)
{
    return (l->members[stage] & 1u << member) != 0;
}

#endif
