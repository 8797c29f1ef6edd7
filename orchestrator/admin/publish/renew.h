/* renew: builds the text of the next status from the current documents. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_RENEW_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_RENEW_H

#include "orchestrator/admin/loader/loader.h"

#define RENEW_CHANGES_MAX 64

struct issued_archive;

/* How the next status differs from the last one. */
struct renew_changes {
    /* What it revokes, halts or withdraws. */
    const char *revoke_nodes[RENEW_CHANGES_MAX], *revoke_devices[RENEW_CHANGES_MAX];
    size_t revoke_node_count, revoke_device_count;
    struct bytes revoke_rows;                           /* more devices, packed by device_pack; only their ids matter */
    struct revocation revoke_hashes[RENEW_CHANGES_MAX]; /* approvers, standing approvals */
    size_t revoke_hash_count;
    name_text revoke_members[RENEW_CHANGES_MAX]; /* revoked_member_id */
    size_t revoke_member_count;
    bool halt_network;
    /* Withdraws the earlier generations of each envelope on the shelf or in the directory `envelopes`. */
    bool withdraw_older;

    const struct withdrawal *withdrawals; /* each secret at most once */
    size_t withdrawal_count;

    const char *halt_nodes[RENEW_CHANGES_MAX], *halt_policies[RENEW_CHANGES_MAX];
    size_t halt_node_count, halt_policy_count;
    const char *removed_policies[SHELF_POLICIES_MAX]; /* they stay halted, but leave the text (revoked_policy_id) */
    size_t removed_policy_count;

    /* What it lifts. The four lists drop single entries, and need a baseline on the shelf that lacks those entries. */
    bool lift_halts, lift_revocations; /* drop all of them; this needs the root threshold */
    const struct halt *lifted;         /* halts */
    size_t lifted_count;
    const char *lifted_nodes[RENEW_CHANGES_MAX]; /* revocations of nodes */
    size_t lifted_node_count;
    const char *lifted_devices[RENEW_CHANGES_MAX]; /* revocations of devices */
    size_t lifted_device_count;
    const struct row_set *dropped_devices;             /* more of those, by id; may be NULL */
    const char *lifted_withdrawals[RENEW_CHANGES_MAX]; /* withdrawals; see revoked_names_withdrawal */
    size_t lifted_withdrawal_count;
    bool lists_lifts; /* prints all that it lifts on stderr */

    /* Compacting drops the revocations of devices that the inventory does not list, except a fleet's machines, and the
     * withdrawals of envelopes that have expired according to `expired`, which may be NULL. It also moves the rows of a
     * long text into parts. It needs the root threshold. */
    bool compacts;
    const struct issued_archive *expired;

    bool allows_outage; /* names the newest documents, even if that closes secrets (hold_back.h) */
    /* If not NULL, allows_outage covers only the policies that this accepts. */
    bool (*is_approved)(const void *arg, const struct status_entry *policy);
    const void *approval;
    bool is_roster_checked;   /* the caller has run guard_check on the newest roster */
    bool is_renewal;          /* a policy for which the status has no room is held back, as for a revocation */
    bool is_emergency;        /* names no new roster or policy, so that it need not wait for the guard */
    bool are_names_checked;   /* nodes and policies need not be in the documents, e.g. a node that is removed */
    bool are_devices_checked; /* the caller has found revoke_devices in the inventory */
    bool first;               /* ignores all earlier statuses, and starts at version 1 */

    /* status_publish sets these. */
    uint64_t version;               /* a reserved number; 0: the one after the last status */
    struct document *const *merged; /* statuses whose entries the next one must also have */
    size_t merged_count;
};

/* Returns whether the changes revoke, halt or withdraw something. */
bool renew_stops_something(const struct renew_changes *c);

/* Returns whether this status states less than the next one would. It is then due for renewal at once. */
bool renew_is_behind(const struct shelf *s, const struct document *status);

/* Initialises ret_text with the next status. It names the root, the roster, the inventory and the newest version of
 * every policy on the shelf. For a document that the shelf lacks, it keeps the entry of the last status, except for a
 * halted policy. It also keeps the revocations, halts and withdrawals of the last status, if there is one.
 *
 * It states status_level_under the root, or what the last status states if that is more and nothing is lifted.
 *
 * A version that would close a secret or break a quorum is held back (hold_back.h). Copies of the named documents are
 * saved in l's directory (active_versions.h), and the status's parts are lent to the shelf (shelf_preload_parts).
 *
 * ERR_NOT_FOUND: a name that is to be revoked or halted is in no document; the message lists the known names.
 * ERR_USAGE: the last status named a different text under a version that this one names. ERR_FULL: the message says
 * what to do. */
MUST_CHECK int renew_status(const struct loader *l, const struct renew_changes *changes, uint64_t now_ms,
                            uint64_t span_ms, struct buf *ret_text, struct err *err);

#endif
