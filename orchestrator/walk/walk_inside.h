/* walk_inside: declares the state of a walk, for walk.c and the other walk_*.c files. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_INSIDE_H
#define ENFILADE_ORCHESTRATOR_WALK_INSIDE_H

#include "orchestrator/walk/plan.h"
#include "orchestrator/walk/report.h"
#include "orchestrator/walk/walk.h"
#include <uv.h>

#define VERSIONS_MAX 64 /* that a Begin can name */

struct attempt { /* a visit to one member of the current stage */
    struct walk *walk;
    unsigned member; /* of the plan, from 0 */
    struct client *client;
    struct message begin;
    struct msg_document_version versions[VERSIONS_MAX];
    uint8_t version_hash[VERSIONS_MAX][HASH_LEN];
    uint64_t started_us;
    uint64_t again_ms;       /* our attester has failed, and the visit starts again at this time; or 0 */
    bool behind;             /* it waits for newer documents */
    bool asked;              /* the member was asked for the documents that it named */
    bool disagrees;          /* it failed for a reason that other documents could explain */
    bool was_turned_away;    /* on the last try */
    bool lacked_quorum;      /* its last refusal said so */
    uint64_t retry_after_ms; /* as its refusal said */
    char why[256];           /* of the last failure */
};

struct walk {
    struct walk_inputs in;
    struct walk_session session;
    struct ec_key *e;
    uint8_t point[EC_POINT_LEN];
    struct document *roster;                         /* in force */
    struct document *envelopes[CHAIN_ENVELOPES_MAX]; /* those of `in`, with the newest repair records */
    size_t refused_secret;                           /* in this stage; as in Deny.secret */
    struct member_pool listed;                       /* the chain's members */
    struct document *listed_by;                      /* the roster that `listed` points into */
    struct report report;
    struct walk_quotes *quotes; /* NULL before the first visit */

    unsigned stage; /* from 1 */
    struct plan plan;
    struct approval_wait *approval_wait; /* of the stage; NULL: it needs no approvals */
    uint64_t waits_since_ms;             /* when the wait for approvals began; 0: it is not waiting */
    struct attempt attempts[SLOT_MAX];   /* by the plan's members */
    struct harvested grants[STAGE_MAX][SLOT_MAX];
    size_t grant_count[STAGE_MAX]; /* in slot order once the stage is done */
    struct msg_link links[LINK_COUNT_MAX];
    uint8_t link_hashes[LINK_COUNT_MAX][HASH_LEN];
    size_t link_count; /* of the stages that are done */
    uint8_t prevhash[HASH_LEN];
    struct secret *secrets[STAGE_MAX];

    uint64_t round_trip_ms;                        /* as the earlier stages measured it */
    uint64_t quoted_ms;                            /* how long the earlier stages waited for our own attester */
    struct err no_evidence;                        /* its last failure, unless it has worked since */
    uint64_t attester_again_ms, attester_pause_ms; /* after it gave no answer in time */
    uint64_t excused_ms;                           /* the wait for it until the last deadline */
    bool was_attester_slow;                        /* at that deadline */
    uint64_t no_quorum_ms;                         /* when a member of this stage first lacked its quorum, or 0 */
    uint64_t patient_until_ms;                     /* walk_backoff.c sets this and the next two */
    bool heard_busy;
    bool sought_other_chain; /* in this stage */
    unsigned refreshes, errands;
    unsigned dialled_after; /* the last stage whose successor was dialled ahead */
    bool refreshing, is_running, has_other_route;
    uv_timer_t deadline, wake;
    unsigned open_timers;
    int rc;
    struct err err;
};

static inline const struct chain_stage *stage_of(const struct walk *w)
{
    return &w->in.chain->chain.stages[w->stage - 1];
}

static inline const struct policy_stage *rules_of(const struct walk *w)
{
    return &w->listed.template->stages[w->stage - 1];
}

