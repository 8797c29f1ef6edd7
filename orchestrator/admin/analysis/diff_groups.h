/* diff_groups: gives the factors of two versions the same grouping, so that diff_conditions reports only real changes.
 *
 * The commands regroup a stage when they edit it. `add --approvers` turns `all: [NAME, EVIDENCE]` into
 * `all: [any: [all: [NAME, EVIDENCE]], APPROVALS]`, and a second workload joins that `any`. Every step here keeps the
 * meaning of a tree, so a poor guess makes the lines longer, but hides nothing. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_DIFF_GROUPS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_DIFF_GROUPS_H

#include "orchestrator/admin/analysis/policy_body.h"
#include <stdint.h>

/* Dissolves each `all` or `any` that has one child, or stands in another of its kind. False if memory runs out. */
bool diff_groups_flatten(json_t *stage);

const char *diff_groups_kind(json_t *factor); /* its key, or "" */
/* Returns a new list with the children of an `all`, or else with the factor. NULL if memory runs out. */
json_t *diff_groups_conditions(json_t *factor);

bool diff_groups_are_exact_names(const json_t *patterns);
/* Returns the names of the only workloads that can meet the alternative, or NULL if it does not list them exactly. */
const json_t *diff_groups_exact_names(json_t *alternative);
bool diff_groups_is_placeholder(json_t *alternative); /* of policy_entries.h, without further conditions */
/* Can one alternative be read as an edit of the other? Those for different workloads cannot. */
bool diff_groups_are_alike(json_t *a, json_t *b);

/* `was` and `now` are lists of conditions, with null in place of those that both have. If some conditions of one list
 * are an alternative in the other, this replaces both sides with null, and returns each as an `any`, which the caller
 * owns. *ret_positions gets a bit for each item that was taken from `was`. False if memory runs out. */
bool diff_groups_take_pair(json_t *was, json_t *now, json_t **ret_was, json_t **ret_now, uint64_t *ret_positions);

#endif
