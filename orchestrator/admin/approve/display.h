/* display: one request or standing approval, as an approver reads it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_DISPLAY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_DISPLAY_H

#include "orchestrator/admin/approve/inbox.h"
#include "orchestrator/cli/json.h"

/* Every field that a yes signs is on it. */
void display_print(const struct inbox_item *m);
void display_json(const struct inbox_item *m, struct json *j);  /* one object */
const char *display_source_address(const struct inbox_item *m); /* the address that most members see */

#endif
