/* signer_withdrawals: enters the withdrawals that owners have requested into the status. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_SIGNER_SIGNER_WITHDRAWALS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_SIGNER_SIGNER_WITHDRAWALS_H

#include "orchestrator/admin/commands/plan/signer/signer_quota.h"
#include "orchestrator/admin/remote/remote.h"

struct signer_withdrawals { /* zeroed at the start */
    struct signer_quota quota;
    size_t start;      /* where the next poll begins in the list of requests, so that every owner gets a turn */
    bool has_requests; /* they wait until the remote has all policies, which list the owners */
};

/* Signs at most one status, and deletes the requests that are done or refused. Call remote_sync before it.
 * *ret_has_more is true if requests remain. Errors: those of remote_items_list and status_publish. */
MUST_CHECK int signer_withdrawals_poll(struct signer_withdrawals *w, struct remote *r, uint64_t status_span_ms,
                                       bool *ret_has_more, struct err *err);

#endif
