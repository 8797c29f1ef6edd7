/* add_input: reads the lines of `enfilade add` from standard input. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_EDIT_ADD_INPUT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_EDIT_ADD_INPUT_H

#include "orchestrator/admin/join/join_lines.h"

/* Reads to the end, and adds the lines to the object. Without takes_lines, it neither asks nor waits for any. Errors:
 * ERR_USAGE, ERR_IO, and those of join_lines_parse. */
MUST_CHECK int add_input_read(json_t *lines, bool takes_lines, struct err *err);

#endif
