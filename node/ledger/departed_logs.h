/* departed_logs: deletes the copy of a former member's log once the retention period has passed.
 *
 * The period starts when this node first sees that the author has left the roster, because the timestamps in the log
 * are under the author's control. A forked log is never deleted. If the name returns to the roster after the deletion,
 * its log is fetched like a new member's. Use this module only on the store thread.
 *
 *   table STORE_META   "departed/" ‖ author   u64be time of the departure, in ms */
#ifndef ENFILADE_NODE_LEDGER_DEPARTED_LOGS_H
#define ENFILADE_NODE_LEDGER_DEPARTED_LOGS_H

#include "common/documents/types.h"
#include "node/ledger/mirror_record.h"

struct departed_logs_scan {     /* one pass over all copies; start it with zeros */
    bool only_marks;            /* set by the caller: departures are noted, but nothing is deleted */
    char after[AUTHOR_MAX + 1]; /* the last author that was processed */
    bool is_removed;            /* the last step deleted that author's copy */
    bool is_over;
};

/* Does a bounded amount of work. After every step, a partly deleted copy is still a valid pruned log. After an error
 * (ERR_INTEGRITY, ERR_STORAGE, ERR_NOMEM), the next step continues with the next author. */
MUST_CHECK int departed_logs_step(struct store *s, const struct document *roster, uint64_t now_ms,
                                  struct departed_logs_scan *round, struct err *err);

#endif
