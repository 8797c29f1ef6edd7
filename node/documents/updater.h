/* updater: keeps a node's documents up to date, from its documents directory and from the configuration servers. */
#ifndef ENFILADE_NODE_DOCUMENTS_UPDATER_H
#define ENFILADE_NODE_DOCUMENTS_UPDATER_H

#include "node/base/leaf.h"
#include "node/documents/papers.h"
#include <uv.h>

struct updater;
/* `changed` is called on the loop after new documents have been accepted. */
MUST_CHECK int updater_new(struct papers *p, uv_loop_t *loop, void (*changed)(void *arg), void *arg,
                           struct updater **ret);
/* Call this once a second. l is NULL until the node has a TLS certificate. */
void updater_tick(struct updater *s, const struct leaf *l);
void updater_stop(struct updater *s); /* starts nothing new, and no longer calls `changed` */
void updater_free(struct updater *s); /* after the loop has ended */

#endif
