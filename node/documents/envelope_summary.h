/* envelope_summary: which stored envelopes expire soon, and which tolerates the fewest node failures.
 *
 * node/operator/envelope_monitor.h builds it for a node whose shelf does not hold all envelopes. These functions do
 * no I/O. */
#ifndef ENFILADE_NODE_DOCUMENTS_ENVELOPE_SUMMARY_H
#define ENFILADE_NODE_DOCUMENTS_ENVELOPE_SUMMARY_H

#include "common/admission/tolerance.h"
#include "common/documents/expiry.h"
#include "node/documents/envelope_store.h"

#define ENVELOPE_SUMMARY_LISTED 4u /* envelopes listed for each expiry step; the rest are only counted */

struct envelope_summary { /* Zero it, and then set the first two members. */
    uint64_t now_ms;      /* when the scan began */
    /* True if this node gets every renewed envelope from its documents directory. Other nodes learn of a renewal
     * only when a workload opens the envelope, so their expiry warnings for stored envelopes would be false. */
    bool receives_renewals;

    struct tolerance least;
    uint64_t first_end_ms; /* 0: there is no envelope */
    struct envelope_summary_step {
        size_t count;
        struct envelope_record listed[ENVELOPE_SUMMARY_LISTED];
        uint64_t first_end_ms; /* among those that are not listed */
    } steps[EXPIRY_OVER + 1];
};

/* Adds the newest envelope of a secret that is not withdrawn. */
void envelope_summary_add(struct envelope_summary *c, const struct envelope_record *newest);
/* Returns true if expiry warnings for envelopes should come from this summary instead of the shelf. c may be NULL. */
bool envelope_summary_covers_expiry(const struct envelope_summary *c);
/* For each expiry step, reports the listed envelopes, and then the rest as one item of type EXPIRY_ENVELOPE_MORE. */
void envelope_summary_each_expiring(const struct envelope_summary *c,
                                    void (*expiring)(void *arg, const struct expiry_item *i, enum expiry_step step),
                                    void *arg);

#endif
