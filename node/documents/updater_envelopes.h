/* updater_envelopes: imports any number of envelopes from the subdirectory `envelopes` of the documents directory.
 *
 * The node's start does not wait for it. The directory is scanned when a file is added or removed, and once a
 * minute. A scan works in portions, and reads the next portion only after the previous one is on disk. It reads only
 * files that have changed since the last scan, and verifies only those that the store lacks. Refused files are
 * retried with the next status, or after ten minutes. Call all functions on the loop's thread. */
#ifndef ENFILADE_NODE_DOCUMENTS_UPDATER_ENVELOPES_H
#define ENFILADE_NODE_DOCUMENTS_UPDATER_ENVELOPES_H

#include "node/documents/papers.h"

struct updater_envelopes;

/* `changed` is called after new documents have been accepted. ERR_NOMEM. */
MUST_CHECK int updater_envelopes_new(struct papers *p, void (*changed)(void *arg), void *arg,
                                     struct updater_envelopes **ret);
void updater_envelopes_tick(struct updater_envelopes *b); /* about once a second */
void updater_envelopes_stop(struct updater_envelopes *b);
void updater_envelopes_free(struct updater_envelopes *b); /* when the workers have stopped; NULL is fine */

#endif
