/* signer_changes: applies the changes that are complete, and proposes the renewal. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_SIGNER_SIGNER_CHANGES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_SIGNER_SIGNER_CHANGES_H

#include "orchestrator/admin/signer/signer_items.h"

struct signer_changes { /* zeroed at the start, except for status_span_ms */
    uint64_t status_span_ms;
    struct signer_cleanup cleanup;
    uint64_t next_cleanup_ms, next_report_ms, next_check_ms; /* monotonic */
    struct err last_check;                                   /* why a phase must wait; reported until next_check_ms */
    bool is_resting; /* this poll began before next_check_ms, so it checks no secrets */
};

/* Applies at most one phase. Call remote_sync before it. A signer that is not active applies only a phase that replaces
 * the status key of another signer, because the other signer may be unable to apply it.
 *
 * *ret_has_more is true if a complete change remains. Errors: those of change_apply and change_pending_read. */
MUST_CHECK int signer_changes_poll(struct signer_changes *c, struct remote *r, bool is_active, bool *ret_has_more,
                                   struct err *err);

#endif
