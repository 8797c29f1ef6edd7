/* holders: compares what a chain or a change assumes about an envelope's members with the effective envelope
 * (common/documents/repair.h). It does no I/O. */
#ifndef ENFILADE_ADMISSION_HOLDERS_H
#define ENFILADE_ADMISSION_HOLDERS_H

#include "common/documents/document.h"

/* The type of the DocumentVersion that names an envelope's repair records, by their number and digest. */
#define HOLDERS_VERSION_TYPE "repairs"

const struct envelope_member *holders_in_slot(const struct envelope_stage *s, uint64_t slot); /* or NULL */
/* Returns the member in this slot of the chain's stage (from 1), or NULL. The chain need not have been checked. */
const struct envelope_member *holders_find(const struct document *envelope, const struct chain *chain, uint64_t stage,
                                           uint64_t slot);
/* Is every node that the chain lists the holder of its slot, and in service? */
bool holders_match_chain(const struct document *envelope, const struct chain *chain, const struct document *roster,
                         const struct document *status);
/* Does some template have `need` members in service in each of its stages? */
bool holders_suffice(const struct document *envelope, const struct document *roster, const struct document *status);

bool holders_have_unverified(const struct envelope *e);

/* Looks for a node that is being retired but may still be needed. That is a present or earlier holder of a slot for
 * which is_retired is true, while another slot of its stage has an unverified share. Returns its name, and sets
 * *ret_unverified to the member with that share. Returns NULL if there is none. */
const char *holders_find_needed(const struct document *envelope, bool (*is_retired)(const void *arg, const char *node),
                                const void *arg, const struct envelope_member **ret_unverified);

#endif
