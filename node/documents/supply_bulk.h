/* supply_bulk: any number of envelopes, from the folder `envelopes` in the node's folder of documents.
 *
 * No start waits for it. It is swept in portions, each after the one before is on the disk: when a file comes or goes,
 * and once a minute. A sweep reads only the files that have changed since the last one, and verifies only what the
 * store lacks. What was refused is tried again with the next status, or after ten minutes. The loop's thread. */
#ifndef ENFILADE_NODE_SUPPLY_BULK_H
#define ENFILADE_NODE_SUPPLY_BULK_H

#include "node/documents/papers.h"

struct supply_bulk;

/* changed: documents were accepted. ERR_NOMEM. */
MUST_CHECK int supply_bulk_new(struct papers *p, void (*changed)(void *arg), void *arg, struct supply_bulk **ret);
void supply_bulk_tick(struct supply_bulk *b); /* about once a second */
void supply_bulk_stop(struct supply_bulk *b);
void supply_bulk_free(struct supply_bulk *b); /* when the workers have stopped; NULL is fine */

#endif
