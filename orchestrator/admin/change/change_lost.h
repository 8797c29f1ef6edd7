/* change_lost: remembers for a week the changes that became outdated before they were applied.
 *
 * Nodes hide a finished change, which every command would otherwise download for that week. So before a status key
 * marks one that has lost, it posts the item change/lost/ID, with one line for the names that it concerned and one for
 * those who had signed. That text is shown only if a majority of the nodes has it, and the change itself does not
 * contradict it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_LOST_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_LOST_H

#include "orchestrator/admin/change/change_pending.h"

/* Records the endings of the finished changes, and marks them. It first posts the note for one that has lost, and
 * deletes the notes of those that an applied one has repeated. It needs a status key, and a majority must have stored
 * the current documents. A failure only means that readers go on downloading those changes. */
void change_lost_record_and_mark(struct remote *r, const struct change_pending *list);

/* Calls `visit` with sentences about each lost change that nobody has proposed again, without the last full stop.
 * `list` is from change_pending_read. */
void change_lost_each(struct remote *r, const struct change_pending *list, const struct shelf *live,
                      void (*visit)(void *arg, const char *text), void *arg);

#endif
