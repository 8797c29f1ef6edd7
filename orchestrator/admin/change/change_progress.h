/* change_progress: compares a change with the network's current documents. It does no I/O. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_PROGRESS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_PROGRESS_H

#include "orchestrator/admin/change/change_signatures.h"

enum change_state {
    CHANGE_WAITING,   /* it starts from the current documents, and lacks signatures */
    CHANGE_READY,     /* it starts from the current documents, and has all signatures */
    CHANGE_APPLYING,  /* it has all signatures, and some of its documents or edits are published */
    CHANGE_APPLIED,   /* the current status names all its documents and has all its edits */
    CHANGE_OUTDATED,  /* the network has changed in another way, so it can no longer be applied */
    CHANGE_CANCELLED, /* set only by change_pending.h, in place of CHANGE_WAITING or CHANGE_READY */
};
const char *change_state_name(enum change_state state); /* "waiting" */

struct change_progress {
    enum change_state state;
    size_t phases_done; /* change.phases[phases_done] is the next to apply */
    char why[256];      /* for CHANGE_OUTDATED */
    bool is_refuted;    /* for CHANGE_OUTDATED: the documents show that it was never applied as a whole */
    bool is_given_up;   /* it is refuted although it is complete, and a node that it adds is revoked */
};

/* `live` is the caller's own verified shelf. Only a change that is CHANGE_READY or CHANGE_APPLYING may be applied. */
struct change_progress change_progress_of(const struct change_signatures *s, const struct shelf *live);
/* Returns true if these phases have published a roster, the others have only rosters, and the signers hold the roster
 * role in this root. The change then continues for as long as the current roster is one of its own. */
bool change_progress_needs_only_roster(const struct change_signatures *s, size_t phases_done,
                                       const struct document *root);
/* Returns true if a change that seems outdated was in fact applied. For that, `proof` must have the last document that
 * the change publishes, or a status with its lifts. `proof` is `live`, or the base of a later change that has
 * begun. */
bool change_progress_was_applied(const struct change_signatures *s, const struct shelf *live,
                                 const struct shelf *proof);
/* Is this status later than the one from which the change starts? */
bool change_progress_is_past_base(const struct change *c, const struct document *status);
/* Does the caller's own chain of roots have the one from which the change starts? */
bool change_progress_has_base(const struct change *c, const struct shelf *live);
/* Given that both start from the current documents, does applying one of them make the other outdated? */
bool change_progress_conflicts(const struct change *a, const struct change *b);
/* Does the status `next` have a revocation, halt or lift of this change that the status `before` lacks? */
bool change_progress_has_new_edit(const struct change *c, const struct document *before, const struct document *next);

/* Is the change open, with none of its steps applied? */
static inline bool change_progress_is_unbegun(const struct change_progress *p)
{
    return p->state == CHANGE_WAITING || p->state == CHANGE_READY;
}

/* Is it open, with all of its signatures? */
static inline bool change_progress_can_be_applied(const struct change_progress *p)
{
    return p->state == CHANGE_READY || p->state == CHANGE_APPLYING;
}

#endif
