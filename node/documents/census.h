/* census: what is known of the stored envelopes without reading them: which end soon, and which bears the least. Pure.
 *
 * node/operator/stocktake.h takes it, for a node whose shelf does not hold them all. */
#ifndef ENFILADE_NODE_CENSUS_H
#define ENFILADE_NODE_CENSUS_H

#include "common/admission/losses.h"
#include "common/documents/expiry.h"
#include "node/documents/archive.h"

#define CENSUS_NAMED 4u /* of each step; the others are counted */

struct census {      /* zeroed, then these two */
    uint64_t now_ms; /* when it began */
    /* Renewed envelopes come here by themselves. Other nodes have them from workloads, so the store keeps old texts of
     * those that nobody opened since: warnings about them would be false. */
    bool is_source;

    struct losses least;
    uint64_t first_end_ms; /* 0: there is no envelope */
    struct census_step {
        size_t count;
        struct card named[CENSUS_NAMED];
        uint64_t first_end_ms; /* of the others */
    } steps[EXPIRY_OVER + 1];
};

void census_add(struct census *c, const struct card *newest); /* of one secret, not withdrawn */
/* Does it speak for the envelopes' ends, in place of the shelf? c may be NULL. */
bool census_has_endings(const struct census *c);
/* Of each step the named ones, then the others as one item of type EXPIRY_ENVELOPE_MORE. */
void census_each_ending(const struct census *c,
                        void (*ending)(void *arg, const struct expiry_item *i, enum expiry_step step), void *arg);

#endif
