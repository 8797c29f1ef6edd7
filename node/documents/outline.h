/* outline: which nodes an envelope leans on, without its shares: the same bytes for all that were sealed alike. Pure.
 *
 *   u8 sharings, each: u8 stages, each: name, u8 need, u8 members, each: name, u64be profile, seal key
 *   name: u8 length, text */
#ifndef ENFILADE_NODE_OUTLINE_H
#define ENFILADE_NODE_OUTLINE_H

#include "common/documents/types.h"

#define OUTLINE_MAX ((size_t)128u * 1024u)

struct outline {
    struct document document; /* of its envelope only sharings, stages and members are set */
    struct envelope_sharing sharings[TEMPLATES_MAX];
    struct envelope_stage stages[STAGES_ALL_MAX];
    struct envelope_member members[STAGES_ALL_MAX][SLOT_MAX];
};

void outline_write(const struct envelope *e, struct buf *out);
MUST_CHECK int outline_read(struct bytes text, struct outline *ret); /* ERR_FORMAT */

#endif
