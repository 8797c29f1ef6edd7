/* fence: lets a command read a secret and then change it, without losing what another command does in between.
 *
 * The command reserves a number with a fence. From then on, the nodes that granted it refuse lower numbers. It reads
 * the secret from a majority of those nodes, and so sees everything with a lower number that can ever be acknowledged.
 * A command whose own note is refused pauses and starts again. tests/models/versions.pml is the model.
 *
 * ERR_BUSY always means that another attempt may succeed after fence_pause and remote_sync. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_FENCE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_FENCE_H

#include "orchestrator/admin/commands/secret/named.h"

struct fence { /* the state of one command across its attempts */
    enum reserve_fence kind;
    bool reads_all_versions; /* otherwise as remote_secret_get_latest does */
    unsigned pause_count;
    uint64_t next_free; /* the number that was free at the last collision */
    uint64_t until_ms;
};

void fence_init(struct fence *f, enum reserve_fence kind, uint64_t timeout_ms);

/* Reserves a number of at least `least`, and then reads the secret. Call remote_secret_done in any case. Errors:
 * ERR_BUSY, and those of remote_reserve and remote_secret_get. */
MUST_CHECK int fence_reserve(struct fence *f, struct remote *r, const struct named *n, uint64_t least,
                             uint64_t *ret_number, struct remote_secret *ret_secret, struct err *err);

/* Sends a record or a status to all nodes. It succeeds if a majority has it, and fewer than `fewest_nodes` HSM nodes
 * lack it. Errors: ERR_BUSY, and those of remote_publish. */
MUST_CHECK int fence_publish(struct remote *r, struct bytes note, size_t fewest_nodes, struct err *err);

/* Call these after remote_publish. They return true if this node, or any node, has withheld its acknowledgement because
 * a higher number is reserved. The node's error is then ERR_BUSY if it has copied the note from another node, and
 * otherwise ERR_STALE. */
bool fence_was_hit_at(const struct remote_node *node);
bool fence_was_hit(const struct remote *r);

/* Changes the ERR_STALE of remote_reserve to ERR_BUSY, and returns any other rc as it is. */
int fence_retry_if_stale(int rc, struct err *err);

/* Waits for a random time that grows with each call. Returns false, without waiting, after the timeout. */
bool fence_pause(struct fence *f);

#endif
