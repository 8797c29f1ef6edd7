/* walk: walks a chain stage by stage, until it has every stage's secret. plan.h decides which members it asks.
 *
 * A completed stage is not repeated when the next stage fails over to other members. Shares, tags and stage secrets are
 * wiped as soon as they have been used, and on every return path. A loop runs one walk at a time, and walk_run blocks
 * until it has ended. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_H
#define ENFILADE_ORCHESTRATOR_WALK_H

#include "orchestrator/documents/chain_selection.h"
#include "orchestrator/documents/depot.h"
#include "orchestrator/documents/node_hints.h"
#include "orchestrator/enfilade.h"
#include "orchestrator/walk/approval_wait.h"
#include "orchestrator/walk/client.h"
#include "orchestrator/walk/harvest.h"
#include "orchestrator/walk/route.h"

#define WALK_REFRESHES_MAX 3

struct walk_secrets { /* in the chain's order */
    struct document *envelopes[CHAIN_ENVELOPES_MAX];
    bool keeps_generation[CHAIN_ENVELOPES_MAX]; /* a newer generation of that envelope does not end the walk */
    size_t count;
    uint64_t quorum_retry_ms; /* for how long a missing quorum is retried; 0: until the deadline */
};

#define WALK_SLOW_ATTESTER_MS 2000 /* an attester that takes so much of one deadline counts as busy */

struct walk_busy_wait { /* zeroed, the deadline also holds while members or our own attester are busy */
    /* If it returns true, the walk may take another `ms` from now. `name` and `text` are for a notice. */
    bool (*extend)(void *arg, uint64_t ms, const char *name, const char *text);
    void *arg;
};

struct walk_inputs { /* borrowed until walk_free */
    struct depot *depot;
    uv_loop_t *loop;
    struct quoter *quoter;  /* NULL: no evidence can be made */
    struct dial_pool *pool; /* NULL: no connection is kept */

    const char *network, *source;
    const char *vouchers;            /* the device's file; NULL: none */
    const char *pcr_signature;       /* a file; NULL: systemd's */
    struct document *chain, *policy; /* chain_check_all has passed; references are taken */
    struct walk_secrets secrets;     /* likewise */

    uint64_t until_ms, deadline_ms; /* the deadline (loop.h), and its original length for messages */
    uint64_t hedge_ms;              /* 0: PLAN_HEDGE_MS */
    const struct needs *needs;      /* NULL: none */
    struct node_hints *health;      /* if not NULL, it records which nodes answer */
    bool spreads;                   /* order the members by preference.h instead of as the chain lists them */
    struct approval_wait_options approval_options; /* for stages that ask approvers */
    struct walk_busy_wait busy_wait;

    struct route *route; /* of this chain; borrowed until walk_run returns */
    /* The previous walk of the same call, or NULL. It is freed with the new one, so that its visits can still be
     * read. */
    struct walk *earlier;
    /* If not NULL, the caller passes these to chain_selection_retry when the walk fails for lack of members. */
    const struct gather_request *search;
    const struct gather_result *found;

    struct notices *notices;
    enf_observer observer;
    void *observer_arg;
};

/* The session's id `sid`, and the values from which it is computed. All of them are public. */
struct walk_session {
    uint8_t eid[HASH_LEN], client_key_hash[HASH_LEN], client_nonce[NONCE_LEN], chain_hash[HASH_LEN], sid[HASH_LEN];
};

struct walk;
MUST_CHECK int walk_new(const struct walk_inputs *in, struct walk **ret, struct err *err);
void walk_free(struct walk *w); /* also frees the strings of its visits */

/* Runs the walk. On success, the caller owns ret_secrets[0..stage_count). Each holds that stage's secrets for all
 * envelopes, one after the other.
 *
 * Errors: the code of the stage that could not be completed (plan.h), or ERR_DEADLINE. Documents that change during the
 * walk can cause ERR_REVOKED, ERR_HALTED and the other errors of chain_check. ERR_STALE means that the chain, the
 * policy or the envelope is no longer the newest, and that a new walk may succeed. */
MUST_CHECK int walk_run(struct walk *w, struct secret **ret_secrets, struct err *err);

/* Call it when the depot has newer documents. The walk continues under them, or ends if they outdate it. Does nothing
 * if w is NULL or is not running. */
void walk_documents_changed(struct walk *w);

/* Call it after a successful walk_run. Returns the members whose rebuilt shares it has used, and which no earlier walk
 * had verified. */
struct route_set walk_unverified(const struct walk *w);

/* Call it once the stages' secrets have given the envelope's data key. It asks the members to log that the walk's
 * rebuilt shares are correct, and publishes that record. It waits for three seconds at most. If it fails, the next walk
 * tries again. */
void walk_verify_shares(struct walk *w);

const struct walk_session *walk_session(const struct walk *w);

/* Returns true if the walk has failed, but a new walk with the same struct route may succeed. */
bool walk_has_other_route(const struct walk *w);

/* After a failed walk_run: the number (from 1) of the one among several envelopes that was refused, or 0. */
size_t walk_refused_secret(const struct walk *w);

/* Returns whether a member of the stage that ended the walk has failed with this code. */
bool walk_has_failure(const struct walk *w, int code);
bool walk_was_attester_slow(const struct walk *w); /* when its deadline passed */

/* Returns whether a member that has other documents than this workload may fail with this code. */
bool walk_may_be_outdated(int code);
/* Lists the members that failed with such a code in the stage that ended the walk. The names belong to the walk. */
size_t walk_disagreeing(const struct walk *w, const char *ret_nodes[SLOT_MAX]);

uint64_t walk_until_ms(const struct walk *w);     /* the deadline, extended by the time spent waiting for approvers */
size_t walk_earlier_visits(const struct walk *w); /* counts the visits of the earlier walks of the same call */

#endif
