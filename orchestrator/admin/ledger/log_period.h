/* log_period: reads a copy of a log, and skips the entries that are proven to lie outside a period.
 *
 * PROTOCOL.md has the conditions, under "Reading a period of a log". */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_LOG_PERIOD_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_LOG_PERIOD_H

#include "orchestrator/admin/ledger/history.h"
#include "orchestrator/admin/ledger/log_reader.h"

/* Opens, reads and finishes a reader whose range is empty. since_ms and until_ms are 0 where there is no limit. */
MUST_CHECK int log_period_read(struct log_reader *r, const struct history *h, uint64_t since_ms, uint64_t until_ms,
                               struct err *err);

#endif
