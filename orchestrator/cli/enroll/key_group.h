/* key_group: lets the members of one group read the workload's key, for `enfilade enroll --group`. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_ENROLL_KEY_GROUP_H
#define ENFILADE_ORCHESTRATOR_CLI_ENROLL_KEY_GROUP_H

#include "orchestrator/client/path.h"

struct key_group_files {
    const struct path *key, *documents;
    const struct path *directory; /* of client.yaml */
};

/* Makes the key if there is none. It gets the group with this name, which is remembered beside it. If that is NULL,
 * a new key gets the remembered group, and an existing one stays as it is. Only the group root replaces another.
 * ERR_USAGE, ERR_CONFIG, ERR_IO. */
MUST_CHECK int key_group_prepare_key(struct key_group_files files, const char *name, struct err *err);

#endif
