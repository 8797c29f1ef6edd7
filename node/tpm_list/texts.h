/* texts: splits bundles into notes and parts, none of which is verified yet. */
#ifndef ENFILADE_NODE_TPM_LIST_TEXTS_H
#define ENFILADE_NODE_TPM_LIST_TEXTS_H

#include "common/documents/parts.h"
#include "common/documents/shelf.h"

enum origin {
    ORIGIN_OWN,    /* the documents of the last list, or else those of the host's directory */
    ORIGIN_FLOORS, /* the documents of a list that was given up, whose roots are not trusted */
    ORIGIN_NODE,
};

struct text {
    struct bytes bytes;          /* borrowed from the bundle */
    struct document_claim claim; /* of the type DOCUMENT_NONE for an index or a part */
    uint8_t hash[HASH_LEN];      /* of the signed text, or of the whole part */
    enum origin origin;
};

struct texts { /* zeroed: empty */
    struct text *at;
    size_t count;
};

/* A text that is neither a note nor a part is left out. ERR_FORMAT, ERR_FULL, ERR_NOMEM. */
MUST_CHECK int texts_add(struct texts *t, struct bytes bundle, enum origin origin, struct err *err);
void texts_sort(struct texts *t); /* after the last texts_add: by type, then by version, then by hash */
void texts_done(struct texts *t);

/* Gives `p`, which may be NULL, those of its parts that the shelf or the texts have. */
void texts_complete(const struct texts *t, const struct shelf *s, struct parts *p);

#endif
