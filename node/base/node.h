/* node: the state that all parts of a running node share, such as its configuration, clock, store, documents and log.
 *
 * Everything here belongs to the loop's thread. Worker jobs get pointers to immutable documents, to which their session
 * holds references. */
#ifndef ENFILADE_NODE_NODE_H
#define ENFILADE_NODE_NODE_H

#include "common/base/clock.h"
#include "common/base/rng.h"
#include "common/base/worker.h"
#include "common/collateral/collateral_missing.h"
#include "common/collateral/collateral_recovery.h"
#include "common/documents/shelf.h"
#include "node/base/config.h"
#include "node/base/past_peers.h"
#include "node/ledger/log.h"
#include "node/store/store.h"
#include "node/token/ask.h"

/* X(name): counters shown by `enfilade network status` */
#define NODE_COUNTERS(X) NODE_EVENTS(X) NODE_STORE_STATE(X)
#define NODE_EVENTS(X)                                                                                                 \
    X(connections) X(refused) X(begins) X(challenges) X(releases) X(reissues) X(denials) X(busy) X(documents) X(guests)
#define NODE_STORE_STATE(X) X(store_percent) X(store_limited_by_disk) X(store_overfull) X(store_cannot_prune)
struct node_counters {
#define NODE_COUNTER(name) uint64_t name;
    NODE_COUNTERS(NODE_COUNTER)
#undef NODE_COUNTER
};

/* The node's public keys, as read from the token at startup. If the token had two sets, this is the older one. */
struct node_keys {
    uint8_t kem[EC_POINT_LEN], seal[EC_POINT_LEN], peer[EC_POINT_LEN];
    uint64_t profile;
};

#define SIGNING_KEYS_MAX 256u /* as many as tokend accepts */

struct signing_keys { /* see signing_keys.h */
    uint8_t ids[SIGNING_KEYS_MAX * HASH_LEN];
    size_t len;
    bool is_known, is_asking;
    uint64_t socket_ns; /* the socket's date when tokend was last asked */
    uint64_t next_ms;   /* monotonic: when to ask again although that date is the same */
};

struct node {
    const struct node_config *config;
    struct clock clock;
    struct clock_watch watch; /* updated by node_watch */
    struct rng rng;

    struct shelf *shelf;
    struct collateral_set *stock; /* the current collateral; it is replaced, but never changed */
    struct collateral_missing missing;
    struct collateral_recovery recovery;
    struct store *store;
    /* The store's largest limit of the last three to six days, in bytes. Pruning goes by it, so that nothing is deleted
     * because another program fills the disk for a while. */
    uint64_t lasting_store_limit;
    unsigned percent_with_names; /* how full the store is, if the copies of names count too */
    size_t closed_count;         /* published secrets that cannot be opened (node/documents/closed_secrets.h) */
    /* Describes the stored envelopes (node/documents/envelope_summary.h). It is NULL until they have been counted. */
    const struct envelope_summary *envelope_summary;

    struct worker_pool *workers;      /* appraisal */
    struct worker_pool *guest_worker; /* one thread that appraises guests, so that they never delay a device */
    struct worker_pool *store_thread; /* one thread */

    struct token *token;       /* role hsm; else NULL */
    struct node_log *log;      /* role hsm; else NULL */
    struct tpm_feed *tpm_feed; /* tpm_feed.h; may be NULL */
    struct sync *sync;         /* node/sync; may be NULL */
    /* Does that node's feed, which is connected, name the status that this node has? Set if `sync` is. */
    bool (*peer_has_same_status)(const struct sync *s, const char *peer);
    struct coordination *coordination; /* node/coordination; may be NULL */
    struct payloads *payloads;         /* node/payloads; may be NULL */
    struct refusals *refusals;         /* refusals.h; may be NULL */
    struct closures *closures;         /* node/documents/closures.h; may be NULL */

    bool is_catching_up;    /* it has not yet compared its documents with those of enough other nodes */
    bool is_repairing;      /* node/repair works on one request at a time */
    bool has_found_damage;  /* in a stored document; node/sync clears it, and fetches that again */
    unsigned counts_fault;  /* of tokend's record: an enum counts_state */
    struct err token_fault; /* see ask_worker_fault */
    struct node_keys keys;
    struct signing_keys signing_keys;
    struct past_peers past_peers;
    uint64_t started_ms;
    struct node_counters counters;
    bool draining;
};

/* Returns the current time, which is never earlier than the newest status or the last log entry. Errors: ERR_CLOCK if
 * the system clock is behind those by more than the allowed skew, or has jumped by more than that against the monotonic
 * clock (clock_watch); ERR_STATUS if there is no status. */
MUST_CHECK int node_now(const struct node *n, uint64_t *ret_ms, struct err *err);
/* The same, but it ignores the time of this node's log, so that a node whose log is ahead still cosigns other logs. */
MUST_CHECK int node_now_for_others(const struct node *n, uint64_t *ret_ms, struct err *err);
/* Returns the time for a new log entry. A status expires a few days after it was signed, and a later time is not
 * accepted. So a wrong clock cannot date an entry so far ahead that the node could not continue. Errors: ERR_STATUS if
 * the status has expired, and those of node_now. After an error, *ret_ms is still set, to a time that is known to have
 * passed. */
MUST_CHECK int node_stamp(const struct node *n, uint64_t *ret_ms, struct err *err);

bool node_clock_has_jumped(const struct node *n); /* and the jump has not settled */
/* Returns the system time, ignoring a jump that has not settled. It is for work that must continue during a jump and
 * that records a date, such as accepting a revocation. */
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

/* Checks the clock for jumps. Call it about once a second, from the moment when other nodes have accepted this node's
 * certificate, which shows that its clock is about right. */
void node_watch(struct node *n);

#endif
