/* card: one request or standing approval, as an approver reads it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_CARD_H
#define ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_CARD_H

#include "orchestrator/admin/approve/docket.h"
#include "orchestrator/cli/json.h"

/* Every field that a yes signs is on it. */
void card_print(const struct matter *m);
void card_json(const struct matter *m, struct json *j); /* one object */
const char *card_from(const struct matter *m);          /* the address that most members see */

#endif
