/* keepalive: keeps a connection to every member of a chain in a pool, for a program that must answer at once.
 *
 * A node closes a connection that has been silent for a minute. A round asks each member for nothing, over the parked
 * connection if there is one, and parks it again. Nobody is told of a member that does not answer: a walk finds out. */
#ifndef ENFILADE_COMMON_DIAL_KEEPALIVE_H
#define ENFILADE_COMMON_DIAL_KEEPALIVE_H

#include "common/dial/dial.h"

#define KEEPALIVE_ROUND_MS 40000 /* from one round to the next */

struct keepalive;

/* Begins a round, which goes on while the loop runs. chain and roster are not kept; source as in struct dial_target.
 * The first DIAL_POOL_MAX members are asked. NULL: out of memory. */
struct keepalive *keepalive_start(uv_loop_t *loop, struct tls_context *tls, struct dial_pool *pool, const char *source,
                                  const struct document *roster, const struct document *chain);
const bool *keepalive_busy(const struct keepalive *w); /* true until every member has answered or failed */
void keepalive_free(struct keepalive *w); /* before the pool goes; cancels what has not been answered; NULL is fine */

#endif
