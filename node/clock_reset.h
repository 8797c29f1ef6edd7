/* clock_reset: records in the node's log each reset of the clock that the root role has signed. */
#ifndef ENFILADE_NODE_CLOCK_RESET_H
#define ENFILADE_NODE_CLOCK_RESET_H

#include "node/base/node.h"

struct clock_reset { /* zero it at the start */
    struct log_append append;
    uint8_t status_hash[HASH_LEN];
    bool is_writing;
};

/* Call it about once a second while the log is open. The entry has the present time, which may be before that of the
 * last entry. */
void clock_reset_tick(struct clock_reset *c, const struct node *n);

#endif
