/* depot_parts: determines which parts of the status and the inventory a client needs (common/documents/parts.h).
 *
 * A workload needs the part that would withdraw its envelope. If its device's name matters, it also needs the parts
 * that list the device and that would revoke it. An approver needs the same for each request. */
#ifndef ENFILADE_ORCHESTRATOR_DEPOT_PARTS_H
#define ENFILADE_ORCHESTRATOR_DEPOT_PARTS_H

#include "common/dial/fetch.h"
#include "common/documents/shelf.h"

#define DEPOT_PARTS_ENVELOPES 32u /* the most recent ones, whose walks may still run when a new status arrives */

struct depot_parts { /* all zero: none */
    bool needs_all;  /* of the inventory, to find a device by its id */
    bool needs_device;
    uint8_t device_key[HASH_LEN];
    uint16_t places[DEPOT_PARTS_ENVELOPES];
    size_t place_count; /* ever added */
};

void depot_parts_add_envelope(struct depot_parts *n, const uint8_t id[ENVELOPE_ID_LEN]);
/* Lists the parts that are needed and are neither in memory nor in a directory. */
size_t depot_parts_wants(const struct depot_parts *n, const struct shelf *s, struct fetch_want ret[FETCH_WANTS_MAX]);

/* Takes the parts from a server's answer. Returns true if one of them was missing. */
bool depot_parts_take(const struct shelf *s, const struct msg_documents *answer);
/* Saves the loaded parts in the state directory, for the next process and for other commands. */
MUST_CHECK int depot_parts_save(const struct shelf *s, const char *state, uint64_t now_ms, struct err *err);
/* Checks that all parts for a walk for this envelope are available. ERR_DOCUMENTS. */
MUST_CHECK int depot_parts_check(const struct depot_parts *n, const struct shelf *s, const uint8_t id[ENVELOPE_ID_LEN],
                                 struct err *err);

#endif
