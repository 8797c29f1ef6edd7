/* envelope_layout: hashes an envelope's stages and members, without its shares.
 *
 * Envelopes that were sealed to the same members in the same way have the same layout. This does no I/O. */
#ifndef ENFILADE_DOCUMENTS_ENVELOPE_LAYOUT_H
#define ENFILADE_DOCUMENTS_ENVELOPE_LAYOUT_H

#include "common/documents/types.h"

/* Hashes the layout together with everything else on which the effect of a change can depend. It leaves out the
 * envelope's id, version, dates and shares, and the last segment of its name. If common/admission starts to read
 * another field, add it here and raise INDEXES in envelope_store.c. ERR_NOMEM. */
MUST_CHECK int envelope_layout_digest(const struct document *envelope, uint8_t ret[HASH_LEN]);

#endif
