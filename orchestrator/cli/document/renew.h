/* renew: the text of the next status and inventory documents, made from those in force. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RENEW_H
#define ENFILADE_ORCHESTRATOR_CLI_RENEW_H

#include "common/documents/shelf.h"

#define RENEW_CHANGES_MAX 64

/* What the next status says beyond the last one. */
struct renew_changes {
    const char *revoke_nodes[RENEW_CHANGES_MAX], *revoke_devices[RENEW_CHANGES_MAX];
    size_t revoke_node_count, revoke_device_count;
    struct revocation revoke_hashes[RENEW_CHANGES_MAX]; /* approvers, standing approvals */
    size_t revoke_hash_count;
    bool halt_network;
    bool withdraw_older; /* of each envelope on the shelf, the generations before it */
    const char *halt_nodes[RENEW_CHANGES_MAX], *halt_policies[RENEW_CHANGES_MAX];
    size_t halt_node_count, halt_policy_count;
    bool lift_halts, lift_revocations; /* drop all; such a status needs the root threshold */
    unsigned level;                    /* the network's from now on; 0: as before */
    bool first;                        /* begins anew: version 1, whatever was before */
};

/* Names root, roster, inventory and the newest version of every policy that the shelf holds, and of those that it does
 * not hold what the last status names, unless they are halted. Revocations, halts and withdrawals go on from the last
 * status, if any. ret_text is initialised here. ERR_NOT_FOUND: what shall be revoked or halted is in no document: the
 * text has the names that are. ERR_USAGE: the last status named another document under a version that is named now. */
MUST_CHECK int renew_status(const struct shelf *s, const struct renew_changes *changes, uint64_t now_ms,
                            uint64_t span_ms, struct buf *ret_text, struct err *err);
/* The inventory in force (NULL: none yet) with this device. A device that is there keeps its key; what it has no hash
 * of yet may be filled in; anything else would be taking an id over: ERR_DEVICE. */
MUST_CHECK int renew_inventory(const char *network, const struct document *inventory, const struct device *device,
                               uint64_t now_ms, uint64_t span_ms, struct buf *ret_text, struct err *err);

#endif
