/* plan_lookup: finds keys in a root, and halts and policies in the status. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_LOOKUP_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_LOOKUP_H

#include "orchestrator/admin/commands/plan/plan_inside.h"

/* Returns each key of the roles, the auditors and the owners in turn, and then NULL. */
const struct note_key *plan_root_key(const struct root *root, size_t number);
const struct note_key *plan_root_find(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN]); /* or NULL */
bool plan_is_halted(const struct planning *p, const char *kind, const char *name); /* kind: "node" or "policy" */
/* Is this entry of the status a policy that has no draft? */
bool plan_drops_policy(const struct planning *p, const struct status_entry *e);

#endif
