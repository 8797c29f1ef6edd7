/* restore_merge: finds the newest documents in a directory of backups. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_RESTORE_MERGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_RESTORE_MERGE_H

#include "orchestrator/client/remote/remote_state.h"

/* The files that the hosts and the holders exchange in that directory. */
#define RESTORE_CHANGE_FILE "restore.change"
#define RESTORE_ENTRY_SUFFIX ".entry" /* after a node's name */

/* The version of a restore's status is at least this multiple of the floor, because each lifted halt uses up
 * CHANGE_LIFT_GAP versions. */
#define RESTORE_STATUS_FACTOR 1000u

struct restore_merge {
    const char *backups; /* the directory of backups */
    const char *own;     /* one more directory of documents */
    const char *network;
    const uint8_t *root_hash;
    const char *out; /* an existing directory, which gets the result in the form that the loader reads */
};

struct restore_merged {
    struct remote_state state;
    struct remote_candidates candidates; /* all that was found, unverified, by type and then by version */
    uint64_t since_ms;                   /* the newest backup is complete up to this time */
};

/* Only documents that follow from the pinned root count, and other files are ignored. Call restore_merge_done also
 * after a failure. ERR_DOCUMENTS if the root or the roster is missing. ERR_CONFIG if the backups are both from the
 * network and from a restored copy of it. */
MUST_CHECK int restore_merge(const struct restore_merge *request, struct restore_merged *ret, struct err *err);
void restore_merge_done(struct restore_merged *m);

#endif
