/* mesh: the node among the others: carries out what the gossip core decides.
 *
 * Binds the core (gossip.h) to the carrier (nng.h), the store (mirror.h), the own log (log.h) and the token. On the
 * loop; what blocks is a job of the store thread. */
#ifndef ENFILADE_NODE_MESH_MESH_H
#define ENFILADE_NODE_MESH_MESH_H

#include "node/base/node.h"
#include "node/gossip/gossip.h"

#define MESH_CONFIRM_MS 2000u     /* how long a release waits for its quorum */
#define MESH_CONFIRM_MAX_MS 8000u /* the same while enough mirrors are still signing or reconnecting */
#define MESH_BATCH_MS 2000u
#define MESH_TICK_MS 20u
#define MESH_REST_MS 250u

struct leaf; /* node/base/leaf.h */
struct mesh;
/* After the log is loaded (closed), with the first leaf. ready once, on the loop, never from inside: the log may append
 * (err NULL), or is halted for ever (ERR_EQUIVOCATION). The own log is recovered before, if mirrors hold more of it.
 * With no other mirror in the roster it is ready as soon as the store was looked at. ready may also say that the node
 * cannot begin: ERR_CONFIG (the gossip address), ERR_TLS, ERR_STORAGE, ERR_INTEGRITY, ERR_NOMEM. At once, and then
 * ready is not called: ERR_NOMEM, ERR_FULL (nodes, or jobs of the store thread), ERR_TOO_LONG (names), ERR_CLOSED. n
 * and leaf live until `stopped`. ready comes once more, with ERR_INTEGRITY, if the scrub finds the own log altered. */
MUST_CHECK int mesh_start(struct node *n, const struct leaf *leaf, uv_loop_t *loop,
                          void (*ready)(void *arg, const struct err *err), void *arg, struct mesh **ret,
                          struct err *err);
/* `copied` then gets each segment of another node's log after it was verified and stored. */
typedef void (*mesh_copied)(void *arg, const char *author, const struct msg_segment *segment);
void mesh_watch_copies(struct mesh *m, mesh_copied copied, void *arg);
void mesh_tick(struct mesh *m); /* when mesh_rest_ms says so; sooner does no harm */
/* How long the next tick may wait; to be asked after each mesh_act. Ticks are MESH_TICK_MS to MESH_REST_MS apart:
 * waking up is most of what an idle node costs. */
uint64_t mesh_rest_ms(const struct mesh *m);
/* In each turn of the loop, before it waits: carries out what the core has decided since the last time. */
void mesh_act(struct mesh *m);
/* The log's on_head. */
void mesh_own_head(struct mesh *m, uint64_t size, const uint8_t root[HASH_LEN]);
void mesh_own_signed(struct mesh *m, uint64_t size, const uint8_t root[HASH_LEN], struct bytes note); /* on_signed */
void mesh_own_entry(struct mesh *m, uint64_t index, uint64_t since_ms); /* the log's on_entry: for the figures */
/* Tells how many releases wait for the token, and how many it is working on. Once some have had to wait for a slow
 * token, the next checkpoint waits until all are done, but at most MESH_BATCH_MS. */
void mesh_token_load(struct mesh *m, unsigned waiting_count, unsigned served_count);
/* Peers follow with the next tick. Where this node itself listens is decided at its start. */
void mesh_roster_changed(struct mesh *m);
void mesh_leaf_changed(struct mesh *m); /* leaf_identity gives another */

/* A receipt for an own entry under a confirmed checkpoint. done exactly once, on the loop; within MESH_CONFIRM_MAX_MS,
 * or ERR_QUORUM with how many of how many. Also ERR_NOMEM, ERR_EQUIVOCATION, ERR_STORAGE. The view is valid during the
 * call. */
