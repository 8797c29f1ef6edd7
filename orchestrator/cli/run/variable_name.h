/* variable_name: which names `run` gives to variables and files. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_VARIABLE_NAME_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_VARIABLE_NAME_H

#include "common/base/bytes.h"

#define VARIABLE_NAME_MAX 128
#define VARIABLE_NAME_RULE "a variable's name has up to 128 letters, digits and _, and does not begin with a digit"
#define VARIABLE_NAME_FILE_RULE "a file's name has up to 128 bytes, contains no /, and does not begin with two dots"

typedef char variable_name[VARIABLE_NAME_MAX + 1];

/* Joins the two parts. Returns false if the result is not a valid name. */
bool variable_name_join(struct bytes prefix, struct bytes rest, variable_name ret);
/* The same for a file that no variable points to. Names that begin with two dots are reserved, as in Kubernetes. */
bool variable_name_of_file(struct bytes name, variable_name ret);
/* Checks a prefix for variables that are named after a secret's fields. It must be a valid name. Prefixes that control
 * other software are refused, because whoever stores the secret chooses the rest of each name. Errors: ERR_USAGE. */
MUST_CHECK int variable_name_check_prefix(const char *prefix, struct err *err);

#endif
