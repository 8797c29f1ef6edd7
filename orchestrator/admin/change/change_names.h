/* change_names: lists the people, nodes and workloads that a change adds, updates or removes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_NAMES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_NAMES_H

#include "orchestrator/admin/change/change.h"
#include "orchestrator/cli/description.h"

struct change_name {
    const char *group; /* a heading such as "Owners of shop/" */
    const char *verb;  /* "add", "remove", "update" or "replace the key of" */
    const char *name;
    const struct roster_node *node; /* its entry after the change, or NULL if it is no node then */
};
typedef void (*change_names_visit)(void *arg, struct change_name n);

/* It also visits the policies that the change halts. For the first change, everything counts as added. A name may be
 * visited several times. Errors: those of change_devices_each. */
MUST_CHECK int change_names_each(const struct change *c, change_names_visit visit, void *arg, struct err *err);

/* Is this a new policy for the prefix `name`, or a policy whose entry for the workload `name` changes? It is also true
 * for each approver of a policy whose approvers change. */
bool change_names_in_policy(const struct change_document *d, const char *name);

/* Do both changes add, remove or alter the same workload, node or policy, or the same person in one role or team? They
 * also overlap if both create the same prefix, or give it a new policy. */
bool change_names_overlap(const struct change *a, const struct change *b);
/* Lists what the change concerns, as in "auditors (add dave), node n5 (remove)". The text is empty for a renewal or a
 * lift. */
struct description change_names_describe(const struct change *c);

#endif
