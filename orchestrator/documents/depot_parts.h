/* depot_parts: which parts of status and inventory a client needs (common/documents/parts.h).
 *
 * A workload needs the part that would withdraw its envelope, and only where its device's name matters the parts that
 * list and would revoke its device. An approver needs the same for each request. */
#ifndef ENFILADE_ORCHESTRATOR_DEPOT_PARTS_H
#define ENFILADE_ORCHESTRATOR_DEPOT_PARTS_H

#include "common/dial/fetch.h"
#include "common/documents/shelf.h"

#define DEPOT_PARTS_ENVELOPES 32u /* the last ones: walks for them may still be under way when a new status comes */

struct depot_parts { /* all zero: none */
    bool needs_all;  /* of the inventory, to find a device by its id */
    bool needs_device;
    uint8_t device_key[HASH_LEN];
    uint16_t places[DEPOT_PARTS_ENVELOPES];
    size_t place_count; /* ever added */
};

void depot_parts_add_envelope(struct depot_parts *n, const uint8_t id[ENVELOPE_ID_LEN]);
/* What is needed, and neither at hand nor in a folder. */
size_t depot_parts_wants(const struct depot_parts *n, const struct shelf *s, struct fetch_want ret[FETCH_WANTS_MAX]);
bool depot_parts_take(const struct shelf *s, const struct msg_documents *answer); /* true: one was missing */
/* What is at hand goes into the state folder, where the next process and other commands find it. */
MUST_CHECK int depot_parts_save(const struct shelf *s, const char *state, uint64_t now_ms, struct err *err);
/* Is all there that a walk for this envelope needs? ERR_DOCUMENTS. */
MUST_CHECK int depot_parts_check(const struct depot_parts *n, const struct shelf *s, const uint8_t id[ENVELOPE_ID_LEN],
                                 struct err *err);

#endif
