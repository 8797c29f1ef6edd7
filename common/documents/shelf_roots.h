/* shelf_roots: decides which of a network's roots a shelf keeps, and gives access to them.
 *
 * A root is verified by the root role of any earlier root, if that role has not changed in between. So the roots that
 * leave the role as it is can be left out of the chain, and every release accepts such a chain. Up to version
 * SHELF_ROOTS_UNPAGED a shelf keeps all roots. After that it keeps
 *   - its first root, which is the pinned one;
 *   - each root that changes the root role; the roster role, whose past rosters auditors need; the policy role,
 *     whose past destructions must hold after a restore; or the status role, which status_order.h compares;
 *   - the newest SHELF_ROOTS_RECENT, and the one that the last status names.
 * If those exceed SHELF_ROOTS_MAX or SHELF_ROOTS_BYTES_MAX, it drops the oldest but the first. It never refuses a root
 * for lack of room. A shelf with SHELF_KEEPS_FEW_ROOTS keeps only those that a workload needs, once
 * the root has teams. */
#ifndef ENFILADE_COMMON_DOCUMENTS_SHELF_ROOTS_H
#define ENFILADE_COMMON_DOCUMENTS_SHELF_ROOTS_H

#include "common/documents/shelf.h"

#define SHELF_ROOTS_RECENT 8u
#define SHELF_ROOTS_BYTES_MAX ((size_t)24 * 1024 * 1024)

/* The limits for the newest roots of a long chain, which are sent to a peer that does not ask for pages. The count
 * leaves room for two more documents within SHELF_ROOTS_UNPAGED. */
#define SHELF_ROOTS_TAIL 60u
#define SHELF_ROOTS_TAIL_BYTES ((size_t)2 * 1024 * 1024)

size_t shelf_roots_count(const struct shelf *s);
struct document *shelf_roots_at(const struct shelf *s, size_t index); /* oldest first; borrowed */
bool shelf_roots_have_same_role(const struct document *x, const struct document *y, enum role role);
/* Returns whether this root is the first, the newest, the one that the status names, or one that changes a role. */
bool shelf_roots_workload_needs(const struct shelf *s, size_t index);
/* Returns whether the chain may have gaps. */
bool shelf_roots_are_pruned(const struct shelf *s);
/* Visits the newest roots that fit into SHELF_ROOTS_TAIL_BYTES, oldest first. Of a pruned chain these are at most
 * SHELF_ROOTS_TAIL. */
void shelf_roots_each_of_tail(const struct shelf *s, void (*visit)(void *arg, struct document *d), void *arg);
/* Returns the root that must verify a root of this version, or NULL if the shelf has no root. */
const struct document *shelf_root_before(const struct shelf *s, uint64_t version);
/* Returns whether the note's signatures were enough under one of the shelf's roots, however old that is. */
bool shelf_verifies_under_any_root(const struct shelf *s, struct bytes note);
/* Drops the roots that are no longer needed, and makes room for one more. The shelf calls it after each new root. */
void shelf_roots_prune(struct shelf *s);

#endif
