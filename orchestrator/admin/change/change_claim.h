/* change_claim: makes sure that of two conflicting changes at most one is applied, whoever applies them.
 *
 *   enfilade: change-claim/v1       a note under change/ID/progress, signed by a status key
 *   network: example.net
 *   change: HASH
 *   step: 1
 *   status: 17                      the version that the signer has reserved
 *   time: 2026-11-24T19:00:00Z
 *
 * A signer reserves a status version, reads the claims, and continues only if the highest one is for its own change or
 * there is none. It then stores its claim, and asks for the same reservation again. If that is still granted, every
 * later signer will read the claim. This is Paxos with reservations as ballots (tests/models/claim.pml). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_CLAIM_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_CLAIM_H

#include "orchestrator/admin/change/change_pending.h"

#define CHANGE_CLAIM_TOPIC "/progress"
#define CHANGE_CLAIM_MAX 1024u /* bytes of the note */
/* After this time, a cancellation ends a claim for a change of which nothing was published. */
#define CHANGE_CLAIM_HOLD_MS (10u * 60u * 1000u)

struct change_claim {
    uint64_t phase; /* from 1 */
    uint64_t status_version, time_ms;
};

/* ret_note is initialised here, also after an error. Errors: ERR_NOMEM, and the signer's. */
MUST_CHECK int change_claim_sign(const struct change *c, const struct change_claim *claim,
                                 const struct ed25519_signer *key, struct buf *ret_note, struct err *err);
/* Accepts only a claim for this change that a status key of change_root_for has signed. Errors: ERR_FORMAT,
 * ERR_SIGNATURE. */
MUST_CHECK int change_claim_open(const struct change *c, const struct document *root, struct bytes note,
                                 struct change_claim *ret);

/* Finds the change that somebody has begun to apply, and that must be finished before any other. *ret is NULL if there
 * is none. `pending` was read with r->shelf. Errors: those of remote_items_list. */
MUST_CHECK int change_claim_find(struct remote *r, const struct change_pending *pending,
                                 const struct pending_change **ret, struct err *err);
/* Call this after reserving status_version, and before signing. `phase` counts from 0.
 *
 * Errors: ERR_STALE (the phase is no longer the next one, or another signer has reserved a higher version), ERR_BUSY
 * (another change must be finished first), ERR_CANCELLED, and those of the remote library. */
MUST_CHECK int change_claim_take(struct remote *r, const struct change_signatures *s, size_t phase,
                                 uint64_t status_version, struct err *err);

#endif
