/* updater_plan: decides which node to ask for newer documents, what to ask for, and when. These functions do no I/O. */
#ifndef ENFILADE_NODE_DOCUMENTS_UPDATER_PLAN_H
#define ENFILADE_NODE_DOCUMENTS_UPDATER_PLAN_H

#include "common/dial/fetch.h"
#include "common/documents/shelf.h"

#define UPDATER_TRIES_MAX 8u /* nodes asked in one round */

/* EXPIRING means that the status has reached a warning step (common/documents/expiry.h). EXPIRED also covers a
 * missing status. Nothing is released without a valid status. */
enum updater_plan_status { UPDATER_STATUS_VALID, UPDATER_STATUS_EXPIRING, UPDATER_STATUS_EXPIRED };
enum updater_plan_status updater_plan_status(const struct shelf *s, uint64_t now_ms);

/* Returns the next node to ask after `tried` others in this round, or NULL if none is left. The configuration
 * servers come first, starting with a different one in each round. If the status has expired, all other nodes
 * follow, because every node stores documents. It never returns `me` or a revoked node. The result points into the
 * roster. */
const struct roster_node *updater_plan_server(const struct shelf *s, const char *me, enum updater_plan_status state,
                                              size_t round, size_t tried);

/* Returns true if this unverified status could replace ours. Under a newer root, the versions may have restarted. */
bool updater_plan_is_ahead(const struct shelf *s, const struct document *status);

/* Lists the documents that this status names and the shelf lacks, followed by the newest status. Returns 0 if
 * nothing is missing. */
size_t updater_plan_wants(const struct shelf *s, const struct document *status, struct fetch_want ret[FETCH_WANTS_MAX]);

/* Replaces all but the policies among `count` wants by what a status under a newer root may need. Returns their number.
 */
size_t updater_plan_add_new_root(const struct shelf *s, struct fetch_want wants[FETCH_WANTS_MAX], size_t count);

/* Lists up to `max` lists of removals that the root names and the shelf lacks. */
size_t updater_plan_lists(const struct shelf *s, struct fetch_want *ret, size_t max);

/* Lists up to `max` current policies that lack an owner's signature, starting with different ones in each round.
 * They need polling because a later signature changes neither the policy's hash nor the status. */
size_t updater_plan_signatures(const struct shelf *s, size_t round, struct fetch_want *ret, size_t max);

/* In every eighth round, picks one of the envelopes that expire soon, a different one each time. Returns false
 * otherwise. The status does not list envelopes, so without this a node would learn of a renewal only from
 * workloads. */
bool updater_plan_envelope(const struct shelf *s, uint64_t now_ms, size_t round, struct fetch_want *ret);

/* Returns the pause before the next round: a minute, or 15 s if the status is expiring or expired. `random` varies
 * it by up to a quarter in either direction, so that the nodes do not all poll at once. */
uint64_t updater_plan_pause_ms(enum updater_plan_status state, uint16_t random);

#endif
