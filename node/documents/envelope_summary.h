/* envelope_summary: what is known of the stored envelopes without reading them: which end soon, and which bears the
 * least. Pure.
 *
 * node/operator/envelope_scan.h takes it, for a node whose shelf does not hold them all. */
#ifndef ENFILADE_NODE_DOCUMENTS_ENVELOPE_SUMMARY_H
#define ENFILADE_NODE_DOCUMENTS_ENVELOPE_SUMMARY_H

#include "common/admission/tolerance.h"
#include "common/documents/expiry.h"
#include "node/documents/envelope_store.h"

#define ENVELOPE_SUMMARY_LISTED 4u /* of each step; the others are counted */

struct envelope_summary { /* zeroed, then these two */
    uint64_t now_ms;      /* when it began */
    /* Renewed envelopes come here by themselves. Other nodes have them from workloads, so the store keeps old texts of
     * those that nobody opened since: warnings about them would be false. */
    bool is_source;

    struct tolerance least;
    uint64_t first_end_ms; /* 0: there is no envelope */
    struct envelope_summary_step {
        size_t count;
        struct envelope_record named[ENVELOPE_SUMMARY_LISTED];
        uint64_t first_end_ms; /* of the others */
    } steps[EXPIRY_OVER + 1];
};

void envelope_summary_add(struct envelope_summary *c,
                          const struct envelope_record *newest); /* of one secret, not withdrawn */
/* Does it speak for the envelopes' ends, in place of the shelf? c may be NULL. */
bool envelope_summary_covers_expiry(const struct envelope_summary *c);
/* Of each step the named ones, then the others as one item of type EXPIRY_ENVELOPE_MORE. */
void envelope_summary_each_expiring(const struct envelope_summary *c,
                                    void (*ending)(void *arg, const struct expiry_item *i, enum expiry_step step),
                                    void *arg);

#endif
