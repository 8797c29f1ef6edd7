/* piece: one piece of evidence, or of collateral: named parts, as the vendors' tools write them.
 *
 * In a folder each part is a file; on the wire a piece stands in a message Pieces. The names are in
 * deploy/manual/evidence.md. Everything in a piece is borrowed. */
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

struct bytes piece_part(const struct piece *p, const char *name); /* empty: absent */
/* Empty data adds nothing. There must be room. */
void piece_add(struct piece *p, const char *name, struct bytes data);
/* Appends a message Pieces of this one; several of them in a row are one such message too.
 * ERR_TOO_LONG, ERR_FORMAT, ERR_NOMEM. */
MUST_CHECK int piece_pack(const struct piece *p, struct buf *out, struct err *err);
/* One of an unpacked Pieces. ERR_FORMAT: a name stands twice. */
MUST_CHECK int piece_view(const struct msg_piece *m, struct piece *ret, struct err *err);

#endif
