/* vault_transit: the handlers of Vault's transit API. Each returns 0, SECRET_PENDING or an error. */
#ifndef ENFILADE_BRIDGE_VAULT_TRANSIT_H
#define ENFILADE_BRIDGE_VAULT_TRANSIT_H

#include "orchestrator/bridge/vault_call.h"

#define VAULT_PLAINTEXT_MAX ((size_t)64 * 1024)
#define VAULT_BATCH_MAX 4096u /* items */
/* Whatever is encrypted must fit into a request that decrypts it, even if the client indents or escapes its JSON. */
#define VAULT_ENCRYPTED_MAX ((size_t)1024 * 1024) /* bytes of the answer to a batch */
#define VAULT_REQUEST_MAX (2 * VAULT_ENCRYPTED_MAX)

MUST_CHECK int vault_transit_encrypt(struct vault_call *c, struct err *err);
MUST_CHECK int vault_transit_decrypt(struct vault_call *c, struct err *err);
MUST_CHECK int vault_transit_rewrap(struct vault_call *c, struct err *err);
/* These answer with the ciphertext of a new random key, and the first also with that key. */
MUST_CHECK int vault_transit_plain_data_key(struct vault_call *c, struct err *err);
MUST_CHECK int vault_transit_wrapped_data_key(struct vault_call *c, struct err *err);
MUST_CHECK int vault_transit_describe_key(struct vault_call *c, struct err *err);

#endif
