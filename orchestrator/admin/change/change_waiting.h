/* change_waiting: decides what may happen while a change is half applied, which a replacement is until its repair.
 *
 * Its remaining rosters are signed already, so it cannot be cancelled. Another change *ends* it with a roster whose
 * version is above theirs. Nothing here does I/O. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_WAITING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_WAITING_H

#include "orchestrator/admin/change/change_pending.h"
#include "orchestrator/cli/description.h"

/* Returns the node that a half-applied change has added in place of this one, which has not left yet, or NULL. */
const char *change_waiting_successor(const struct change_pending *pending, const char *node);
/* Returns true for a line of the roster whose replaced node is still there, and that no half-applied change removes. A
 * restore or an urgent change has ended that change, or the nodes have dropped it after two months. */
bool change_waiting_is_unfinished(const struct change_pending *pending, const struct document *roster,
                                  const struct successor_pair *line);
/* Returns the roster with which a half-applied change will end, or NULL if none has a roster left. */
const struct document *change_waiting_last_roster(const struct change_pending *pending);
/* Returns the highest version that a complete change other than `except` gives the roster. `except` may be NULL. */
uint64_t change_waiting_signed_roster(const struct change_pending *pending, const struct change *except);

/* Both return false unless p is half applied. `c` starts from the current documents. */
bool change_waiting_continues_after(const struct pending_change *p, const struct change *c);
bool change_waiting_is_ended_by(const struct pending_change *p, const struct change *c);

/* Returns sentences, without the last full stop, that say how to finish or end p. They depend on the nodes that have
 * answered the last remote_sync. The text is empty unless p is a replacement that waits for its repair, or still
 * lacks the status of its new keys. */
struct description change_waiting_advice(struct remote *r, const struct pending_change *p);
/* Sets ERR_BUSY with that advice, for a command that must wait for p. */
MUST_CHECK int change_waiting_refuse(struct remote *r, const struct pending_change *p, struct err *err);

#endif
