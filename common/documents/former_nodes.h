/* former_nodes: the log keys of HSM nodes that have left the roster.
 *
 *   # former-node: NAME LOG-KEY        the Ed25519 public key in hex
 *
 * Repair records carry receipts of nodes that may have left long ago. With these lines the current roster is all that
 * a workload needs to verify them, so it trusts no earlier signers. */
#ifndef ENFILADE_DOCUMENTS_FORMER_NODES_H
#define ENFILADE_DOCUMENTS_FORMER_NODES_H

#include "common/documents/types.h"

struct reader;

#define FORMER_NODES_MAX 2048u

/* The roster's parser and writer call these. */
MUST_CHECK int former_nodes_read(struct reader *r, struct roster *roster);
void former_nodes_write(const struct roster *roster, struct buf *out);

/* Call this before writing the roster `next`. It sets next->former to the former nodes of `last` and the HSM nodes
 * that `next` drops, allocated in `memory`. Beyond the limit, the oldest are left out. ERR_NOMEM. */
MUST_CHECK int former_nodes_inherit(const struct roster *last, struct roster *next, struct arena *memory,
                                    struct err *err);
/* Is this the node's log key? For an HSM node of the roster, only its present key counts. */
bool former_nodes_has_log_key(const struct roster *roster, const char *node, const uint8_t key[ED25519_PUBLIC_LEN]);
const struct roster_node *former_nodes_find_hsm(const struct roster *roster, const char *name); /* or NULL */
bool former_nodes_include(const struct roster *roster, const char *name);

#endif
