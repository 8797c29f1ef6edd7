/* chain_explain: explains to the user why a chain was chosen, or why there is none. It is private to this directory. */
#ifndef ENFILADE_COMMON_ADMISSION_CHAIN_EXPLAIN_H
#define ENFILADE_COMMON_ADMISSION_CHAIN_EXPLAIN_H

#include "common/admission/member_set.h"
#include "common/admission/needs.h"

enum cost { COST_DOWN, COST_PEOPLE, COST_VISITS, COST_LATENCY, COST_COUNT }; /* in order of importance */

struct chain_candidate {      /* what the generator found for one template */
    struct member_pool pool;  /* its usable members, best first */
    struct member_set lineup; /* valid if why.code is 0 */
    uint64_t cost[COST_COUNT];
    struct err why; /* why the template cannot be used */
};

/* Appends the explanation to `out`. `chosen` points into `all`, or is NULL if no template can be used. */
void chain_explain(const struct needs *needs, const struct chain_candidate *all, size_t count,
                   const struct chain_candidate *chosen, struct buf *out);

#endif
