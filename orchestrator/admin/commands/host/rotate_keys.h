/* rotate_keys: replaces a node's keys kem, seal and peer. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_ROTATE_KEYS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_ROTATE_KEYS_H

#include "orchestrator/admin/host/host.h"

/* Generates the new keys, and hands out the entry that has both sets. */
MUST_CHECK int rotate_keys_begin(struct host *h, struct err *err);

#endif
