/* export: writes the network file that describes a network as it is now. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_EXPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_EXPORT_H

#include "common/documents/shelf.h"

/* Writes the file, and the policies into the directory `policies` next to it. It replaces no file. If path is NULL, it
 * prints the file and writes no policies. Errors: ERR_USAGE if a file exists already, ERR_DOCUMENTS, and those of
 * file_write. */
MUST_CHECK int export_network(const struct shelf *s, const char *path, struct err *err);
/* Initialises ret_text with that file, for plan_options.text. Errors: ERR_DOCUMENTS, ERR_NOMEM. */
MUST_CHECK int export_text(const struct shelf *s, struct buf *ret_text, struct err *err);

#endif
