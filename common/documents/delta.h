/* delta: encodes a text as its differences from the root and the status, which the receiver already has.
 *
 * Both grow with the network, and a new status or a change repeats them almost unchanged. A delta only saves bytes. The
 * receiver verifies the decoded text like any other. "Deltas" in proto/PROTOCOL.md has the format. */
#ifndef ENFILADE_COMMON_DOCUMENTS_DELTA_H
#define ENFILADE_COMMON_DOCUMENTS_DELTA_H

#include "common/documents/shelf.h"

#define DELTA_BODIES 2u /* as ItemsGet.with_bodies: the node may send deltas */

enum delta_source { DELTA_ROOT, DELTA_STATUS, DELTA_LITERAL };

struct delta_base {
    struct bytes notes[DELTA_LITERAL]; /* borrowed */
};

struct delta_base delta_base_of(const struct shelf *s);
/* Returns false if a delta would save little. *ret is initialised in any case. */
bool delta_encode(struct delta_base base, struct bytes text, struct buf *ret);
/* Returns the hash of the text that a delta encodes, or an empty view if this is no delta. */
struct bytes delta_hash(struct bytes delta);
/* ERR_STALE: it is malformed, or was made for another base. *ret is initialised in any case. */
MUST_CHECK int delta_decode(struct delta_base base, struct bytes delta, struct buf *ret);

#endif
