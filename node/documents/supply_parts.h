/* supply_parts: gathers the parts of an inventory or a status that has been verified, before it goes onto the shelf. */
#ifndef ENFILADE_NODE_SUPPLY_PARTS_H
#define ENFILADE_NODE_SUPPLY_PARTS_H

#include "node/base/leaf.h"
#include <uv.h>

struct supply_parts;
MUST_CHECK int supply_parts_new(const struct node *n, uv_loop_t *loop, struct supply_parts **ret);
void supply_parts_tick(struct supply_parts *g, const struct leaf *l); /* l: borrowed until the next tick, or NULL */
/* Fills d->parts from the shelf, the node's folder, the configuration servers and other nodes, as far as they have
 * them. One at a time; nobody else touches d meanwhile. True: done will fire once, on the loop, never from inside.
 * False: there is nothing to wait for. */
bool supply_parts_gather(struct supply_parts *g, struct document *d, void (*done)(void *arg), void *arg);
void supply_parts_stop(struct supply_parts *g); /* nobody is asked any more; done may fire from inside */
void supply_parts_free(struct supply_parts *g); /* after the loop has ended; NULL is fine */

#endif
