/* walk_group: decides which secrets a workload opens in one walk. It does no I/O.
 *
 * Nodes enforce common/admission/batch.h. The further rules here keep one secret from harming the others. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_WALK_GROUP_H
#define ENFILADE_ORCHESTRATOR_WALK_WALK_GROUP_H

#include "orchestrator/walk/walk.h"

/* Could the envelope share a walk with any other? */
bool walk_group_takes_envelope(const struct document *envelope);
/* Could several envelopes share a walk of this chain? */
bool walk_group_takes_chain(const struct gather_result *p);
/* Do the envelopes belong to different secrets with the same owner, policy, operation, sealing and members? */
bool walk_group_are_alike(struct document *a, const struct document *b);
/* Does the chain's template have a quota that counts different secrets together? */
bool walk_group_has_common_quota(const struct gather_result *p);
/* Returns a copy of the first secret's chain that lists the other envelopes too. ERR_NOMEM, ERR_TOO_LONG. */
MUST_CHECK int walk_group_chain(const struct document *chain, const struct walk_secrets *secrets, struct document **ret,
                                struct err *err);

#endif
