/* node: what every part of a running node stands on: configuration, time, chance, threads, store, documents, keys, log.
 *
 * Everything here belongs to the loop's thread. Worker jobs get pointers to immutable documents that their session
 * holds. */
#ifndef ENFILADE_NODE_NODE_H
#define ENFILADE_NODE_NODE_H

#include "common/base/clock.h"
#include "common/base/rng.h"
#include "common/base/worker.h"
#include "common/collateral/collateral_missing.h"
#include "common/documents/shelf.h"
#include "node/base/config.h"
#include "node/base/past_peers.h"
#include "node/ledger/log.h"
#include "node/store/store.h"
#include "node/token/ask.h"

/* X(name): counters shown by `enfilade network status` */
#define NODE_COUNTERS(X)                                                                                               \
    X(connections) X(refused) X(begins) X(challenges) X(releases) X(reissues) X(denials) X(busy) X(documents) X(guests)
struct node_counters {
#define NODE_COUNTER(name) uint64_t name;
    NODE_COUNTERS(NODE_COUNTER)
#undef NODE_COUNTER
};

/* Own public keys, as the token gave them at start: the older set, if it had two. */
struct node_keys {
    uint8_t kem[EC_POINT_LEN], seal[EC_POINT_LEN], peer[EC_POINT_LEN];
    uint64_t profile;
};

struct node {
    const struct node_config *config;
    struct clock clock;
    struct clock_watch watch; /* node_watch's */
    struct rng rng;
    struct shelf *shelf;
    struct collateral_set *stock; /* the collateral in force; replaced, never changed */
    struct collateral_missing missing;
    struct store *store;
    size_t closed_count; /* published secrets that cannot be opened (node/documents/closed_secrets.h) */
    const struct envelope_summary *
        envelope_summary; /* of the stored envelopes (node/documents/envelope_summary.h); NULL until they are counted */
    struct worker_pool *workers;       /* appraisal */
    struct worker_pool *guest_worker;  /* one thread: appraisal of guests, for which no device waits */
    struct worker_pool *store_thread;  /* one thread */
    struct token *token;               /* role hsm; else NULL */
    struct node_log *log;              /* role hsm; else NULL */
    struct sync *sync;                 /* node/sync; may be NULL */
    struct coordination *coordination; /* node/coordination; may be NULL */
    struct payloads *payloads;         /* node/payloads; may be NULL */
    struct refusals *refusals;         /* refusals.h; may be NULL */
    struct closures *closures;         /* node/documents/closures.h; may be NULL */
    bool is_catching_up;               /* it has not yet compared its documents with those of enough other nodes */
    bool is_repairing;                 /* node/repair works on one request at a time */
    struct node_keys keys;
    struct past_peers past_peers;
    uint64_t started_ms;
    struct node_counters counters;
    bool draining;
};

/* Now, never below the newest status and the last entry. ERR_CLOCK when the system clock is behind them by more than
 * the skew, or has moved against the monotonic clock by more (clock_watch). ERR_STATUS: there is no status. */
MUST_CHECK int node_now(const struct node *n, uint64_t *ret_ms, struct err *err);
/* The same, whatever time the own log has reached: a node whose log is ahead goes on cosigning the others'. */
MUST_CHECK int node_now_for_others(const struct node *n, uint64_t *ret_ms, struct err *err);
/* The log's stamp. A status ends a few days after it was signed: what a clock says beyond that counts for nothing, so
 * that no entry is dated so far ahead that its node could not go on. ERR_STATUS then, ERR_CLOCK as for node_now;
 * *ret_ms is a time that has passed in that case. */
MUST_CHECK int node_stamp(const struct node *n, uint64_t *ret_ms, struct err *err);
bool node_clock_has_jumped(const struct node *n); /* and the jump has not settled */
/* The system time without a jump that has not settled. It is for what must go on meanwhile, such as accepting a
 * revocation, and leaves a date behind. */
uint64_t node_believed_ms(const struct node *n);

/* A node cannot tell a wrong clock from time that has passed while it was off. So before it deletes something for its
 * age, it must have run for that long, or for NODE_STEADY_MS_MAX, since its start and since its clock last jumped. */
#define NODE_STEADY_MS_MAX (UINT64_C(3) * 24 * 3600 * 1000)
uint64_t node_steady_ms(const struct node *n); /* how long it has run like that; 0 while node_now fails */
static inline uint64_t node_steady_needed_ms(uint64_t age_ms)
{
    return age_ms < NODE_STEADY_MS_MAX ? age_ms : NODE_STEADY_MS_MAX;
}
bool node_may_delete(const struct node *n, uint64_t age_ms);

/* About once a second, from when others have taken this node's certificate for one of today. */
void node_watch(struct node *n);

#endif
