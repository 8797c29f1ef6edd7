/* preference: the order in which a workload prefers to ask the members of a stage. It does no I/O.
 *
 * Members that are up come first, then those in the region `near`, then the fastest. Equal members are ordered by slot.
 * If the request has a `spread`, they are ordered by a hash of it instead, so that the load is spread evenly. Similar
 * latencies then count as equal too, or every workload would choose the node that is a millisecond closer. */
#ifndef ENFILADE_ADMISSION_PREFERENCE_H
#define ENFILADE_ADMISSION_PREFERENCE_H

#include "common/admission/chain_request.h"
#include "common/admission/member_set.h"

#define PREFERENCE_SAME_MS 5 /* latencies are equal up to a factor of 1.5 plus this margin */

/* The last line of a chain whose members may be asked in any order. It is a YAML comment, because the order does not
 * matter to nodes. */
#define PREFERENCE_SPREAD_LINE                                                                                         \
    CHAIN_SPREAD_LINE "workloads ask these members in any order; without this line, as listed\n"

struct chain_hint preference_hint(const struct chain_request *request, const struct roster_node *node);
/* Writes the s->count members to ret, best first. It uses the request's needs (which must not be NULL), hints and
 * spread. */
void preference_order(const struct chain_request *request, const struct member_pool_stage *s, uint8_t ret[SLOT_MAX]);

/* Returns whether the needs make the choice in one stage depend on the choice in another. n may be NULL. */
bool preference_spans_stages(const struct needs *n);
/* Returns whether the request prefers no member, so that its chain may end with PREFERENCE_SPREAD_LINE. */
bool preference_is_none(const struct chain_request *request);
bool preference_allows_any_order(const struct document *chain); /* true if it has that line */

#endif
