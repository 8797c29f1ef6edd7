/* parts: lets idle workers release parts of a request with many shares, because each share takes several slow calls.
 *
 * The worker that has a request keeps its first part. It offers each other part on a queue that only the workers of one
 * connection have, together with a socket for the wrapped shares. A worker takes an offer only if the node has no
 * request for it. The first worker makes every share that it does not get, so it meets any failure itself. Only it
 * counts and answers, and the node can neither see nor choose the parts. */
#ifndef ENFILADE_NODE_TOKEND_PARTS_H
#define ENFILADE_NODE_TOKEND_PARTS_H

#include "common/base/bytes.h"
#include "common/walk/context.h"
#include <sys/types.h>

#define PARTS_SHARES_MIN 4 /* of a part, which needs about as many calls as two shares for its own KEK */

struct parts_queue { /* the ends of a pair of SEQPACKET sockets */
    int offer_fd, take_fd;
};

struct parts { /* the offers for one request; all zeros if there are none */
    struct parts_queue queue;
    size_t share_count; /* of each part, but the last may have fewer */
    size_t count;
    int fd[CHAIN_ENVELOPES_MAX / PARTS_SHARES_MIN];
};

struct part { /* an offer that this worker has taken */
    size_t first, share_count;
    int fd; /* gets all wrapped shares or none; close it once the part's objects are destroyed */
};

/* Offers parts of the request in `record`. One of the `workers` is left out, so that no signature waits for a part. */
struct parts parts_offer(struct parts_queue queue, struct bytes record, size_t share_count, unsigned workers);
/* Call it for each share in order. Waits if another worker has taken that share, and returns true if it made it. */
bool parts_get(const struct parts *p, size_t index, uint8_t ret[SEALED_LEN]);
/* Waits until the other workers have destroyed the objects of their parts. */
void parts_await(const struct parts *p);
void parts_close(struct parts *p);

/* Returns the length of the offer's record, or -1 if there is none. */
ssize_t parts_take(struct parts_queue queue, uint8_t *ret_record, size_t record_max, struct part *ret);

#endif
