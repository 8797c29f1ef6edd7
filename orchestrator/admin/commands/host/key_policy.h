/* key_policy: finds out whether a policy could use a key in this node, before `node key` binds the key to it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_KEY_POLICY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_KEY_POLICY_H

#include "orchestrator/admin/host/host.h"

struct key_policy {
    const char *name;
    const char *weakest; /* the template of --weakest, or NULL */
    const struct root_owner *owner;
    bool reads_stdin; /* for the key */
};

/* Warns on stderr if the policy is missing, could never use the key, or cannot be fetched. On a terminal it then asks,
 * and returns ERR_USAGE if the user declines. A script continues, because it may create the key before the policy. */
MUST_CHECK int key_policy_confirm(const struct host *h, const struct key_policy *wanted, struct err *err);

#endif
