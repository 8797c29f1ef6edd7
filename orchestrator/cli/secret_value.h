/* secret_value: opens one secret, or one field of it, into locked memory. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_SECRET_VALUE_H
#define ENFILADE_ORCHESTRATOR_CLI_SECRET_VALUE_H

#include "orchestrator/cli/walk_call.h"

/* `reference` is NAME or NAME#FIELD. Prints progress and errors, and returns the exit code. */
int secret_value_open(struct walk_call *call, const char *reference, struct secret **ret_value);

#endif
