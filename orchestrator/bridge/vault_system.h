/* vault_system: the handlers for what Vault's clients ask first. Each returns 0, SECRET_PENDING or an error. */
#ifndef ENFILADE_BRIDGE_VAULT_SYSTEM_H
#define ENFILADE_BRIDGE_VAULT_SYSTEM_H

#include "orchestrator/bridge/vault_call.h"

/* The bridge reports itself as sealed while it cannot open its first key, or without keys its first secret. */
MUST_CHECK int vault_system_health(struct vault_call *c, struct err *err);
MUST_CHECK int vault_system_seal_status(struct vault_call *c, struct err *err);
MUST_CHECK int vault_system_init(struct vault_call *c, struct err *err);
MUST_CHECK int vault_system_leader(struct vault_call *c, struct err *err);

MUST_CHECK int vault_system_look_up_token(struct vault_call *c, struct err *err);
MUST_CHECK int vault_system_renew_token(struct vault_call *c, struct err *err);
/* Always refuses, with advice. */
MUST_CHECK int vault_system_create_token(struct vault_call *c, struct err *err);

MUST_CHECK int vault_system_list_mounts(struct vault_call *c, struct err *err);
MUST_CHECK int vault_system_list_ui_mounts(struct vault_call *c, struct err *err);
/* c->path begins with the name of the mount. */
MUST_CHECK int vault_system_describe_mount(struct vault_call *c, struct err *err);

#endif
