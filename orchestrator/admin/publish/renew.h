/* renew: the text of the next status, made from the documents in force. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_RENEW_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_RENEW_H

#include "orchestrator/admin/loader/loader.h"

#define RENEW_CHANGES_MAX 64

struct issued_archive;

/* What the next status says beyond the last one. */
struct renew_changes {
    const char *revoke_nodes[RENEW_CHANGES_MAX], *revoke_devices[RENEW_CHANGES_MAX];
    size_t revoke_node_count, revoke_device_count;
    struct bytes revoke_rows;                           /* more devices, as device_pack writes them; their ids count */
    struct revocation revoke_hashes[RENEW_CHANGES_MAX]; /* approvers, standing approvals */
    size_t revoke_hash_count;
    bool halt_network;
    bool withdraw_older; /* of each envelope on the shelf or in the directory `envelopes`, those before it */

    const struct withdrawal *withdrawals; /* each secret at most once */
    size_t withdrawal_count;

    const char *halt_nodes[RENEW_CHANGES_MAX], *halt_policies[RENEW_CHANGES_MAX];
    size_t halt_node_count, halt_policy_count;
    bool lift_halts, lift_revocations; /* drop all; such a status needs the root threshold */
    const struct halt *lifted;         /* drop only these; the shelf needs a baseline that lacks them */
    size_t lifted_count;
    const char *lifted_nodes[RENEW_CHANGES_MAX]; /* likewise, the revocations of these nodes */
    size_t lifted_node_count;
    const char *lifted_devices[RENEW_CHANGES_MAX]; /* likewise */
    size_t lifted_device_count;
    const char *lifted_withdrawals[RENEW_CHANGES_MAX]; /* likewise; see revoked_names_withdrawal */
    size_t lifted_withdrawal_count;
    /* Drops the revocations of devices that the inventory does not list, and the withdrawals of what `expired` (or
     * NULL) has; moves a long text into parts. Needs the root threshold too. */
    bool compacts;
    const struct issued_archive *expired;
    unsigned level;     /* the network's from now on; 0: as before */
    bool allows_outage; /* names the newest documents, even if that closes secrets (hold_back.h) */
    /* If not NULL, allows_outage covers only the policies that this accepts. */
    bool (*is_approved)(const void *arg, const struct status_entry *policy);
    const void *approval;
    bool is_roster_checked; /* the caller has run guard_check on the newest roster */
    bool is_renewal;        /* like a revocation, it does not wait for a policy that needs a higher level */
    bool is_emergency;      /* names no new roster or policy, so that it need not wait for the guard */
    bool are_names_checked; /* nodes and policies need not be in the documents, as when a roster drops the node */
    bool first;             /* begins anew: version 1, whatever was before */

    /* status_publish sets these. */
    uint64_t version;               /* a reserved number; 0: the one after the last status */
    struct document *const *merged; /* statuses whose entries the next one must also have */
    size_t merged_count;
};

/* Returns whether the changes revoke, halt or withdraw something. */
bool renew_stops_something(const struct renew_changes *c);

/* Names root, roster, inventory and the newest version of every policy that the shelf holds, and of those that it does
 * not hold what the last status names, unless they are halted. Revocations, halts and withdrawals go on from the last
 * status, if any. A harmful version is held back (hold_back.h), and l's directory gets the copies of active_versions.h.
 * ret_text is initialised here; its parts are lent to the shelf (shelf_preload_parts). ERR_NOT_FOUND: what
 * shall be revoked or halted is in no document: the text has the names that are. ERR_USAGE: the last status named
 * another document under a version that is named now. */
MUST_CHECK int renew_status(const struct loader *l, const struct renew_changes *changes, uint64_t now_ms,
                            uint64_t span_ms, struct buf *ret_text, struct err *err);

#endif
