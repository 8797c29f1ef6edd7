/* preference: in which order a workload would like to ask the members of a stage. Pure.
 *
 * Those that are up come first, of these the ones in the region `near`, then the quickest. Equal members stand by slot;
 * with a `spread` they stand by a hash of it, so that each comes first as often as the others. Then latencies that
 * differ little count as equal too, or every workload would choose the node that is a millisecond nearer. */
#ifndef ENFILADE_ADMISSION_PREFERENCE_H
#define ENFILADE_ADMISSION_PREFERENCE_H

#include "common/admission/chain_request.h"
#include "common/admission/member_set.h"

#define PREFERENCE_SAME_MS 5 /* as quick as another: no slower than it by half, and by so much more */

/* The last line of a chain whose order says nothing. A comment, since the order is nothing to nodes: so a network of
 * any level may have it, and a workload that does not know it asks as listed. */
#define PREFERENCE_SPREAD_LINE "# spread: workloads ask these members in any order; without this line, as listed\n"

struct chain_hint preference_hint(const struct chain_request *request, const struct roster_node *node);
/* Reads the wish's needs (not NULL), hints and spread. ret: s->count members, the best first. */
void preference_order(const struct chain_request *request, const struct member_pool_stage *s, uint8_t ret[SLOT_MAX]);

/* Do they make the choice in one stage depend on that in another? n may be NULL. */
bool preference_spans_stages(const struct needs *n);
/* May a chain that was generated for this wish have PREFERENCE_SPREAD_LINE? Not if its order is what meets the wish. */
bool preference_is_none(const struct chain_request *request);
bool preference_allows_any_order(const struct document *chain); /* it has that line */

#endif
