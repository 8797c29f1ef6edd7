/* warm: keeps a connection to every member of a chain in a pool, for a program that must answer at once.
 *
 * A node closes a connection that has been silent for a minute. A round asks each member for nothing, over the parked
 * connection if there is one, and parks it again. Nobody is told of a member that does not answer: a walk finds out. */
#ifndef ENFILADE_DIAL_WARM_H
#define ENFILADE_DIAL_WARM_H

#include "common/dial/dial.h"

#define WARM_ROUND_MS 40000 /* from one round to the next */

struct warm;

/* Begins a round, which goes on while the loop runs. chain and roster are not kept; source as in struct dial_target.
 * The first DIAL_POOL_MAX members are asked. NULL: out of memory. */
struct warm *warm_start(uv_loop_t *loop, struct tls_context *tls, struct dial_pool *pool, const char *source,
                        const struct document *roster, const struct document *chain);
const bool *warm_busy(const struct warm *w); /* true until every member has answered or failed */
void warm_free(struct warm *w); /* before the pool goes; cancels what has not been answered; NULL is fine */

#endif
