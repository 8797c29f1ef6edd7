/* vault_kv: the handlers of Vault's key-value API, version 2. Each returns 0, SECRET_PENDING or an error.
 *
 * Only the current value of a secret is served, and a path reports the version of its secret. But a path that is a
 * number or is given several times counts positions: its version N is the Nth --secret with that path. MariaDB stores
 * a key's version in its tables, so that version must not change with a reseal. */
#ifndef ENFILADE_BRIDGE_VAULT_KV_H
#define ENFILADE_BRIDGE_VAULT_KV_H

#include "orchestrator/bridge/vault_call.h"

MUST_CHECK int vault_kv_read(struct vault_call *c, struct err *err);
MUST_CHECK int vault_kv_describe(struct vault_call *c, struct err *err);

#endif
