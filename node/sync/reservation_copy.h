/* reservation_copy: gives a node with a new or restored store the reservations that it may have granted before.
 *
 * A number that was reserved at a majority would otherwise be granted a second time once one disk is lost. The pages
 * are FeedGet and Feed messages. Nobody signs them, so a lying node can make this node skip numbers, and nothing
 * else. */
#ifndef ENFILADE_NODE_SYNC_RESERVATION_COPY_H
#define ENFILADE_NODE_SYNC_RESERVATION_COPY_H

#include "node/base/caller.h"

#define RESERVATION_COPY_PAGES_MAX 4096u  /* that are read from one node */
#define RESERVATION_COPY_ROWS_MAX 262144u /* that are taken from one node */

/* Answers a FeedGet with reservations_after. Feed.cursor is where to go on, or empty at the end. */
void reservation_copy_answer(const struct node *n, struct bytes after, caller_reply reply, void *arg);
/* Queues the page's reservations on the store thread, so they come before any later Reserve. ERR_FORMAT, ERR_BUSY,
 * ERR_NOMEM. */
MUST_CHECK int reservation_copy_take(const struct node *n, const struct msg_feed *page);

#endif
