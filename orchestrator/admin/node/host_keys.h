/* host_keys: the keys of a host, made by enfilade-tokend; a configuration server's in a file. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NODE_HOST_KEYS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NODE_HOST_KEYS_H

#include "orchestrator/admin/node/host.h"

/* The folders that the units would make, for what runs before them. */
MUST_CHECK int host_keys_prepare(const struct host *h, struct err *err);
/* Makes what is not there yet, and puts the public halves into h->me. */
MUST_CHECK int host_keys_make(struct host *h, struct err *err);
/* key: "mirror" or "identity", of a stopped node. Then h->me has all keys as they are now. */
MUST_CHECK int host_keys_replace(struct host *h, const char *key, struct err *err);
MUST_CHECK int host_keys_change_pin(const struct host *h, struct err *err);

#endif
