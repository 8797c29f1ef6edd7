/* skipped: documents that a node could not take, in words for `enfilade network status`. */
#ifndef ENFILADE_NODE_DOCUMENTS_SKIPPED_H
#define ENFILADE_NODE_DOCUMENTS_SKIPPED_H

#include "common/documents/types.h"

#define SKIPPED_LISTED 16u

struct skipped {    /* zero: none */
    size_t count;   /* the first SKIPPED_LISTED have their words */
    unsigned types; /* a bit for each that is among them */
    char words[SKIPPED_LISTED][ERR_TEXT_MAX];
};

/* The same words count once. type may be DOCUMENT_NONE. */
void skipped_add(struct skipped *l, enum document_type type, const char *words);
/* What was wrong with those of this type is over; the list is emptied when that holds for all. */
void skipped_resolve(struct skipped *l, enum document_type type);

#endif
