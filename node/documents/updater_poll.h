/* updater_poll: polls the roster's configuration servers for newer documents, one server at a time. */
#ifndef ENFILADE_NODE_DOCUMENTS_UPDATER_POLL_H
#define ENFILADE_NODE_DOCUMENTS_UPDATER_POLL_H

#include "node/base/leaf.h"
#include "node/documents/papers.h"
#include <uv.h>

struct updater_poll;
/* `changed` is called on the loop after new documents have been accepted. ERR_NOMEM. */
MUST_CHECK int updater_poll_new(struct papers *p, uv_loop_t *loop, void (*changed)(void *arg), void *arg,
                                struct updater_poll **ret);
void updater_poll_tick(struct updater_poll *a, const struct leaf *l); /* once a second */
void updater_poll_stop(struct updater_poll *a);                       /* cancels the request in progress */
void updater_poll_free(struct updater_poll *a);                       /* after the loop has ended */

#endif
