/* own_removal: keeps a member from signing what a pending removal from the team would take back.
 *
 * A removal keeps only what its key had signed when the change was planned. Any owner can post a change, so one counts
 * only if a key with a role has posted or signed it at a majority of the nodes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_OWN_REMOVAL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_OWN_REMOVAL_H

#include "orchestrator/admin/change/change_pending.h"
#include "orchestrator/client/remote/remote.h"

/* Like change_pending_read, but is_from_role is set only for the changes that count and remove the remote's key from
 * some team. */
MUST_CHECK int own_removal_read(struct remote *r, struct change_pending *ret, struct err *err);
/* Returns ERR_POLICY if one of those concerns this name of the team. With allows_outage, it only warns, once. */
MUST_CHECK int own_removal_check(const struct remote *r, const struct change_pending *pending, const uint8_t *team,
                                 const char *name, bool allows_outage, struct err *err);
/* Both steps, for one name. */
MUST_CHECK int own_removal_check_name(struct remote *r, const uint8_t *team, const char *name, bool allows_outage,
                                      struct err *err);
/* Both steps, for the envelopes and records among these notes that name the remote's key as their signer. */
MUST_CHECK int own_removal_check_notes(struct remote *r, const struct bytes *notes, size_t count, bool allows_outage,
                                       struct err *err);

#endif
