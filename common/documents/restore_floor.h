/* restore_floor: the numbers at which a network continues after it was restored from backups.
 *
 * Nobody knows which version numbers and log indexes were used after the last backup. So a restore gives the root,
 * the roster and the inventory a version that is a multiple of RESTORE_FLOOR_STEP, the floor, and everything else
 * continues above it. The floor comes from the clock, so that it also exceeds that of an earlier restore which the
 * backups lack (tests/models/restore.pml). */
#ifndef ENFILADE_DOCUMENTS_RESTORE_FLOOR_H
#define ENFILADE_DOCUMENTS_RESTORE_FLOOR_H

#include "common/documents/shelf.h"

#define RESTORE_FLOOR_STEP UINT64_C(1000000)

/* Returns the floor that a version of the root or the roster implies. It is 0 unless the network was restored. */
static inline uint64_t restore_floor_of(uint64_t version)
{
    return version - version % RESTORE_FLOOR_STEP;
}

/* Returns the network's floor. New versions of secrets and policies are above it. */
static inline uint64_t restore_floor(const struct shelf *s)
{
    const struct document *root = shelf_find(s, DOCUMENT_ROOT, BYTES_NONE);
    return root != NULL ? restore_floor_of(root->version) : 0;
}

/* Returns the version of a policy that follows `version`, which is 0 for a new policy. */
static inline uint64_t restore_floor_next(const struct shelf *s, uint64_t version)
{
    const uint64_t floor = restore_floor(s);
    return (version > floor ? version : floor) + 1;
}

/* Returns the index at which every log continues after the restore with this floor. */
static inline uint64_t restore_floor_log_index(uint64_t floor)
{
    return floor / RESTORE_FLOOR_STEP << 32;
}

#endif
