/* shelf_parts: how the inventories and statuses of a shelf come by their parts (parts.h).
 *
 * A new version shares what the shelf has. The shelf of a node takes it only when all of it is at hand. Any other takes
 * it at once, reads a part when it is needed, and compares two versions as far as it has their parts. */
#ifndef ENFILADE_DOCUMENTS_SHELF_PARTS_H
#define ENFILADE_DOCUMENTS_SHELF_PARTS_H

#include "common/documents/parts.h"
#include "common/documents/shelf.h"

/* For a node. From now on an inventory or status that lacks a part is refused with ERR_DOCUMENTS, and shelf_fresh
 * fails for as long as such a status is the newest: what is missing may be a revocation. */
void shelf_require_all_parts(struct shelf *s);
/* The newest that was refused for that, unless it has been overtaken; else NULL. */
const struct document *shelf_incomplete(const struct shelf *s, enum document_type type);
/* Could this one, which was opened, be taken if it were whole: in force, or as a step? */
bool shelf_wants_parts(const struct shelf *s, const struct document *d);

/* For others: parts may be found in the folder where this file lies. */
void shelf_search_parts_near(struct shelf *s, const char *path);

/* Gives p what the shelf has of it, and the shelf's folders. p may be NULL. */
void shelf_share_parts(const struct shelf *s, struct parts *p);
/* For the document that will be offered next, in the place of those lent before. Nothing in force changes. */
void shelf_preload_parts(const struct shelf *s, struct parts *p);

/* An index or a part of the document in force or of its step; empty: none. Valid until shelf_forget_part_texts. */
struct bytes shelf_part_text(const struct shelf *s, enum document_type type, const uint8_t hash[HASH_LEN]);
void shelf_forget_part_texts(const struct shelf *s);

#endif
