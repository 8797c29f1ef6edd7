/* token_pkey: provides the identity key as an EVP_PKEY in the cases that libp11 0.4 cannot handle.
 *
 * libp11 lists no keys in a token that holds an Ed25519 key, and it cannot find a token by URI. */
#ifndef ENFILADE_NODE_TOKEND_TOKEN_PKEY_H
#define ENFILADE_NODE_TOKEND_TOKEN_PKEY_H

#include "node/tokend/vault.h"

/* *ret_pkey receives an EVP_PKEY * that signs through v. v must outlive it. Errors: ERR_NOMEM. */
MUST_CHECK int token_pkey_new(struct vault *v, void **ret_pkey, struct err *err);

#endif
