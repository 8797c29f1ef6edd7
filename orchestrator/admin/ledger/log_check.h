/* log_check: compares a log's entries with a checkpoint that its author has signed. It does no I/O. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_LOG_CHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_LOG_CHECK_H

#include "common/ledger/checkpoint.h"

/* ERR_UNAVAILABLE if the note is empty, and the errors of checkpoint_open. */
MUST_CHECK int log_check_open(struct bytes note, const struct note_key *key, struct checkpoint *ret, struct err *err);
/* ERR_UNAVAILABLE if the range is shorter, because a mirror's checkpoint can be ahead of its entries. ERR_INTEGRITY. */
MUST_CHECK int log_check_range(const struct merkle_range *range, const struct checkpoint *c, struct err *err);
/* Does this error of a reader show that a copy was altered? After any other, a later attempt may succeed. */
bool log_check_is_altered(int code);

#endif
