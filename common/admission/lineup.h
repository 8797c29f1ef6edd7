/* lineup: which members may serve one walk together, and the search for some that may. Pure.
 *
 * A pool has members to choose from for each stage. A lineup is a choice among them, complete when it has `need` of
 * each stage. Members count from 0 in the pool's order. */
#ifndef ENFILADE_ADMISSION_LINEUP_H
#define ENFILADE_ADMISSION_LINEUP_H

#include "common/admission/needs.h"

#define LINEUP_STEPS_MAX 200000u /* members that one search tries */

_Static_assert(SLOT_MAX <= 16, "a stage's members are the bits of a uint16_t");

struct pool_stage {
    unsigned need, count;
    const struct roster_node *node[SLOT_MAX]; /* borrowed from a roster */
    unsigned slot[SLOT_MAX];
};
struct pool {
    const struct policy_template *template;
    size_t stage_count;
    struct pool_stage stages[STAGE_MAX];
};
struct lineup {
    uint16_t members[STAGE_MAX]; /* a bit each */
};

/* Any two may serve together (rules_together), and each stage that has its `need` is diverse. ERR_CHAIN. */
MUST_CHECK int lineup_check(const struct pool *p, const struct lineup *l, struct err *err);

/* May a chain list this pool? No node stands twice. With LINEUP_ANY every lineup must pass lineup_check. With
 * LINEUP_JUDGED that holds among the last stage's members only, since no later node is shown their links. ERR_CHAIN. */
MUST_CHECK int lineup_check_listing(const struct pool *p, enum chain_lineup kind, struct err *err);

struct lineup_offer { /* whom a search may take in one stage, the best first */
    unsigned count;
    uint8_t member[SLOT_MAX];
    uint64_t latency_ms[SLOT_MAX]; /* of a visit to each */
};
/* The first complete lineup, in the order of stages and offers, that passes lineup_check and meets `least` and
 * `latency_ms` of the needs. ERR_UNAVAILABLE: there is none, and the text names the stage that the search could not
 * fill. ERR_FULL: none was found in LINEUP_STEPS_MAX steps. */
MUST_CHECK int lineup_find(const struct pool *p, const struct lineup_offer offers[/* p->stage_count */],
                           const struct needs *needs, struct lineup *ret, struct err *err);

/* How long a stage takes that took so_far_ms without this visit. */
uint64_t lineup_latency(const struct policy_stage *stage, uint64_t so_far_ms, uint64_t visit_ms);

static inline bool lineup_has(const struct lineup *l, size_t stage, unsigned member)
{
    return (l->members[stage] & 1u << member) != 0;
}

#endif
