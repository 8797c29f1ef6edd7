/* repair_pass: goes once through all envelopes that the nodes hold, and repairs the slots that are due. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_REPAIR_REPAIR_PASS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_REPAIR_REPAIR_PASS_H

#include "orchestrator/admin/commands/secret/repair/repair_routing.h"

/* Call remote_sync before it. What happens to single slots goes into the report, and progress to stderr. Errors: those
 * of remote_envelopes.h, ERR_DOCUMENTS, ERR_NOMEM. */
MUST_CHECK int repair_pass_run(struct remote *r, const struct repair_wishes *wishes, struct repair_report *report,
                               struct err *err);

#endif
