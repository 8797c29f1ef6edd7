/* display: prints one request or standing approval for an approver. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_DISPLAY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_DISPLAY_H

#include "orchestrator/admin/commands/approve/inbox.h"
#include "orchestrator/cli/json.h"

/* Prints on stdout what an approver needs to decide. `approve show` has every field that an approval signs. */
void display_print(const struct inbox_item *m);
void display_json(const struct inbox_item *m, struct json *j);  /* one object */
const char *display_source_address(const struct inbox_item *m); /* The requester's address as most members report it. */

#define DISPLAY_NAMES_MAX ((size_t)CHAIN_ENVELOPES_MAX * (SECRET_NAME_MAX + 2))
/* Writes the names of all secrets that an approval opens, separated by ", ". Among several, a secret without a name
 * appears as its id. A single secret without a name gives "". */
void display_secret_names(const struct inbox_item *m, char ret[DISPLAY_NAMES_MAX]);

#endif
