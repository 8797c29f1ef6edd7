/* versions: visits the stored versions of secrets. Unless a caller asks for less, it gets all that could ever open
 * again. common/admission/tolerance.h says what each of them tolerates, and which of its shares must move. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_H

#include "orchestrator/admin/versions/versions_query.h"

enum version_state {
    VERSION_CURRENT,
    VERSION_OLDER,     /* workloads get it by its number; also a later one, after a rollback */
    VERSION_CLOSED,    /* removed or withdrawn, by its owner or by a status, which can be undone */
    VERSION_SET_ASIDE, /* its signer has left the team, and an owner can adopt it */
};

struct stored_version {                   /* borrowed for one call */
    struct document *envelope;            /* verified and effective; the latest renewal */
    enum version_state state;             /* files show no records, so there it is only older or closed */
    const struct remote_envelope *listed; /* what the nodes say about it; NULL for a file, or if set aside */
    size_t number, total_count;           /* its place in the nodes' list, for progress */
};

/* A result other than 0 stops the iteration. These functions may ask the nodes. */
typedef int (*versions_visit)(void *arg, const struct stored_version *v, struct err *err);
typedef int (*versions_visit_sample)(void *arg, struct document *sample, struct err *err);

/* Visits the versions secret by secret, the newest value first. Two values under one number are both visited. It fails
 * unless it has seen all that a majority of the nodes stores. Errors: those of `visit`, of versions_lists.h
 * and of envelope_index_add. */
MUST_CHECK int versions_each(const struct versions_query *q, versions_visit visit, struct err *err);

/* Visits at least one version of each layout (PROTOCOL.md) of q->policies, in whatever state, but none that is set
 * aside. No roster, policy or root can tell the versions of one layout apart. If the nodes disagree about the layouts,
 * it visits every version. */
MUST_CHECK int versions_each_layout(const struct versions_query *q, versions_visit_sample visit, struct err *err);

/* Can a workload open it, or does data depend on it? That is so for a removed key of the bridge until it is destroyed.
 */
bool versions_is_in_use(const struct stored_version *v);

#endif
