/* remote_publish: sends signed documents to all nodes, after their version numbers were reserved. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_PUBLISH_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_PUBLISH_H

#include "common/documents/parts.h"
#include "orchestrator/client/remote/remote.h"

struct remote_reservation {
    const uint8_t *owner, *id; /* of the secret */
    uint64_t least;
    enum reserve_fence fence;
    bool gives_way;    /* if `least` is taken, fail with ERR_BUSY and set *ret_version to the next free number */
    bool *has_granted; /* NULL, or receives for each of remote.nodes whether it has granted the number */
};

/* Reserves a version number of at least `least` at a majority, so that nobody else signs that number. After a collision
 * it retries with a higher number.
 *
 * ERR_STALE: the nodes have a newer root or roster, so sync and start again. Other errors are remote_explain's. */
MUST_CHECK int remote_reserve(struct remote *r, const struct remote_reservation *wanted, uint64_t *ret_version,
                              struct err *err);
/* Reserves the lowest possible version number for up to RESERVE_IDS_MAX secrets of one owner, or for none of them.
 * `ids` has their ids, one after the other. No lower number exists, so no other command can have stored such a secret.
 * ERR_BUSY: that number is taken. Other errors:
 * remote_reserve's. */
MUST_CHECK int remote_reserve_first(struct remote *r, const uint8_t *owner, struct bytes ids, uint64_t *ret_version,
                                    struct err *err);

/* Reserves the number of a status that will be published together with the root of this version. */
MUST_CHECK int remote_reserve_status(struct remote *r, uint64_t root_version, uint64_t least, uint64_t *ret_version,
                                     struct err *err);
/* Asks for the last granted reservation again. It fails if somebody has reserved a higher number since. */
MUST_CHECK int remote_reserve_again(struct remote *r, struct err *err);

struct remote_batch {
    const struct bytes *notes; /* signed documents and envelopes, and texts of parts, in any order */
    size_t count;
    /* NULL, or where the parts of an inventory or status are, if they are neither among the notes nor in the cache. */
    const struct shelf *parts_shelf;
    enum remote_wait wait; /* REMOTE_WAIT_ALL: it is an error unless every voter has stored them */
};

struct remote_outcome {
    size_t stored_count, voter_count; /* REMOTE_WAIT_ALL leaves out the nodes that the batch revokes */
    bool has_majority;
};

/* Sends the batch to all voters. A node counts if it has every note on its disk; for the others, remote_node.err says
 * why not. Documents that a majority has stored also enter the cache. ret_outcome may be NULL, and is set after a
 * failure too. Publishing the same notes again is harmless.
 *
 * The message of an error names the nodes that lack the notes, and says whether a majority has them. Its code is
 * remote_explain's. */
MUST_CHECK int remote_publish(struct remote *r, const struct remote_batch *batch, struct remote_outcome *ret_outcome,
                              struct err *err);
/* The same for one note, at a majority. */
MUST_CHECK int remote_publish_note(struct remote *r, struct bytes note, struct err *err);

#endif
