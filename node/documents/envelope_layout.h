/* envelope_layout: which nodes an envelope leans on, without its shares: the same bytes for all that were sealed alike.
 * Pure.
 *
 *   u8 sharings, each: u8 stages, each: name, u8 need, u8 members, each: name, u64be profile, seal key
 *   name: u8 length, text */
#ifndef ENFILADE_NODE_DOCUMENTS_ENVELOPE_LAYOUT_H
#define ENFILADE_NODE_DOCUMENTS_ENVELOPE_LAYOUT_H

#include "common/documents/types.h"

#define ENVELOPE_LAYOUT_MAX ((size_t)128u * 1024u)

struct envelope_layout {
    struct document document; /* of its envelope only sharings, stages and members are set */
    struct envelope_sharing sharings[TEMPLATES_MAX];
    struct envelope_stage stages[STAGES_ALL_MAX];
    struct envelope_member members[STAGES_ALL_MAX][SLOT_MAX];
};

void envelope_layout_write(const struct envelope *e, struct buf *out);
MUST_CHECK int envelope_layout_read(struct bytes text, struct envelope_layout *ret); /* ERR_FORMAT */

#endif