struct mesh_wait {
    void (*done)(struct mesh_wait *w, struct bytes receipt, const struct err *err); /* append.entry_bytes: the entry */
    uint64_t index;
    void *arg;
    bool accepts_majority; /* a checkpoint that a majority has cosigned is enough */
    uint64_t since_ms;     /* the mesh's, as are the next three */
    int code;
    struct mesh_wait *next;
    struct log_append append;
};
void mesh_confirm(struct mesh *m, struct mesh_wait *w, uint64_t entry_index);
/* Could an entry be confirmed now: are as many mirrors connected as it takes? So that nothing is begun in vain. m may
 * be NULL. ERR_QUORUM with words, ERR_EQUIVOCATION. */
MUST_CHECK int mesh_may_confirm(const struct mesh *m, enum audit_level level, struct err *err);
/* How many mirrors the own log has; *ret_connected of them are. */
size_t mesh_mirrors(const struct mesh *m, size_t *ret_connected);
/* Checkpoints that a workload's links showed. Copied. */
void mesh_shown(struct mesh *m, struct bytes author, struct bytes note);

/* For the control socket. *ret views live until the next call. */
void mesh_audit(const struct mesh *m, struct msg_audit *ret);
/* For each mirror of the own log: how many signed entries it has not acknowledged. */
typedef void (*mesh_lag)(void *arg, const char *mirror, uint64_t entry_count);
void mesh_each_lag(const struct mesh *m, mesh_lag lag, void *arg);
uint64_t mesh_confirmation_age_ms(const struct mesh *m); /* before the first: the node's age */
/* Like mesh_may_confirm and mesh_mirrors, but these count only the mirrors that would cosign now. They are for reports.
 */
MUST_CHECK int mesh_would_confirm(const struct mesh *m, enum audit_level level, struct err *err);
size_t mesh_cosigners(const struct mesh *m, size_t *ret_able);
/* Why this node would not cosign new entries, with code 0 if it would. Its peers learn the code. ERR_FULL tells them
 * that it still serves workloads. */
void mesh_set_fault(struct mesh *m, const struct err *fault);
const struct err *mesh_fault(const struct mesh *m);
/* The peers that are connected, at most max; how many. Views live until the loop goes on. */
size_t mesh_levels(const struct mesh *m, struct msg_health_peer *ret, size_t max);
/* Describes the logs that this node would keep, and their names. The same applies. */
size_t mesh_copies(const struct mesh *m, struct msg_log_copy *ret, size_t max);
bool mesh_is_peer_down(const struct mesh *m, const char *node); /* it is called in vain, or cannot release */
const char *mesh_state(const struct mesh *m);                   /* "starting", "recovering", "ready", "halted" */
/* What it waits for: "waiting for 2 of 4 mirrors: n2 n5; …" (all that have not answered), an address of its own; why it
 * is halted; or "". */
void mesh_words(const struct mesh *m, char ret[ERR_TEXT_MAX]);
/* [from, from+count) of author's log as this node holds it, with the newest note, as for node_log_read. ERR_NOT_FOUND
 * (no such author; at once or in done), ERR_BUSY, ERR_NOMEM. */
MUST_CHECK int mesh_read(struct mesh *m, struct bytes author, uint64_t from, uint64_t count,
                         void (*done)(void *arg, const struct message *entries, const struct err *err), void *arg);
/* Answers with a Subtrees, also for this node's own log. Errors as for mesh_read. */
MUST_CHECK int mesh_subtrees(struct mesh *m, const struct msg_subtrees_get *request,
                             void (*done)(void *arg, const struct message *subtrees, const struct err *err), void *arg);
/* The forks that are kept, as a message FORKS: at most 128 of them, and 3 MB; by their hashes. */
MUST_CHECK int mesh_forks(struct mesh *m, void (*done)(void *arg, const struct message *forks, const struct err *err),
                          void *arg);
/* Returns audit_levels_in_force, without reading the policies again if they have not changed. */
unsigned mesh_audit_levels(const struct mesh *m);
/* Does every connected mirror hold all that this node has written? True for one that is halted or not ready. */
bool mesh_is_held(const struct mesh *m);
/* No more waits after it; those that are there are done with ERR_CLOSED. Before node_log_stop. */
void mesh_stop(struct mesh *m, void (*stopped)(void *arg), void *arg);

#endif
