/* log_period: reads a copy of a log, and skips the entries that are proven to lie outside a period.
 *
 * PROTOCOL.md has the conditions, under "Reading a period of a log". */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_LOG_PERIOD_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_LOG_PERIOD_H

#include "orchestrator/admin/commands/audit/audit.h"
#include "orchestrator/admin/ledger/history.h"

struct log_period {
    const struct history *history;
    const struct client_node *holder;
    const struct roster_node *author;
    uint64_t since_ms; /* 0: from the start */
    audit_visit visit; /* must append each entry to the copy's range */
    void *arg;
    uint64_t until_ms; /* 0: to the end */
};

/* Like audit_read with an empty range, to which it appends the hashes of what it skips. Nothing is proven until the
 * caller has compared that range with the checkpoint. */
MUST_CHECK int log_period_read(const struct log_period *p, struct audit_copy *io, struct err *err);

#endif
