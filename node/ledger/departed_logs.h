/* departed_logs: the copies of logs whose authors have left the roster go, when the retention is over.
 *
 * It counts from when this node first saw the author gone: the dates in the log are the author's
 * own word. A log that has forked stays. If the roster's signers bring the name back later, its log
 * is fetched like a new member's. Store thread only.
 *
 *   table STORE_META   "departed/" ‖ author   u64be time, ms */
#ifndef ENFILADE_NODE_LEDGER_DEPARTED_LOGS_H
#define ENFILADE_NODE_LEDGER_DEPARTED_LOGS_H

#include "common/documents/types.h"
#include "node/ledger/mirror_record.h"

struct departed_logs_scan {     /* zero: at its beginning */
    char after[AUTHOR_MAX + 1]; /* the last author that is settled */
    bool is_removed;            /* that one's copy, by the last step */
    bool is_over;
};

/* A bounded piece of a round through all copies. Each leaves a copy that loads. After an error
 * (ERR_INTEGRITY, ERR_STORAGE, ERR_NOMEM) the round goes on with the next author. */
MUST_CHECK int departed_logs_step(struct store *s, const struct document *roster, uint64_t now_ms,
                                  struct departed_logs_scan *round, struct err *err);

#endif
