/* solver: is there a workload that meets a tree of factors? One that meets it, but not another?
 *
 * For signers' tools; no node asks. A search is bounded, and says so when it cannot tell. */
#ifndef ENFILADE_COMMON_FACTORS_SOLVER_H
#define ENFILADE_COMMON_FACTORS_SOLVER_H

#include "common/factors/hypothetical.h"

enum answer { ANSWER_NO, ANSWER_YES, ANSWER_UNKNOWN };
struct span { /* [from, until): the times that are tried */
    uint64_t from_ms, until_ms;
};

/* Can one machine meet the tree, and `also` (NULL: nothing) at the same moment? NO is certain. */
enum answer solver_can_meet(const struct factor *tree, const struct factor *also, struct span when);
/* Does anybody meet `tree` who does not meet `other`? NO is certain, and so is YES: the judges have
 * confirmed it of *ret. hypothetical_done(ret) is the caller's. Quotas count as met. */
enum answer solver_admits_more(const struct factor *tree, const struct factor *other, struct span when,
                               struct hypothetical *ret);

#endif
