/* roster_keys: gives access to a node's keys `kem`, `seal` and `peer`. During a rotation, the roster lists two sets of
 * them.
 *
 * The fields `kem`, `seal` and `peer` are the current set. The next set is in a signed comment line:
 *
 *   # next-keys: NODE KEM SEAL PEER
 *
 * Walks use the current `kem` and `peer`. Shares open under either `seal`, and new ones are sealed to the newest. When
 * the old set is retired, the next set takes its place in the fields. */
#ifndef ENFILADE_DOCUMENTS_ROSTER_KEYS_H
#define ENFILADE_DOCUMENTS_ROSTER_KEYS_H

#include "common/documents/document.h"

bool roster_keys_has_next(const struct roster_node *node);
struct key_set roster_keys_current(const struct roster_node *node);
struct key_set roster_keys_newest(const struct roster_node *node);
bool roster_keys_equal(struct key_set a, struct key_set b);
/* Makes `current` the current set, and `next`, which may be NULL, the next one. */
void roster_keys_set(struct roster_node *node, struct key_set current, const struct key_set *next);
/* Is this one of the node's sets? */
bool roster_keys_lists(const struct roster_node *node, struct key_set keys);

/* Can the node open a share that is sealed to this key? */
bool roster_keys_has_seal(const struct roster_node *node, const uint8_t seal[EC_POINT_LEN]);
/* The key to which new and moved shares are sealed; a view into node. */
const uint8_t *roster_keys_newest_seal(const struct roster_node *node);

/* Returns whether this point is one of the three keys of either set. */
bool roster_keys_has_point(const struct roster_node *node, const uint8_t point[EC_POINT_LEN]);

/* The roster's parser and writer call the following functions. */
struct reader;
MUST_CHECK int roster_keys_read(struct reader *r, struct bytes value, struct roster *roster);
void roster_keys_write(const struct roster_node *node, struct buf *out);

#endif
