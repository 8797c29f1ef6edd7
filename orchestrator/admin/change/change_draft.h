/* change_draft: writes the text of a change (change.h). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_DRAFT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_DRAFT_H

#include "common/documents/parts.h"
#include "orchestrator/admin/change/change.h"

struct change_draft {         /* failures are sticky, and change_draft_finish reports them */
    const struct shelf *base; /* borrowed; it should also hold expired documents */
    struct buf older_roots, base_parts, phases;
    struct buf names; /* that its policies and edits have, each between two line ends */
    bool has_attestation;
    size_t phase_count, renewed_policy_count, edit_count; /* edit_count: of the open phase */
    bool has_open_phase, keeps_baseline, raises_level;
    uint64_t restore_since_ms; /* the caller sets it for a restore */
};

void change_draft_init(struct change_draft *d, const struct shelf *base);
void change_draft_done(struct change_draft *d);

/* Puts a root before those of the base, for readers who know no later one. Add the oldest first. */
void change_draft_older_root(struct change_draft *d, struct bytes note);

/* These add to the current phase, and start one if there is none. Keep the order of change.h. */
void change_draft_document(struct change_draft *d, struct bytes text);
/* Adds the base's baseline if this next root would drop it (change_kept_baseline). Call it after the policies. */
void change_draft_keep_baseline(struct change_draft *d, const struct document *root);
/* Adds the rows or parts in which the next inventory differs from the base. Errors: those of change_rows_write. */
MUST_CHECK int change_draft_parts(struct change_draft *d, struct parts *next, struct err *err);
void change_draft_edit(struct change_draft *d, enum change_edit_kind kind, const char *name);
void change_draft_remove_policy(struct change_draft *d, const char *name);
/* Repeats a policy after a new root, because a new version would need every owner, and a lost key cannot sign.
 * With very many policies, or with `saves_room`, it writes only the name. */
void change_draft_same_policy(struct change_draft *d, const struct document *policy, bool saves_room);
/* A large network renews its policies in several changes, because each has limited room for texts and signers. */
bool change_draft_may_renew_policy(const struct change_draft *d);
void change_draft_end_phase(struct change_draft *d);
void change_draft_attestation(struct change_draft *d, struct bytes text); /* after the last phase */

/* Adds the only phase of a change that lifts something. The base must have a status. Errors: those of
 * change_lifting_status. */
MUST_CHECK int change_draft_lifts(struct change_draft *d, const struct change_edit *lifts, size_t count,
                                  struct err *err);

/* Adds the next version of a document of the base, with new dates only. Errors: those of next_version_text. */
MUST_CHECK int change_draft_renew(struct change_draft *d, const struct document *old, uint64_t now_ms,
                                  uint64_t lifetime_ms, struct err *err);

/* Errors: ERR_FULL, ERR_DOCUMENTS if the base is incomplete, and those of change_parse. */
MUST_CHECK int change_draft_finish(const struct change_draft *d, uint64_t now_ms, struct change **ret, struct err *err);

/* Returns the newest version of the policy that this entry of the status names, or NULL if the entry is of another
 * type. */
const struct document *change_draft_policy(const struct shelf *base, const struct status_entry *e);
/* Returns true if a renewal with this lifetime should include the policy: it has another lifetime, is dated in the
 * future, or expires within about a year. A policy that is halted or has an end date is
 * never due. */
bool change_draft_policy_is_due(const struct shelf *base, const struct document *policy, uint64_t now_ms,
                                uint64_t lifetime_ms);
/* True if the root, the roster, the inventory or a current policy has a date that nobody chose, or is past half of its
 * life and expires within CHANGE_RENEW_AHEAD_MS. */
bool change_draft_renewal_is_due(const struct shelf *base, uint64_t now_ms);
/* Makes the change that renews the root, the roster, the inventory, and each current policy that is due.
 * Errors: those of next_version_text and change_draft_finish. */
MUST_CHECK int change_draft_renewal(const struct shelf *base, uint64_t now_ms, struct change **ret, struct err *err);

#endif