static inline const struct chain_member *member_of(const struct attempt *a)
{
    return &stage_of(a->walk)->members[a->member];
}

/* walk_errors.c */
/* These two write into w->err why the stage is not complete, and return the code. */
int walk_errors_stage(struct walk *w, int code);
int walk_errors_deadline(struct walk *w);
/* Replaces a refusal for ERR_DEVICE by its cause, as far as the workload can tell that. */
void walk_errors_explain_device(const struct walk *w, struct err *why);
void walk_errors_explain_policy(const struct walk *w, struct err *why); /* the same for ERR_POLICY */
void walk_errors_add_suspects(const struct walk *w, const struct route_set *suspects, enum route_matter matter,
                              struct err *why); /* appends */

/* walk_progress.c */
void walk_progress_visit(struct attempt *a, int result, const char *detail, struct bytes denial_id,
                         const struct harvested *g);
void walk_progress_no_evidence(struct attempt *a);
void walk_progress_waiting(const struct walk *w, const char *name, const char *news, const char *more);
void walk_progress_own_delays(const struct walk *w);
void walk_progress_lookup(struct attempt *a);

/* walk_members.c */
MUST_CHECK int walk_members_init(struct walk *w, struct err *err);
void walk_members_plan(struct walk *w); /* applies the policy's rules and the needs to a stage's new plan */
/* Lists the members that a stage will ask first, and returns their number. Here `stage` counts from 0. */
unsigned walk_members_first(const struct walk *w, unsigned stage, uint8_t ret[SLOT_MAX]);
void walk_members_dial_ahead(const struct walk *w, unsigned stage_count); /* dials them for the next stages */

/* walk_backoff.c */
uint64_t walk_backoff_attester(struct walk *w, int code, uint64_t now); /* returns when to ask it again */
bool walk_backoff_is_attester_slow(struct walk *w);                     /* call it once at each deadline */
void walk_backoff_plan(struct walk *w); /* gives a stage's new plan the round trip and load seen so far */
void walk_backoff_answered(const struct attempt *a, bool is_release); /* call it before the plan is updated */
void walk_backoff_busy(const struct attempt *a, uint64_t named_ms);
/* Returns true if the member will be asked again until the deadline. Otherwise it has failed. */
bool walk_backoff_postpones(const struct attempt *a, int code, bool denied, uint64_t named_ms);
void walk_backoff_seek_other_chain(struct walk *w); /* if another chain exists, a stalled stage is given up */

/* walk_grants.c */
MUST_CHECK int walk_grants_take(struct attempt *a, const struct msg_release *release, struct harvested *g,
                                struct err *err);

/* Applies link_expiry_check to the links of the completed stages. */
MUST_CHECK int walk_grants_check_links(const struct walk *w, uint64_t at_ms, struct err *err);

/* Combines `need` shares into the stage's secret, and then wipes the shares and the previous stage's tags. An error's
 * message is in w->err. */
MUST_CHECK int walk_grants_combine(struct walk *w);

/* walk_begin.c */
MUST_CHECK int walk_begin_session(struct walk *w, struct err *err);
void walk_begin_fill(struct attempt *a);
/* Fills in a Begin with the links so far, and no versions. `node` is borrowed. */
void walk_begin_fill_session(struct walk *w, const char *node, unsigned stage, unsigned slot, struct message *ret);

/* walk_quotes.c */
struct shared_quotes *walk_quotes_get(struct walk *w); /* call it for each visit; NULL if memory runs out */
void walk_quotes_end(struct walk *w);                  /* after all clients are freed */

/* walk_documents.c */
/* Switches the walk to the depot's current documents, and checks that they still admit its chain. */
MUST_CHECK int documents_refresh(struct walk *w, struct err *err);

/* These are `is_newer` and `find` of struct client_events. `arg` is the attempt. */
bool documents_newer(void *arg, const struct msg_document_version *v);
size_t documents_find(void *arg, const struct msg_document_want *want, struct msg_note *ret, size_t max);

#endif
