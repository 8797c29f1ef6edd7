/* verify: the JSON that `evidence verify` shares with `evidence show`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_VERIFY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_VERIFY_H

#include "common/evidence/evidence.h"

/* Adds format, caveats and claims to the object `head`, prints it and frees it. Returns false on failure. */
bool verify_print(struct json_t *head, const struct evidence_format *f, const struct claims *c);

#endif
