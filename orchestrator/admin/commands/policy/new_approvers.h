/* new_approvers: finds the keys of the approvers that `policy new` gets by name. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_NEW_APPROVERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_NEW_APPROVERS_H

#include "common/documents/types.h"
#include <jansson.h>

/* Appends the list with each name replaced by that person's key. `root` is NULL without a network. ERR_USAGE. */
MUST_CHECK int new_approvers_resolve(const struct document *root, const json_t *words, struct buf *out,
                                     struct err *err);

#endif
