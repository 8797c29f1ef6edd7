/* change_apply: publishes the phases of a complete change, each in one batch with its status.
 *
 * It keeps no state of its own. The nodes' documents show which phase is next, so an interrupted run can be repeated on
 * any host that has a status key. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_APPLY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_APPLY_H

#include "orchestrator/admin/change/change_pending.h"
#include "orchestrator/admin/key/user_key.h"

/* Returns true if the root for this phase (change_root_for) has `key` as a status key. It may be NULL. */
bool change_apply_has_key(const struct remote *r, const struct user_key *key, const struct change *c, size_t phase);
/* Returns true if too few status keys stay in the first phase to sign a status. */
bool change_apply_replaces_status_keys(const struct change *c);
/* ERR_CONFIG if a removed status key returns. A restore is never refused, so its signers only read of that. */
MUST_CHECK int change_apply_check_returning_keys(const struct change *c, const struct shelf *live, struct err *err);

enum change_skip {
    CHANGE_SKIP_REPAIR = 1,   /* waits neither for a repair nor for the guard */
    CHANGE_SKIP_GUARD = 2,    /* skips the guard; also used for a claimed phase, which must be finished anyway */
    CHANGE_SKIP_OLD_KEYS = 4, /* publishes a first phase that replaces all status keys before it is claimed */
};

/* Applies the next phase of a change. Call remote_sync before it. A status_span_ms of 0 selects the default.
 *
 * `key` signs the status. The remote logs in with it from then on, and may do so with another key until then, because
 * the nodes refuse a new status key before they have its root.
 *
 * ERR_BUSY: the phase must wait for nodes, a repair, the guard or another change. ERR_STALE: somebody else was faster.
 * In both cases, sync and try again. ERR_USAGE, ERR_CONFIG: the change cannot be applied, or not with this key. Other
 * errors are those of status_publish and change_claim_take. */
MUST_CHECK int change_apply(struct remote *r, const struct user_key *key, const struct change_signatures *s,
                            uint64_t status_span_ms, unsigned skips, struct err *err);
/* Returns true if a majority of the nodes had the newest status at the last remote_sync. */
bool change_apply_is_stored(const struct remote *r);

#endif
