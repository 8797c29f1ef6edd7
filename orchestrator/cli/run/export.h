/* export: opens the secrets of an owner's list, and writes the text that `secret import` reads (export_format.h). */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_EXPORT_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_EXPORT_H

#include "orchestrator/cli/walk_call.h"

/* Reads the list from stdin, and checks all of it before the first walk. There is no text unless every secret has
 * opened. Errors: ERR_USAGE, ERR_NOMEM, and those of a walk. */
MUST_CHECK int export_open(const struct walk_call *call, const char *prefix, struct secret **ret_text, struct err *err);

#endif
