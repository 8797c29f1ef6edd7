/* token_query: the commands `list` and `ed25519`, with which `enfilade node` asks about the configured tokens. */
#ifndef ENFILADE_NODE_TOKEND_TOKEN_QUERY_H
#define ENFILADE_NODE_TOKEND_TOKEN_QUERY_H

#include "node/tokend/config.h"

/* Loads all keys as a worker would, and prints where each is stored (proto/key_places.h). Errors: those of vault_open,
 * and ERR_IO. A call into the module that hangs raises SIGALRM. */
MUST_CHECK int token_query_list(const struct tokend_config *c, bool with_fingerprints, struct err *err);

/* Prints "yes" if the token for the log's keys has such a key or can use a temporary one, and otherwise "no". A token
 * that cannot use a temporary P-256 key either is an error. Errors: those of vault_open, and ERR_IO. */
MUST_CHECK int token_query_ed25519(const struct tokend_config *c, struct err *err);

#endif
