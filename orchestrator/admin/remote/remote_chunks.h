/* remote_chunks: keeps the chunks of a list of secrets on disk, so that the nodes need to send only those that changed.
 *
 * A chunk counts for a node only if that node has sent it or named its digest in this listing. So the cache only saves
 * traffic, and cannot change the result. A cache that cannot be read or written is no error. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_CHUNKS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_CHUNKS_H

#include "orchestrator/client/remote/remote.h"

struct remote_chunks;

/* Reads the chunks of the last listing with this request. */
struct remote_chunks *remote_chunks_new(const struct remote *r, const struct msg_secrets_get *request);
/* Returns SecretsGet.known for this node's page after that position. It is valid until the next call for that node. */
struct bytes remote_chunks_offer(struct remote_chunks *c, size_t node, struct bytes after);
/* Calls `take` for each chunk of the node's page. Errors: ERR_FORMAT, and those of `take`. */
MUST_CHECK int remote_chunks_each(struct remote_chunks *c, size_t node, const struct message *page,
                                  int (*take)(void *arg, size_t node, const struct message *chunk, struct err *err),
                                  void *arg, struct err *err);
/* Replaces the cached chunks by those that the nodes have listed now. */
void remote_chunks_save(struct remote_chunks *c);
void remote_chunks_free(struct remote_chunks *c); /* NULL is fine */

#endif
