/* updater_plan: whom a node asks for newer documents, for which, and when. Pure. */
#ifndef ENFILADE_NODE_DOCUMENTS_UPDATER_PLAN_H
#define ENFILADE_NODE_DOCUMENTS_UPDATER_PLAN_H

#include "common/dial/fetch.h"
#include "common/documents/shelf.h"

#define UPDATER_TRIES_MAX 8u /* nodes asked in one turn */

/* fine; ending: in the last steps of its time (common/documents/expiry.h); over, or none at all: nothing is released */
enum updater_plan_status { UPDATER_STATUS_VALID, UPDATER_STATUS_EXPIRING, UPDATER_STATUS_EXPIRED };
enum updater_plan_status updater_plan_status(const struct shelf *s, uint64_t now_ms);

/* The next one to ask, after so many that were asked in this turn: a configuration server of the roster, another one
 * first in each turn; then, when the status is over, any other node, since all keep documents. NULL: that was all.
 * Never `me` nor a revoked one. Borrowed from the roster. */
const struct roster_node *updater_plan_server(const struct shelf *s, const char *me, enum updater_plan_status age,
                                              size_t turn, size_t tried);

/* May this status, unverified, take the place of ours? Under a newer root versions may have begun anew. */
bool updater_plan_is_ahead(const struct shelf *s, const struct document *status);

/* What this status names and the shelf lacks, and then the newest status itself; 0: nothing is missing. */
size_t updater_plan_wants(const struct shelf *s, const struct document *status, struct fetch_want ret[FETCH_WANTS_MAX]);

/* An owner may sign a policy after the status has named it, which changes neither its hash nor the status. Wants the
 * policies in force that lack an owner's signature, at most `max`, and others first in each turn. */
size_t updater_plan_signatures(const struct shelf *s, size_t turn, struct fetch_want *ret, size_t max);

/* Envelopes stand in no status, so a node hears of a renewed one from workloads alone. In every eighth turn: one of
 * those that end soon, another each time. False: none, or not now. */
bool updater_plan_envelope(const struct shelf *s, uint64_t now_ms, size_t turn, struct fetch_want *ret);

/* Until the next turn: a minute, a quarter of it when the status is ending or over; random spreads the nodes by as much
 * as a half of that. */
uint64_t updater_plan_pause_ms(enum updater_plan_status age, uint16_t random);

#endif
