/* walk: the chain walked: stage by stage, its members asked as the plan says, until every stage's secret is there.
 *
 * A stage that is satisfied stays so: failover inside the next stage does not touch it. Shares, tags and stage secrets
 * are wiped as soon as they are used, and on every path out. One walk at a time on a loop; blocks in walk_run. */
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
    uint64_t until_ms, deadline_ms;  /* when it must be over (loop.h); how long that was at first, for words */
    uint64_t hedge_ms;               /* 0: PLAN_HEDGE_MS */
    const struct needs *needs;       /* NULL: none */
    struct node_hints *health;       /* NULL, or what learns who answers */
    bool spreads;                    /* the chain's order says nothing: the walk has its own (preference.h) */
    struct approval_wait_options approval_options; /* for stages that ask approvers */
    struct route *route;                           /* of this chain; borrowed until walk_run returns */
    struct walk *earlier; /* of the same call, or NULL: freed with the new one, so that its visits stay on show */
    /* If not NULL, the caller passes these to chain_selection_retry when the walk fails for lack of members. */
    const struct gather_request *search;
    const struct gather_result *found;
    struct notices *notices;
    enf_observer observer;
    void *observer_arg;
};

/* What identifies the session: inputs of sid, all public. */
struct walk_session {
    uint8_t eid[HASH_LEN], client_key_hash[HASH_LEN], client_nonce[NONCE_LEN], chain_hash[HASH_LEN], sid[HASH_LEN];
};

struct walk;
MUST_CHECK int walk_new(const struct walk_inputs *in, struct walk **ret, struct err *err);
void walk_free(struct walk *w); /* the strings of visits go with it */

/* Walks. On success ret_secrets[0..stage_count) are the caller's. Each has that stage's secret for every envelope, one
 * after the other. Errors: the code of the stage that could not be completed (plan.h), ERR_DEADLINE, or that of
 * documents which changed on the way: ERR_STALE when chain, policy or envelope are no longer the newest (a new walk may
 * succeed), ERR_REVOKED, ERR_HALTED, … */
MUST_CHECK int walk_run(struct walk *w, struct secret **ret_secrets, struct err *err);
/* Call it when the depot has newer documents. The walk continues under them, or ends if they outdate it. Does nothing
 * if w is NULL or is not running. */
void walk_documents_changed(struct walk *w);
/* After a successful walk_run: the members whose rebuilt shares it has used, and which no walk had verified. */
struct route_set walk_unverified(const struct walk *w);
/* Call it once the stages' secrets have given the envelope's data key. It has the members log that the walk's rebuilt
 * shares are right, and publishes that record. It waits for three seconds at most. A failure is left to the next walk.
 */
void walk_verify_shares(struct walk *w);
const struct walk_session *walk_session(const struct walk *w);
bool walk_has_other_route(const struct walk *w); /* it failed, and a new walk on the same route may not */
/* After a failed walk_run: the number (from 1) of the one among several envelopes that was refused, or 0. */
size_t walk_refused_secret(const struct walk *w);
bool walk_has_failure(const struct walk *w, int code); /* of a member of the stage that ended the walk */
/* Returns whether a member that has other documents than this workload may fail with this code. */
bool walk_may_be_outdated(int code);
/* Lists the members that failed with such a code in the stage that ended the walk. The names belong to the walk. */
size_t walk_disagreeing(const struct walk *w, const char *ret_nodes[SLOT_MAX]);
uint64_t walk_until_ms(const struct walk *w);     /* later than at first by the time that people took */
size_t walk_earlier_visits(const struct walk *w); /* that the observer was told of before it */

#endif
