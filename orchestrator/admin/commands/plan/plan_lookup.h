/* plan_lookup: finds keys in a root, and halts and policies in the status. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_LOOKUP_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_LOOKUP_H

#include "orchestrator/admin/commands/plan/plan_inside.h"

/* `owner` is the prefix of a holder or writer, and NULL for a key of a role or an auditor. */
typedef void (*plan_member_visit)(void *arg, const struct root_owner *owner, const struct note_key *key);
void plan_root_each_member(const struct root *root, plan_member_visit visit, void *arg); /* the present ones */
void plan_root_each_key(const struct root *root, plan_member_visit visit, void *arg);    /* a key may come again */
const struct note_key *plan_root_find(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN]); /* or NULL */
bool plan_is_halted(const struct planning *p, const char *kind, const char *name); /* kind: "node" or "policy" */
/* Does the plan remove the node with this name? A host's status key has the name of its node. */
bool plan_removes_node(const struct planning *p, const char *name);
bool plan_is_member(const struct root *root, const struct root_owner *o, enum team_role role, const uint8_t *key);
/* Is this entry of the status a policy that has no draft? */
bool plan_drops_policy(const struct planning *p, const struct status_entry *e);

#endif
