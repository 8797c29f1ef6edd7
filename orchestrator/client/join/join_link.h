/* join_link: a connection to a network for somebody who has only an invitation, and waits to be added. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_JOIN_JOIN_LINK_H
#define ENFILADE_ORCHESTRATOR_CLIENT_JOIN_JOIN_LINK_H

#include "orchestrator/client/remote/remote.h"

struct join_link { /* a zeroed one is closed */
    struct remote *remote;
    uint8_t root_hash[HASH_LEN];    /* of the first root on the remote's shelf */
    uint8_t posted_state[HASH_LEN]; /* a hash of the root and roster at the last join_link_posted */
    uint64_t opened_ms, posted_ms;  /* monotonic */
};

/* Fetches the roots and the roster. Errors: those of remote_open. */
MUST_CHECK int join_link_open(const struct invitation *invitation, struct join_link *ret, struct err *err);
void join_link_close(struct join_link *l);
/* Fetches them again, and may replace l->remote. It keeps what it could verify, even if remote_sync fails. */
MUST_CHECK int join_link_refresh(struct join_link *l, struct err *err);
/* Sleeps between two polls: a second at first, and longer once the wait has lasted some minutes. */
void join_link_pause(const struct join_link *l);

/* Returns true if the request must be posted again: before it expires, and after the root or roster has changed,
 * because nodes do not copy requests from each other. Call join_link_posted after each post. */
bool join_link_is_post_due(const struct join_link *l);
void join_link_posted(struct join_link *l);

/* Returns the oldest root on the shelf that is not a founding root, or NULL. */
const struct document *join_link_first_regular_root(const struct shelf *s);

#endif
