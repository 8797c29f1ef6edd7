/* signer_changes: applies the changes that are complete, and proposes the yearly renewal. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_SIGNER_SIGNER_CHANGES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_SIGNER_SIGNER_CHANGES_H

#include "orchestrator/admin/commands/plan/signer/signer_items.h"

struct signer_changes { /* zeroed at the start, except for status_span_ms */
    uint64_t status_span_ms;
    struct signer_cleanup cleanup;
    uint64_t next_cleanup_ms, next_report_ms, next_check_ms; /* monotonic */
    struct err last_check;                                   /* repeated until next_check_ms */
    bool is_resting; /* this poll checks no secrets, because it began before that time */
};

/* Applies at most one phase. Call remote_sync before it. A signer that is not active applies only a phase that replaces
 * the status key of another signer, because that one may be unable to.
 *
 * *ret_has_more is true if a complete change remains. Errors: those of change_apply and change_pending_read. */
MUST_CHECK int signer_changes_poll(struct signer_changes *c, struct remote *r, bool is_active, bool *ret_has_more,
                                   struct err *err);

#endif
