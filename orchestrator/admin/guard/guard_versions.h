/* guard_versions: visits every version of every secret, from the nodes or else from the files on this machine. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_GUARD_GUARD_VERSIONS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_GUARD_GUARD_VERSIONS_H

#include "orchestrator/admin/loader/envelope_index.h"

struct guard_versions {
    const struct loader *documents;
    const struct document *status; /* for its withdrawals */
    const uint8_t *owner;          /* with a remote, only this owner's versions are visited; NULL: all */
    bool is_quiet;
    envelope_index_visit verify; /* checks a file's signature; what the nodes send is verified already */
    /* Gets the latest renewal of each generation, and may ask the nodes. A removed key of the bridge counts as
     * readable, because data depends on it until it is destroyed. */
    int (*visit)(void *arg, const struct document *envelope, bool is_removed, struct err *err);
    void *arg;
};

/* Fails unless it has seen all that a majority of the nodes stores. Errors: those of `visit`,
 * remote_envelopes_list_all, remote_batches_fetch and envelope_index_add. */
MUST_CHECK int guard_versions_each(const struct guard_versions *v, struct err *err);

#endif
