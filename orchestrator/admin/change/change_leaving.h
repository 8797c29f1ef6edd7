/* change_leaving: finds the nodes that a signed change is about to remove, so that new secrets can avoid them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_LEAVING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_LEAVING_H

#include "orchestrator/admin/change/change_pending.h"
#include "orchestrator/client/remote/remote.h"

/* Sets ret_is_leaving[i] for each node of `roster` that a pending change with all its signatures removes. A
 * change that still lacks signatures does not count, because any owner can propose one.
 * `skips_replaced` leaves out a node that stays until the repair, if `roster` does not have its successor yet. */
void change_leaving_find(const struct change_pending *pending, const struct document *roster, bool skips_replaced,
                         bool *ret_is_leaving);

/* Call this after publishing an envelope that was sealed for `roster`, with the earlier result of change_leaving_find.
 * A change may have been signed in between, and the signer may have checked the secrets before this one arrived.
 * ERR_STALE: the envelope needs a node that has left since, or that is now leaving. */
MUST_CHECK int change_leaving_check(struct remote *r, const struct document *roster, const struct document *envelope,
                                    struct err *err);

#endif
