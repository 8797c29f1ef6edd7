/* generate: generates the cheapest admissible chain that meets a workload's needs. It does no I/O and is
 * deterministic. */
#ifndef ENFILADE_ADMISSION_GENERATE_H
#define ENFILADE_ADMISSION_GENERATE_H

#include "common/admission/chain.h"
#include "common/admission/chain_request.h"

/* For each template that the envelope and the class allow, it finds the first valid set of members in the order of
 * preference.h. With a latency budget, the latencies in the hints must add up to no more than the budget, and members
 * that are down are not used.
 *
 * The cheapest template wins. The criteria are, in order: no member that is down, the fewest stages that may require
 * approvals, the fewest visits, the lowest latency, and the weakest template. The chain lists the chosen members first,
 * followed by all possible alternates.
 *
 * The result has passed chain_check. ret_text is initialised here. Errors: those of chain_check; ERR_NEEDS if there are
 * chains but none meets the needs; ERR_UNAVAILABLE if a stage has too few usable members (ERR_HALTED or ERR_REVOKED if
 * that is why the last one was rejected); ERR_FULL from member_set_find. */
MUST_CHECK int chain_choose(const struct chain_world *w, const struct chain_request *request, struct buf *ret_text,
                            struct err *err);
/* Checks that an admissible chain from another source can meet the request's needs. Errors: ERR_NEEDS. */
MUST_CHECK int chain_meets(const struct chain_world *w, const struct document *chain,
                           const struct chain_request *request, struct err *err);

#endif
