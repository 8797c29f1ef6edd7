/* shelf_user: the kinds of program that have a shelf, and the table of how their rules differ.
 *
 * A baseline is the newest status or inventory that the root role has signed too, which lets it take back what other
 * versions may not. A node's floor is the date of its newest status or log entry; it grants nothing while its clock is
 * behind that. The depot is the code that loads and fetches a client's documents (orchestrator/documents/depot.h). */
#ifndef ENFILADE_DOCUMENTS_SHELF_USER_H
#define ENFILADE_DOCUMENTS_SHELF_USER_H

/* A shelf has exactly one user, for its whole life. Zero is no user. */
enum shelf_user {
    SHELF_NODE = 1,       /* a running node, which must give the shelf its store as the archive (shelf_archive.h) */
    SHELF_NODE_CHECK = 2, /* a node that only checks its configuration, and opens no store */
    SHELF_COMMAND = 4,    /* a command, or any other code that only reads the documents that it is given */
    SHELF_DEPOT = 8,      /* a command that loads the directories of a client.yaml, which may be an old cache */
    SHELF_WORKLOAD = 16,
    SHELF_TPM_LIST = 32, /* the program that makes tokend's list, which must accept whatever a node has accepted */
};

/* Each row relaxes one rule for the users that it names. For all others, the strict rule applies. */
enum shelf_exemption {
    /* It accepts an inventory or a status whose parts are missing, and loads them on demand (shelf_parts.h). */
    SHELF_MAY_LACK_PARTS = SHELF_COMMAND | SHELF_DEPOT | SHELF_WORKLOAD,

    /* It accepts a root that undoes a removal from a team. A network that is restored from backups may lack a removal
     * that a workload has seen. */
    SHELF_ACCEPTS_UNDONE_REMOVAL = SHELF_NODE_CHECK | SHELF_COMMAND | SHELF_DEPOT | SHELF_WORKLOAD | SHELF_TPM_LIST,

    /* It accepts a removed key's envelope while the removal's list is missing. Nothing opens without the nodes, and
     * they check again at each release. */
    SHELF_MAY_LACK_REMOVAL_LIST = SHELF_NODE_CHECK | SHELF_COMMAND | SHELF_DEPOT | SHELF_WORKLOAD,

    /* It does not compare the nodes' log keys across a gap in the roster's versions. A cache may be older than a stored
     * roster that has changed one. */
    SHELF_SKIPS_LOG_KEYS_AFTER_GAP = SHELF_NODE_CHECK | SHELF_COMMAND | SHELF_DEPOT | SHELF_WORKLOAD | SHELF_TPM_LIST,

    /* It does not check that a roster keeps the logs safe, or that an inventory keeps its revoked workloads. It uses
     * neither the logs nor the workloads' TLS keys, and after a gap it may lack the documents that allowed a change. */
    SHELF_SKIPS_LOG_AND_TLS_RULES = SHELF_TPM_LIST,

    /* It keeps repair records that its roster does not confirm, because the right roster may arrive later. They do not
     * count until then. A node stores and forwards what it accepts. */
    SHELF_KEEPS_PENDING_REPAIRS = SHELF_NODE_CHECK | SHELF_COMMAND | SHELF_DEPOT | SHELF_WORKLOAD,

    /* It makes room by dropping a record or a removed policy that no archive holds. */
    SHELF_DROPS_UNSTORED = SHELF_NODE_CHECK | SHELF_COMMAND | SHELF_DEPOT | SHELF_WORKLOAD,

    /* It accepts a reset of the clock without the root role's baseline, and after a reset also documents that are dated
     * ahead. It has no floor to protect, and its cache may be older than any baseline that the nodes still have. */
    SHELF_FOLLOWS_CLOCK_RESETS = SHELF_DEPOT | SHELF_WORKLOAD,

    /* It does not parse the certificates in roots and rosters (document_open_skipping_certificates). */
    SHELF_SKIPS_CERTIFICATES = SHELF_WORKLOAD,

    /* Once there is a team, it keeps only the first root, the newest, and those that change a role. A workload verifies
     * all its roots at each start, roots with teams are large, and each new member needs one. */
    SHELF_KEEPS_FEW_ROOTS = SHELF_WORKLOAD,

    /* What it restores was verified when it was stored. So it does not verify repair records again, and takes back a
     * withdrawn envelope and an inventory's baseline that a former root role has signed. */
    SHELF_TRUSTS_ITS_STORE = SHELF_NODE | SHELF_TPM_LIST,

    /* It keeps an inventory's past baseline when the root role changes, because a node that is away still needs it. */
    SHELF_KEEPS_PAST_BASELINE = SHELF_NODE | SHELF_TPM_LIST,
};

#endif
