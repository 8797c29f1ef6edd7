/* updater_parts: gathers the parts of an inventory or a status that has been verified, before it goes onto the shelf.
 */
#ifndef ENFILADE_NODE_DOCUMENTS_UPDATER_PARTS_H
#define ENFILADE_NODE_DOCUMENTS_UPDATER_PARTS_H

#include "node/base/leaf.h"
#include <uv.h>

struct updater_parts;
MUST_CHECK int updater_parts_new(const struct node *n, uv_loop_t *loop, struct updater_parts **ret);
void updater_parts_tick(struct updater_parts *g, const struct leaf *l); /* l: borrowed until the next tick, or NULL */
/* Fills d->parts from the shelf, the node's folder, the configuration servers and other nodes, as far as they have
 * them. One at a time; nobody else touches d meanwhile. True: done will fire once, on the loop, never from inside.
 * False: there is nothing to wait for. */
bool updater_parts_gather(struct updater_parts *g, struct document *d, void (*done)(void *arg), void *arg);
void updater_parts_stop(struct updater_parts *g); /* nobody is asked any more; done may fire from inside */
void updater_parts_free(struct updater_parts *g); /* after the loop has ended; NULL is fine */

#endif
