/* search: is there a workload that meets a tree of factors? One that meets it, but not another?
 *
 * For signers' tools; no node asks. A search is bounded, and says so when it cannot tell. */
#ifndef ENFILADE_FACTORS_SEARCH_H
#define ENFILADE_FACTORS_SEARCH_H

#include "common/factors/situation.h"

enum answer { ANSWER_NO, ANSWER_YES, ANSWER_UNKNOWN };
struct span { /* [from, until): the times that are tried */
    uint64_t from_ms, until_ms;
};

/* Can one machine meet the tree, and `also` (NULL: nothing) at the same moment? NO is certain. */
enum answer search_meets(const struct factor *tree, const struct factor *also, struct span when);
/* Does anybody meet `tree` who does not meet `other`? NO is certain, and so is YES: the judges have
 * confirmed it of *ret. situation_done(ret) is the caller's. Quotas count as met. */
enum answer search_excess(const struct factor *tree, const struct factor *other, struct span when,
                          struct situation *ret);

#endif
