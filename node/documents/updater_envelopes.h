/* updater_envelopes: any number of envelopes, from the folder `envelopes` in the node's folder of documents.
 *
 * No start waits for it. It is swept in portions, each after the one before is on the disk: when a file comes or goes,
 * and once a minute. A sweep reads only the files that have changed since the last one, and verifies only what the
 * store lacks. What was refused is tried again with the next status, or after ten minutes. The loop's thread. */
#ifndef ENFILADE_NODE_DOCUMENTS_UPDATER_ENVELOPES_H
#define ENFILADE_NODE_DOCUMENTS_UPDATER_ENVELOPES_H

#include "node/documents/papers.h"

struct updater_envelopes;

/* changed: documents were accepted. ERR_NOMEM. */
MUST_CHECK int updater_envelopes_new(struct papers *p, void (*changed)(void *arg), void *arg,
                                     struct updater_envelopes **ret);
void updater_envelopes_tick(struct updater_envelopes *b); /* about once a second */
void updater_envelopes_stop(struct updater_envelopes *b);
void updater_envelopes_free(struct updater_envelopes *b); /* when the workers have stopped; NULL is fine */

#endif
