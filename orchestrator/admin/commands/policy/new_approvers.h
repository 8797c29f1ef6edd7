/* new_approvers: gives a policy with approvers from `policy new` what it takes from the network. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_NEW_APPROVERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_NEW_APPROVERS_H

#include "common/documents/types.h"
#include <jansson.h>

/* Appends the list with each name replaced by that person's key. `root` is NULL without a network. ERR_USAGE. */
MUST_CHECK int new_approvers_resolve(const struct document *root, const char *list, struct buf *out, struct err *err);

/* Returns [{"patterns": [PATTERN], "evidence": EVIDENCE}] with the TPM checks that `model` has for the workloads in
 * `list`, or for all if that is NULL. The list's other words come last, without evidence. Returns NULL if there is no
 * such check, or `model` is NULL. */
json_t *new_approvers_find_checks(const struct document *model, const char *list);
/* Appends them as one item of a stage's `all`. */
void new_approvers_write_checks(const json_t *checks, struct buf *out);

#endif
