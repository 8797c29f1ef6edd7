/* open_inside: the steps of open.c that open_many.c uses too. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_OPEN_INSIDE_H
#define ENFILADE_ORCHESTRATOR_WALK_OPEN_INSIDE_H

#include "orchestrator/seal/payload_file.h"
#include "orchestrator/walk/open.h"

/* Forgets the last walk, starts the deadline, reads changed files and wakes the attester. */
void open_start(struct enf *e, const struct open_order *order);
struct gather_request open_search(struct enf *e, const struct open_order *o);
MUST_CHECK int open_find_papers(struct enf *e, const struct open_order *o, struct gather_result *ret, struct err *err);

/* Call it before the walk, which must not be spent on a payload that is missing or too long for the caller. Call
 * payload_source_done in any case. */
MUST_CHECK int open_find_payload(struct enf *e, const struct open_order *o, const struct document *envelope,
                                 struct payload_source *ret, struct err *err);

/* Walks the chain in `p`, which belongs to the first of the secrets. If the chain was generated and too few members
 * answer, it walks another one that avoids the members that are down. ret_key is as for payload_key_obtain. */
MUST_CHECK int open_walk_chains(struct enf *e, const struct open_order *o, struct gather_result *p,
                                const struct walk_secrets *secrets, struct secret **ret_key, struct err *err);

/* Returns whether newer documents may explain the failure `rc`. It may ask nodes for their documents. */
bool open_is_outdated(struct enf *e, const struct open_order *o, const struct gather_result *p, int rc);

#endif
