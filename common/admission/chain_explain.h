/* chain_explain: what the generator found for one template, and words for it. Private to this folder. */
#ifndef ENFILADE_COMMON_ADMISSION_CHAIN_EXPLAIN_H
#define ENFILADE_COMMON_ADMISSION_CHAIN_EXPLAIN_H

#include "common/admission/member_set.h"
#include "common/admission/needs.h"

enum cost { COST_DOWN, COST_PEOPLE, COST_VISITS, COST_LATENCY, COST_COUNT }; /* the gravest first */

struct candidate {
    struct member_pool pool;  /* its usable members, the best first */
    struct member_set lineup; /* when why.code is 0 */
    uint64_t cost[COST_COUNT];
    struct err why; /* it cannot be used */
};

/* chosen: one of all, or NULL. */
void chain_explain(const struct needs *needs, const struct candidate *all, size_t count, const struct candidate *chosen,
                   struct buf *out);

#endif
