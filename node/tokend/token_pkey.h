/* token_pkey: the identity key as an EVP_PKEY where libp11 0.4 cannot serve.
 *
 * That library lists no key in a token that holds an Ed25519 key, and finds no token by URI. */
#ifndef ENFILADE_NODE_TOKEND_TOKEN_PKEY_H
#define ENFILADE_NODE_TOKEND_TOKEN_PKEY_H

#include "node/tokend/vault.h"

/* ret_pkey: an EVP_PKEY * that signs through v, which must outlive it. ERR_NOMEM. */
MUST_CHECK int token_pkey_new(struct vault *v, void **ret_pkey, struct err *err);

#endif
