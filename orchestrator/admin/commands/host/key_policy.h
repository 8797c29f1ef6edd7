/* key_policy: finds out whether a policy could use a key in this node, before `node key` binds the key to it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_KEY_POLICY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_KEY_POLICY_H

#include "orchestrator/admin/host/host.h"

struct key_policy {
    const char *name;
    const char *weakest; /* the template of --weakest, or NULL */
    const struct root_owner *owner;
};

/* Fails if the policy is missing, could never use the key, or cannot be fetched. */
MUST_CHECK int key_policy_check(const struct host *h, const struct key_policy *wanted, struct err *err);

#endif
