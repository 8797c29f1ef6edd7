/* shelf_inside: the shelf as its files know it; private to this folder. */
#ifndef ENFILADE_DOCUMENTS_SHELF_INSIDE_H
#define ENFILADE_DOCUMENTS_SHELF_INSIDE_H

#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_parts.h"

struct row { /* documents of one type that stand beside one another */
    struct document **at;
    size_t count, max;
    bool is_partial; /* the archive has more */
};

enum { IN_FORCE_ROSTER, IN_FORCE_INVENTORY, IN_FORCE_STATUS, IN_FORCE_COUNT };

struct shelf {
    name_text network;
    bool pinned, forgoes_inventory, postpones_inventory, skips_certificates;
    uint8_t root_hash[HASH_LEN];
    struct row roots, policies, envelopes, chains; /* roots: the last one is in force */
    struct document *in_force[IN_FORCE_COUNT];
    struct document *last[IN_FORCE_COUNT];    /* the newest ever accepted: what is sticky outlives a change of keys */
    struct document *step[IN_FORCE_COUNT];    /* status, inventory: shelf_step */
    struct document *waiting[IN_FORCE_COUNT]; /* the newest that was refused for want of a step */
    /* shelf_parts.h */
    bool needs_whole;
    struct document *incomplete[IN_FORCE_COUNT];
    struct parts *lent[IN_FORCE_COUNT];
    struct parts_dirs folders;
    struct arena part_texts;
    struct shelf_archive archive; /* all zero: there is none */
};

int shelf_slot(enum document_type type); /* IN_FORCE_*, or -1 */
struct row *shelf_row(const struct shelf *s, enum document_type type);
void shelf_row_remove(struct row *r, size_t i);
/* Where its row is full, one that the archive holds leaves, if one can be spared. */
void shelf_evict_for(struct shelf *s, const struct document *newcomer);
struct document *shelf_root(const struct shelf *s);
/* The root before the one that a root of this version claims to follow. */
const struct document *shelf_root_before(const struct shelf *s, uint64_t version);
/* Who held the roles when this status was made: by the root that it names. */
const struct root *shelf_root_of(const struct shelf *s, const struct document *status);

#endif
