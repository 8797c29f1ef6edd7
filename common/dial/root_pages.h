/* root_pages: collects a long chain of roots from the answers to several GetDocuments.
 *
 * A want of the type `root` with the name "from-N" asks for a page of the chain that begins at version N. The pages are
 * collected before any root is verified, because a root in the middle of the chain may invalidate the roster that is
 * needed to ask for the rest. The collection ends at SHELF_ROOTS_MAX roots or SHELF_ROOTS_BYTES_MAX bytes, whatever a
 * server sends. */
#ifndef ENFILADE_COMMON_DIAL_ROOT_PAGES_H
#define ENFILADE_COMMON_DIAL_ROOT_PAGES_H

#include "common/documents/shelf_roots.h"
#include "proto/message.h"

/* A server ends a page with the root that reaches one of these. */
#define ROOT_PAGE_ROOTS 256u
#define ROOT_PAGE_BYTES ((size_t)1024 * 1024)

struct root_pages {           /* zeroed: empty */
    struct msg_documents all; /* the roots of all pages, and the other notes of the last one */
    name_text name;           /* of the next want */
    uint64_t from;            /* the version in that name */
    struct arena memory;
};

void root_pages_init(struct root_pages *p, uint64_t from);
/* Writes the name of the want for the newest root on this shelf and its successors. The shelf may be NULL. */
void root_pages_name(const struct shelf *s, name_text ret);
/* Reads the version from such a name. Returns false for any other name. */
bool root_pages_parse_name(struct bytes name, uint64_t *ret_from);
/* Returns whether the answer has so many roots that the server may have left some out. */
bool root_pages_is_full(const struct msg_documents *answer);
/* Copies an answer. Returns true if the caller must repeat its request with p->name. If memory runs out, notes are
 * missing from p->all. */
bool root_pages_add(struct root_pages *p, const struct msg_documents *answer);
void root_pages_done(struct root_pages *p);

#endif
