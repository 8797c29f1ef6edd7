/* status_publish: signs the next status of a connected network, and publishes it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_STATUS_PUBLISH_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_STATUS_PUBLISH_H

#include "orchestrator/admin/publish/renew.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/cli/cli.h"

struct status_request {                  /* unused members are zero */
    const struct renew_changes *changes; /* NULL: a plain renewal */
    uint64_t span_ms;                    /* 0: three days */
    /* Fully signed documents, and the texts of their parts, in any order. The status names them, and they are published
     * in one batch with it. Those that the nodes already have are fine. */
    const struct bytes *notes;
    size_t note_count;
    /* An expired status that the root role has signed, or empty. The next status follows it (shelf_baseline). */
    struct bytes baseline;
    uint64_t version_floor;                        /* the status gets a higher version than this */
    const struct cli_list *root_keys, *root_names; /* keys of the root role that sign too */
    enum remote_wait wait;                         /* REMOTE_WAIT_ALL for a revocation or a halt */
    /* If set, it is called after each reservation and before the signature. An error ends the call. */
    int (*before_signing)(void *arg, uint64_t version, struct err *err);
    /* If set, it gets a status that lacks signatures, which is then not an error and is not published. */
    int (*on_incomplete)(void *arg, const struct loader *l, struct bytes note, struct err *err);
    void *arg;
};

struct status_result {
    struct document *status; /* the last one that any node has stored, or NULL; the caller calls document_unref */
    struct remote_outcome outcome;
};

/* Syncs, merges all statuses that the nodes hold, applies the changes, reserves a version, signs with the remote's key
 * and publishes. It starts again if another signer was faster. `ret` may be NULL, and is set after a failure too. A
 * loader that uses this remote needs loader_refresh to see the result.
 *
 * ERR_USAGE: the key is not a status key, or the status needs more signatures. Other errors are those of remote_sync,
 * renew_status, remote_reserve and remote_publish. */
MUST_CHECK int status_publish(struct remote *r, const struct status_request *request, struct status_result *ret,
                              struct err *err);
/* ERR_USAGE: this is a hardware key that cannot sign a text as long as the status in the plain form. */
MUST_CHECK int status_publish_check_key(const struct remote *r, const struct user_key *key, struct err *err);
/* ERR_CLOCK: the remote's watch has seen a jump of the clock that has not settled. No status is signed then. */
MUST_CHECK int status_publish_check_jump(const struct remote *r, struct err *err);

#endif
