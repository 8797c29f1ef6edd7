/* display: prints one request or standing approval for an approver. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_DISPLAY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_DISPLAY_H

#include "orchestrator/admin/commands/approve/inbox.h"
#include "orchestrator/cli/json.h"

/* Prints the item on stdout, with every field that an approval would sign. */
void display_print(const struct inbox_item *m);
void display_json(const struct inbox_item *m, struct json *j);  /* one object */
const char *display_source_address(const struct inbox_item *m); /* The requester's address as most members report it. */

#endif
