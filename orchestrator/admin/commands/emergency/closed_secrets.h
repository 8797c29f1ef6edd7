/* closed_secrets: says which secrets the revocation of an approver or a signer has closed. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_EMERGENCY_CLOSED_SECRETS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_EMERGENCY_CLOSED_SECRETS_H

#include "orchestrator/admin/publish/renew.h"

/* Warns of each policy that needs one of the revoked keys, and of its secrets. */
void closed_secrets_warn(const struct loader *l, const struct renew_changes *changes, const struct document *before,
                         const struct document *status);

#endif
