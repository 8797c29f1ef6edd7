/* change_drop: finds the revoked workloads that a change drops ("Dropped keys" in proto/PROTOCOL.md).
 *
 * Each leaves a row with its key and name. Without that, the key could return as a guest or with a certificate, and an
 * auditor could not name it.
 *
 * Such a change has one phase, with an inventory, a status that lifts their revocations, and CHANGE_DROP_DEVICES. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_DROP_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_DROP_H

#include "common/documents/row_set.h"
#include "orchestrator/admin/change/change_types.h"

struct change_drop {                  /* a zeroed one is empty */
    const struct document *inventory; /* the next one; borrowed */
    struct buf rows;                  /* that it drops */
    struct row_set ids;               /* of those rows */
    struct change_edit edit;          /* points to this struct */
};

/* Call change_drop_done in any case. ERR_FORMAT unless the next inventory differs only by dropping workloads that
 * `status` revokes. Other errors are those of change_devices_each. */
MUST_CHECK int change_drop_init(struct change_drop *drop, const struct change_document *inventory,
                                const struct document *status, struct err *err);
void change_drop_done(struct change_drop *drop);
/* Is this the name of a revoked workload? The other ids that a status revokes must stay. */
bool change_drop_is_allowed(const struct document *status, const char *id);

#endif
