/* updater: newer documents come to a node by themselves. */
#ifndef ENFILADE_NODE_DOCUMENTS_UPDATER_H
#define ENFILADE_NODE_DOCUMENTS_UPDATER_H

#include "node/base/leaf.h"
#include "node/documents/papers.h"
#include <uv.h>

struct updater;
/* changed fires on the loop after documents were accepted. */
MUST_CHECK int updater_new(struct papers *p, uv_loop_t *loop, void (*changed)(void *arg), void *arg,
                           struct updater **ret);
void updater_tick(struct updater *s, const struct leaf *l); /* once a second; l: NULL before there is one */
void updater_stop(struct updater *s); /* nothing new is asked, and `changed` does not fire any more */
void updater_free(struct updater *s); /* after the loop has ended */

#endif
