/* change_restore: the rules for the change that restores a network from backups.
 *
 * It has one step, with a root, a roster and an inventory whose version is the floor (restore_floor.h), and a status
 * that has already expired. The root role signs all four. A workload can therefore accept their successors even if it
 * has cached revocations or devices that the backups lack. Nodes do not publish this change. Each host reads it from a
 * file. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_RESTORE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_RESTORE_H

#include "orchestrator/admin/change/change.h"

enum change_restore_document { /* the positions in change.documents */
                               CHANGE_RESTORE_ROOT,
                               CHANGE_RESTORE_ROSTER,
                               CHANGE_RESTORE_INVENTORY,
                               CHANGE_RESTORE_STATUS,
                               CHANGE_RESTORE_DOCUMENTS
};

/* For the parser. ERR_FORMAT unless the change has that form, and its status keeps all that its base revokes. */
MUST_CHECK int change_restore_check(const struct change *c, struct err *err);
/* Returns true if the change's status keeps every revocation, halt and withdrawal of the last status on this shelf. */
bool change_restore_covers(const struct change *c, const struct shelf *s);

#endif
