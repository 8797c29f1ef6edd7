/* policy_entries: lists and removes the workloads that a policy names exactly, without a pattern.
 *
 * A factor needs at least one name. So where the last name leaves, two factors demand two different names, which no
 * workload can have. The other conditions stay beside this *placeholder*, and apply to the next workload. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_ENTRIES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_ENTRIES_H

#include "common/documents/types.h"
#include <jansson.h>

/* Returns {WORKLOAD: [EVIDENCE]} with the TPM factors of the alternatives that name each workload. The list is empty if
 * there are none, and the value is null if the stages have different ones. `policy` may be NULL. */
json_t *policy_entries_list(const struct document *policy);
/* Do two such lists accept the same PCR values, in any order? */
bool policy_entries_have_same_pcrs(const json_t *a, const json_t *b);
/* Sets *ret to {WORKLOAD: true} for the names that a dropped key once had, and that a policy may still list. Errors:
 * ERR_NOMEM, and those of devices_each. */
MUST_CHECK int policy_entries_list_dropped(const struct document *inventory, json_t **ret, struct err *err);

/* These edit a tree from policy_draft_tree, and return false if memory runs out. */
bool policy_entries_remove(json_t *rules, const char *workload);
/* Call these before and after pcr_alternatives_enter, which takes the placeholder for an ordinary alternative. */
bool policy_entries_open_placeholder(json_t *rules);
bool policy_entries_close_placeholder(json_t *rules);

bool policy_entries_is_placeholder(const char *name);
json_t *policy_entries_children(json_t *factor); /* of `all`, `any` or `at_least`; NULL for a single factor */

#endif
