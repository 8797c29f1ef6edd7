/* repair_route: says which members take part in the repair of one slot, and how its share reaches the successor.
 *
 * The coordinator chooses a route, and every node computes it again from the same names. It does no I/O. A set of
 * members is a mask with the bit 1 << slot for each. */
#ifndef ENFILADE_ADMISSION_REPAIR_ROUTE_H
#define ENFILADE_ADMISSION_REPAIR_ROUTE_H

#include "common/admission/successor.h"
#include "common/documents/repair_record.h"
#include "proto/message_table.h"

enum repair_method {
    REPAIR_BY_MOVE = 1, /* the donor's token wraps its share for the successor */
    REPAIR_BY_REBUILD,  /* all members compute the share from blinded summands */
    REPAIR_BY_RESEAL,   /* the holder is its own successor, with a new seal key */
};

struct repair_route { /* it points into the documents from which it was made */
    enum repair_method method;
    size_t stage; /* the index in envelope.stages */
    const struct envelope_member *holder;
    const struct roster_node *successor;
    const struct envelope_member *members[SLOT_MAX]; /* in the order of their slots */
    size_t member_count;
    const struct envelope_member *donor; /* one of the members; NULL for a rebuild */
};

/* Applies successor_check, and requires exactly `need` members that are in service, or the holder alone for a reseal.
 * r->replaced_takes_part is ignored, because the members decide it. With r->consent_ms 0, the waiting time counts as
 * over. Errors: those of successor_check; ERR_CHAIN; ERR_POLICY if `shares: in_token` forbids a rebuild. */
MUST_CHECK int repair_route_make(const struct chain_world *w, const struct successor_request *r, uint32_t members,
                                 uint64_t now_ms, struct repair_route *ret, struct err *err);
/* Returns the next set of members after `after` that could take part, or 0 if there is none. Start with 0. A holder
 * that is in service is in every set. */
uint32_t repair_route_next_members(const struct chain_world *w, const struct successor_request *r, uint32_t after);
/* Makes the route with the first set of members. ERR_CHAIN also if too few members are left. */
MUST_CHECK int repair_route_first(const struct chain_world *w, const struct successor_request *r, uint64_t now_ms,
                                  struct repair_route *ret, struct err *err);

/* Fills in the record, except for the sealed share and the proofs. Returns false if the successor must supply the
 * commitment too, because the owner has none for the rebuilt share. */
bool repair_route_record(const struct chain_world *w, const struct repair_route *route, struct repair_record *ret);
/* Adds the successor's result to such a record, which then borrows from it. ERR_FORMAT. */
MUST_CHECK int repair_route_take_result(const struct msg_repair_result *result, bool has_commitment,
                                        struct repair_record *record, struct err *err);

/* Returns the policy's rules for this stage of the envelope, or NULL if it has no such stage. */
const struct policy_stage *repair_route_rules(const struct chain_world *w, size_t stage);
size_t repair_route_position(const struct envelope *e, size_t stage); /* in its template, from 0 */

#endif
