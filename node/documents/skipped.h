/* skipped: a list of the documents that a node could not accept, for `enfilade network status`. */
#ifndef ENFILADE_NODE_DOCUMENTS_SKIPPED_H
#define ENFILADE_NODE_DOCUMENTS_SKIPPED_H

#include "common/documents/types.h"

#define SKIPPED_LISTED 16u

struct skipped {    /* zeroed, it is empty */
    size_t count;   /* only the first SKIPPED_LISTED have a message */
    unsigned types; /* a bit for each document type in the list */
    char messages[SKIPPED_LISTED][ERR_TEXT_MAX];
};

/* A message that is already listed is not counted again. type may be DOCUMENT_NONE. */
void skipped_add(struct skipped *l, enum document_type type, const char *message);
/* Marks the problem with this type as resolved. The list is emptied when all types are resolved. */
void skipped_resolve(struct skipped *l, enum document_type type);

#endif
