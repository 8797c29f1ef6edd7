/* generate: the cheapest admissible chain that meets a workload's needs. Pure and deterministic. */
#ifndef ENFILADE_ADMISSION_GENERATE_H
#define ENFILADE_ADMISSION_GENERATE_H

#include "common/admission/chain.h"
#include "common/admission/chain_request.h"

/* Each template that envelope and class allow gets a lineup, if it has one: the first in the order of
 * preference.h. Under a latency budget the hints'
 * latencies must add up to no more, and a member that is down is not taken. The cheapest template wins: the one that
 * counts on no member that is down, then with the fewest stages that can ask people, the fewest visits, the least
 * latency, the weakest. Its chain lists the lineup first, and then every other member that may stand in.
 *
 * The result has passed chain_check, whose errors it has. Further ERR_NEEDS: there are chains, but none for these
 * needs; ERR_UNAVAILABLE: a stage has too few members (ERR_HALTED or ERR_REVOKED when the last one refused is);
 * ERR_FULL: member_set_find's. ret_text is initialised here. */
MUST_CHECK int chain_choose(const struct chain_world *w, const struct chain_request *request, struct buf *ret_text,
                            struct err *err);
/* Can an admissible chain that somebody else wrote be walked as the wish needs it? ERR_NEEDS. */
MUST_CHECK int chain_meets(const struct chain_world *w, const struct document *chain,
                           const struct chain_request *request, struct err *err);

#endif
