/* admit_attestation: verifies the key attestation that comes with an entry file. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_ADMIT_ATTESTATION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_ADMIT_ATTESTATION_H

#include "orchestrator/admin/commands/files/roster_change.h"

/* If the entry names a new attestation, this verifies it and saves it with the documents. It warns if the entry drops
 * one, or shares its device with another node. Errors: ERR_DOCUMENTS if the file is missing, and those of
 * key_attestation_verify and file_write. */
MUST_CHECK int admit_attestation_check(const struct roster_change *a, const struct roster_node *n, struct err *err);

#endif
