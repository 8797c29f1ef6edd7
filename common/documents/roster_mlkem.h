/* roster_mlkem: the lines of a roster that hold the nodes' ML-KEM keys; private to this directory.
 *
 *   # mlkem: NODE BASE64
 *
 * The line holds the whole key, so that sealing
 * needs nothing but the roster. */
#ifndef ENFILADE_DOCUMENTS_ROSTER_MLKEM_H
#define ENFILADE_DOCUMENTS_ROSTER_MLKEM_H

#include "common/documents/schema.h"

/* Reads the value of one line, after the nodes have been read. Errors: those of reader.h. */
MUST_CHECK int roster_mlkem_read(struct reader *r, struct bytes value, struct roster *roster);
void roster_mlkem_write(const struct roster_node *node, struct buf *out); /* nothing for a node without a key */

#endif
