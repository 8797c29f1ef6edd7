/* sync: keeps this node's documents and envelopes as complete as those of the other nodes.
 *
 * It follows other nodes' feeds, serves its own, and sets node->is_catching_up. Call all functions on the loop. */
#ifndef ENFILADE_NODE_SYNC_H
#define ENFILADE_NODE_SYNC_H

#include "node/base/caller.h"
#include "node/base/leaf.h"
#include "node/documents/papers.h"

typedef struct uv_loop_s uv_loop_t;

/* Call this after the documents are loaded. `changed` is called after new documents have been accepted. ERR_NOMEM. */
MUST_CHECK int sync_new(struct papers *p, uv_loop_t *loop, void (*changed)(void *arg), void *arg, struct sync **ret);
/* Call this ten times a second. l is NULL until the node has a TLS certificate, and then lives as long as s. */
void sync_tick(struct sync *s, const struct leaf *l, bool is_listening);
void sync_stop(struct sync *s); /* answers all waiting requests, closes its connections, and starts nothing new */
void sync_free(struct sync *s); /* after the loop has ended; NULL is fine */

/* Returns true until the node has caught up, or has copied what it can from the nodes that it can reach. */
bool sync_is_starting(const struct sync *s);
/* Returns true while the node must not serve workloads. A node whose store is intact waits only while it is starting.
 * A restored node, and a new configuration server, wait until they have caught up. s may be NULL. */
bool sync_holds_back_workloads(const struct sync *s);
/* Says what a node that is catching up waits for. */
void sync_describe(const struct sync *s, char ret[ERR_TEXT_MAX]);

/* The handlers (node/base/caller.h) for FeedGet, which only members may send, and for SecretsGet. */
MUST_CHECK int sync_answer_feed(struct node *n, const struct caller *who, const struct message *m, caller_reply reply,
                                void *arg);
MUST_CHECK int sync_answer_secrets(struct node *n, const struct caller *who, const struct message *m,
                                   caller_reply reply, void *arg);

#endif
