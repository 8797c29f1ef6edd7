/* piece: represents one piece of evidence or collateral as a list of named parts.
 *
 * Each part is a file as the vendor's tools write it. On the wire, pieces are sent in a Pieces message.
 * deploy/manual/reference/policy.md lists the names of the parts. A piece borrows all its data. */
#ifndef ENFILADE_EVIDENCE_PIECE_H
#define ENFILADE_EVIDENCE_PIECE_H

#include "proto/message.h"

#define PIECE_PARTS_MAX 16 /* as in proto/shape.c */
#define PIECE_PART_MAX (128u * 1024u)

struct piece {
    struct bytes format;
    struct msg_part parts[PIECE_PARTS_MAX];
    size_t count;
};

struct bytes piece_part(const struct piece *p, const char *name); /* empty if the part is absent */
/* Adds a part unless `data` is empty. The piece must have fewer than PIECE_PARTS_MAX parts. */
void piece_add(struct piece *p, const char *name, struct bytes data);
/* Appends a Pieces message with this one piece. Such messages can be concatenated to form a longer one. Returns
 * ERR_TOO_LONG, ERR_FORMAT or ERR_NOMEM. */
MUST_CHECK int piece_pack(const struct piece *p, struct buf *out, struct err *err);
/* Views one piece of an unpacked Pieces message. Returns ERR_FORMAT if two parts have the same name. */
MUST_CHECK int piece_view(const struct msg_piece *m, struct piece *ret, struct err *err);

#endif
