/* solver: searches for a workload that meets a factor tree, or that meets one tree but not another.
 *
 * Only the tools for policy signers use it; nodes do not. The search is limited, and returns ANSWER_UNKNOWN if it
 * cannot decide. */
#ifndef ENFILADE_COMMON_FACTORS_SOLVER_H
#define ENFILADE_COMMON_FACTORS_SOLVER_H

#include "common/factors/hypothetical.h"

enum answer { ANSWER_NO, ANSWER_YES, ANSWER_UNKNOWN };

struct span { /* the times to try: [from, until) */
    uint64_t from_ms, until_ms;
};

/* Finds out whether one machine can meet both `tree` and `also` at the same moment. `also` may be NULL. ANSWER_NO is
 * certain. */
enum answer solver_can_meet(const struct factor *tree, const struct factor *also, struct span when);

/* Finds out whether some workload meets `tree` but not `other`. Both ANSWER_NO and ANSWER_YES are certain: with
 * ANSWER_YES, *ret is such a workload, and the factors' own evaluation has confirmed it. Quotas count as met. The
 * caller calls hypothetical_done(ret). */
enum answer solver_admits_more(const struct factor *tree, const struct factor *other, struct span when,
                               struct hypothetical *ret);

#endif
