/* updater_parts: collects the parts of a verified inventory or status before it is put on the shelf. */
#ifndef ENFILADE_NODE_DOCUMENTS_UPDATER_PARTS_H
#define ENFILADE_NODE_DOCUMENTS_UPDATER_PARTS_H

#include "node/base/leaf.h"
#include <uv.h>

struct updater_parts;
MUST_CHECK int updater_parts_new(const struct node *n, uv_loop_t *loop, struct updater_parts **ret);
/* l may be NULL. It must stay valid until the next tick. */
void updater_parts_tick(struct updater_parts *g, const struct leaf *l);
/* Fills d->parts from the shelf, the documents directory, the configuration servers and other nodes, as far as they
 * have them. Only one call may be in progress, and nothing else may use d in the meantime. If it returns true, done
 * is called once, on the loop, and never from inside this call. If it returns false, there is nothing to wait for. */
bool updater_parts_gather(struct updater_parts *g, struct document *d, void (*done)(void *arg), void *arg);
void updater_parts_stop(struct updater_parts *g); /* sends no more requests; it may call done */
void updater_parts_free(struct updater_parts *g); /* after the loop has ended; NULL is fine */

#endif
