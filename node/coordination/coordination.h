/* coordination: answers the requests with which people and signers coordinate through the nodes.
 *
 * Call everything on the loop's thread. */
#ifndef ENFILADE_NODE_COORDINATION_COORDINATION_H
#define ENFILADE_NODE_COORDINATION_COORDINATION_H

#include "node/base/caller.h"

/* Reads the pending items of n's store, and sets n->coordination. It blocks, so call it before the loop runs.
 * Errors: ERR_NOMEM, ERR_STORAGE. */
MUST_CHECK int coordination_open(struct node *n, struct err *err);
/* Call it after the store thread has stopped. It does nothing if n->coordination is NULL. */
void coordination_close(struct node *n);

/* The caller_handler for Reserve, Lease, ItemPut, ItemsGet and ItemDelete. It checks the caller's rights itself, so
 * the request table may pass on everybody who has CALLER_INTRODUCED. */
MUST_CHECK int coordination_handle(struct node *n, const struct caller *who, const struct message *m,
                                   caller_reply reply, void *arg);

/* Returns whether a pending item names this key as a reader, which gives it LOGIN_INVITED. An item counts only while
 * may_invite accepts its author and the key that sent it. */
bool coordination_is_invited(const struct node *n, const uint8_t key[ED25519_PUBLIC_LEN],
                             bool (*may_invite)(const void *arg, const uint8_t *key), const void *arg);
/* Returns how full the table of requests to join is. */
uint64_t coordination_join_percent(const struct node *n);
/* Returns the age of the oldest open change, or 0. */
uint64_t coordination_change_age_ms(const struct node *n);
/* The digest is equal at nodes that have the same items, apart from those of anonymous senders. */
void coordination_items_digest(const struct node *n, uint8_t ret[HASH_LEN]);
/* Returns the name of the signer that has this node's lease, or "". */
const char *coordination_signer(const struct node *n);

#endif
