/* envelope_layout: a compact encoding of an envelope's stages and members, without its shares.
 *
 * Envelopes that were sealed to the same members in the same way have the same layout. These functions do no I/O.
 *
 *   u8 sharings, each: u8 stages, each: name, u8 need, u8 members, each: name, u64be profile, seal key
 *   name: u8 length, text
 *
 * The top bit of the profile is set for a repaired share that is not verified yet. */
#ifndef ENFILADE_NODE_DOCUMENTS_ENVELOPE_LAYOUT_H
#define ENFILADE_NODE_DOCUMENTS_ENVELOPE_LAYOUT_H

#include "common/documents/types.h"

#define ENVELOPE_LAYOUT_MAX ((size_t)128u * 1024u)

void envelope_layout_write(const struct envelope *e, struct buf *out);

/* Hashes the layout together with everything else on which the effect of a change can depend. It leaves out the
 * envelope's id, version, dates and shares, and the last segment of its name. If common/admission starts to read
 * another field, add it here and raise INDEXES in envelope_store.c. ERR_NOMEM. */
MUST_CHECK int envelope_layout_digest(const struct document *envelope, uint8_t ret[HASH_LEN]);

#endif
