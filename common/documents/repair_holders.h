/* repair_holders: finds the valid records among those of an envelope. It is private to this directory.
 *
 * repair.h has the rules. A record's proofs must have been verified. */
#ifndef ENFILADE_DOCUMENTS_REPAIR_HOLDERS_H
#define ENFILADE_DOCUMENTS_REPAIR_HOLDERS_H

#include "common/documents/repair_record.h"

#define REPAIR_MERGED_MAX (2u * REPAIR_RECORDS_MAX) /* the records of two copies */

struct repair_holders {
    const struct envelope *envelope; /* with the owner's members */
    /* Each valid record depends only on those before it. */
    const struct repair_record *valid[REPAIR_MERGED_MAX];
    size_t valid_count;
    const struct repair_record *invalid[REPAIR_MERGED_MAX];
    size_t invalid_count;
};

/* Adds an envelope's records to h->invalid, except those that it already has. Set h->envelope first. */
void repair_holders_add(struct repair_holders *h, const struct envelope_repairs *repairs);
/* Moves the records that are valid under this roster from h->invalid to h->valid. */
void repair_holders_validate(struct repair_holders *h, const struct document *roster);

/* Returns whether h->valid[index] is needed, or the other records lead to the same result without it. At most two
 * records are needed for each replacement and two for each holder, so a node cannot fill an envelope with records. */
bool repair_holders_needs(const struct repair_holders *h, size_t index);

/* A replacement gives the slot to another node. Other records of the kind REPAIR_SHARE only reseal a share. */
bool repair_holders_is_replacement(const struct repair_record *r);
bool repair_holders_is_same_replacement(const struct repair_record *a, const struct repair_record *b);
bool repair_holders_is_same_slot(const struct repair_record *a, const struct repair_record *b);
/* Orders valid records by the time of their last proof, and then in a way that all nodes agree on. */
bool repair_holders_is_earlier(const struct repair_record *a, const struct repair_record *b);

/* Returns the position of the successor's entry in its own log, which orders that node's shares. The record must be
 * valid. */
uint64_t repair_holders_share_number(const struct repair_record *r);
/* Is the commitment one that the owner has signed for this share? */
bool repair_holders_has_owners_commitment(const struct envelope *e, const struct repair_record *r);
bool repair_holders_is_same_template(const struct envelope *e, size_t stage_a, size_t stage_b);

#endif
