/* vault_kv: the handlers of Vault's key-value API, version 2. Each returns 0, SECRET_PENDING or an error. */
#ifndef ENFILADE_BRIDGE_VAULT_KV_H
#define ENFILADE_BRIDGE_VAULT_KV_H

#include "orchestrator/bridge/vault_call.h"

MUST_CHECK int vault_kv_read(struct vault_call *c, struct err *err);
MUST_CHECK int vault_kv_describe(struct vault_call *c, struct err *err);

#endif
