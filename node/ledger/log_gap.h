/* log_gap: continues the node's own log after a gap, when a restore from backups could not recover its entries.
 *
 * A new entry at an index that was used before would fork the log. So the log continues at an index that no log has
 * reached, in the form of a pruned log whose earlier hashes are placeholders. Its first entry is a PRUNE entry that
 * declares the gap. */
#ifndef ENFILADE_NODE_LEDGER_LOG_GAP_H
#define ENFILADE_NODE_LEDGER_LOG_GAP_H

#include "node/store/store.h"

/* Call this before the log is loaded. It does nothing if the log has reached `index`, a multiple of 256. The result
 * depends only on the arguments, so it may be repeated with another store. ERR_CONFIG: the store has earlier entries.
 * ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int log_gap_begin(struct store *s, uint64_t index, uint64_t time_ms, struct err *err);

#endif
