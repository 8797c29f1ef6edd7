/* next_roster: edits the nodes of the next roster, for `plan`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_NEXT_ROSTER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_NEXT_ROSTER_H

#include "common/documents/types.h"

/* Copies `last`, with room in `memory` for spare_count more nodes. */
void next_roster_init(const struct roster *last, size_t spare_count, struct arena *memory, struct roster *ret);
/* Gives `to` the nodes of `from`, which may be the same roster. The node with this name is replaced by `entry`, or
 * removed if that is NULL. A new node goes to the end. */
void next_roster_edit(const struct roster *from, const char *name, const struct roster_node *entry, struct roster *to);
/* ERR_USAGE if another node of the roster has an address of `entry`. */
MUST_CHECK int next_roster_check_addresses(const struct roster *roster, const struct roster_node *entry,
                                           struct err *err);

#endif
