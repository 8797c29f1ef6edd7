/* first_change: checks that the founder has hidden nothing in the documents that the first change starts from. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_EDIT_FIRST_CHANGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_EDIT_FIRST_CHANGE_H

#include "common/documents/shelf.h"
#include <jansson.h>

/* `file` is the network that the signer's arguments and lines describe (network_edit.h). The documents must be those
 * that `network found` writes for one of its nodes. Errors: ERR_INTEGRITY, and ERR_USAGE if the file lacks that node
 * or its status key. */
MUST_CHECK int first_change_check_base(const struct shelf *s, json_t *file, struct err *err);

#endif
