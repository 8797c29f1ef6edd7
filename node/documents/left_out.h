/* left_out: documents that a node could not take, in words for `enfilade network status`. */
#ifndef ENFILADE_NODE_LEFT_OUT_H
#define ENFILADE_NODE_LEFT_OUT_H

#include "common/documents/types.h"

#define LEFT_OUT_NAMED 16u

struct left_out {   /* zero: none */
    size_t count;   /* the first LEFT_OUT_NAMED have their words */
    unsigned types; /* a bit for each that is among them */
    char words[LEFT_OUT_NAMED][ERR_TEXT_MAX];
};

/* The same words count once. type may be DOCUMENT_NONE. */
void left_out_add(struct left_out *l, enum document_type type, const char *words);
/* What was wrong with those of this type is over; the list is emptied when that holds for all. */
void left_out_mended(struct left_out *l, enum document_type type);

#endif
