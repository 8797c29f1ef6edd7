/* keepalive: keeps a pooled connection to every member of a chain open, so that a later walk needs no handshakes.
 *
 * A node closes a connection that has been idle for a minute. Each round sends every member a request for a document
 * that does not exist, over the pooled connection if there is one, and returns the connection to the pool. A member
 * that does not answer is not reported, because the next walk will notice. */
#ifndef ENFILADE_COMMON_DIAL_KEEPALIVE_H
#define ENFILADE_COMMON_DIAL_KEEPALIVE_H

#include "common/dial/dial.h"

#define KEEPALIVE_ROUND_MS 40000 /* the interval between rounds */

struct keepalive;

/* Starts a round, which proceeds while the loop runs. It contacts the first DIAL_POOL_MAX members. chain and roster are
 * needed only during the call, and `source` is as in struct dial_target. Returns NULL if memory runs out. */
struct keepalive *keepalive_start(uv_loop_t *loop, struct tls_context *tls, struct dial_pool *pool, const char *source,
                                  const struct document *roster, const struct document *chain);
const bool *keepalive_busy(const struct keepalive *k); /* true until every member has answered or failed */
/* Cancels unanswered requests. Call it before freeing the pool. Accepts NULL. */
void keepalive_free(struct keepalive *k);

#endif
