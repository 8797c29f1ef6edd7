/* host_tokens: asks enfilade-tokend about the tokens that tokend.yaml names. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_TOKENS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_TOKENS_H

#include "orchestrator/admin/host/host.h"

/* Returns the text of proto/key_places.h. It initialises ret_places, also after an error. */
MUST_CHECK int host_tokens_list(const struct host *h, struct buf *ret_places, struct err *err);
/* Initialises ret with a line for the successor of each open consent. It stays empty if tokend does not answer. */
void host_tokens_successors(const struct host *h, struct buf *ret);
/* If a new node's HSM lacks Ed25519 and tokend.yaml has no log_token, adds one in SoftHSM. host_keys_make creates it.
 */
MUST_CHECK int host_tokens_add_log_token(const struct host *h, struct err *err);

#endif
