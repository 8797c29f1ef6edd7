/* repair_files: copies the nodes' repair records into a directory of envelope files.
 *
 * Commands that work with files, such as `reseal` and `document status`, would otherwise see the members that the owner
 * chose. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_REPAIR_REPAIR_FILES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_REPAIR_REPAIR_FILES_H

#include "orchestrator/client/remote/remote.h"

/* Replaces the file of each secret's newest envelope with the nodes' copy, if that has the same text and other records.
 * Errors: those of envelope_index.h, remote_envelopes.h and file_write. */
MUST_CHECK int repair_files_update(struct remote *r, const char *directory, struct err *err);

#endif
