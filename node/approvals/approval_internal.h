/* approval_internal: the state that the files of this directory share.
 *
 * Calls go in one direction: subscriber.c, approval_state.c, request_check.c, request_ended.c,
 * subscriber_notify.c, approval_notes.c, approval_table.c. */
#ifndef ENFILADE_NODE_APPROVALS_APPROVAL_INTERNAL_H
#define ENFILADE_NODE_APPROVALS_APPROVAL_INTERNAL_H

#include "node/approvals/approval_table.h"
#include "node/approvals/subscriber.h"

struct request {
    struct approval_context c;
    struct document *policy;                                 /* holds a reference, because c points into it */
    struct document *chain, *envelopes[CHAIN_ENVELOPES_MAX]; /* references */
    uint64_t current_generations[CHAIN_ENVELOPES_MAX];       /* of each envelope's secret when the request was filed */
    uint64_t certificate_end_ms;                             /* of the workload's last visit; 0 after a restart */
    struct message *record;                                  /* MESSAGE_REQUEST */
    struct subscriber *waiter;                               /* or NULL */
    uint64_t unattended_ms;                                  /* monotonic time since which it has had no waiter */
    bool is_announced;
    bool has_ended;             /* it is in the list of ended requests */
    bool was_approved;          /* it has had enough valid approvals at one time since this node started */
    bool again;                 /* a standing approval arrived after the visit, so the workload should visit again */
    enum request_ending ending; /* a refused or failed request has one while it is still announced */
    uint64_t announced_ms;      /* monotonic; 0 after a restart */
    uint64_t ended_ms;
    uint8_t walk_id[WALK_ID_LEN];
    unsigned granted_members; /* one bit for each member of the stage whose log has a grant */
    bool is_logged;
    unsigned logged_approval_count;
    uint64_t logged_refusers;  /* one bit for each person of the approver set */
    uint64_t refused_until_ms; /* when its refusal expires, or 0 */
    struct request *next;
};

struct approval_entry { /* one note */
    struct approval a;
    uint64_t used; /* of a standing approval, at this node */
    struct approval_entry *next;
};

struct approval_state {
    struct node *node;
    approval_denied_callback denied;
    void *arg;
    struct request *requests;     /* the oldest first */
    struct request *ended;        /* the newest first; one that was announced again has no `ending` */
    struct approval_entry *notes; /* the oldest first */
    struct subscriber *subscribers;
    uint64_t status_version; /* of the status against which the subscribers were last checked */
    size_t next_to_check;    /* the position of the request with which the next tick's checks begin */
    unsigned ticks;
};

static inline const struct document *approval_state_status(const struct approval_state *b)
{
    return shelf_last_status(b->node->shelf);
}

static inline bool request_is_about(const struct request *r, const struct approval_context *c)
{
    return hash_equal(r->c.asked.subject, c->asked.subject) && str_equal(r->c.asked.stage, c->asked.stage);
}

static inline struct approval_tally request_tally(const struct approval_state *b, const struct request *r,
                                                  uint64_t now_ms)
{
    struct approval_tally tally = {.count = 0};
    approval_state_tally(b, &r->c, now_ms, &tally);
    return tally;
}

/* ---- approval_state.c */

struct request *request_find(const struct approval_state *b, struct bytes sid, uint64_t stage);
/* Checks the limits for a workload that wants to wait, and announces its request if that is new. ERR_RATE, ERR_FULL. */
MUST_CHECK int request_admit(struct approval_state *b, struct request *r);
/* Call this for a note that was just added. */
void request_apply_note(struct approval_state *b, const struct approval *a, uint64_t now_ms);
/* Ends a request that can no longer succeed. Its workload visits again, and learns the cause from that visit. */
void request_end_obsolete(struct approval_state *b, struct request *r, const struct err *why, uint64_t now_ms);

/* ---- request_check.c */

void request_note_versions(const struct approval_state *b, struct request *r); /* sets current_generations */
/* Returns true, with the cause, if the current documents rule out a grant for this request. Missing or expired
 * documents of the network rule out nothing, because they may arrive in time. */
bool request_is_obsolete(const struct approval_state *b, const struct request *r, uint64_t now_ms, struct err *why);

/* ---- request_ended.c */

/* `why` is the cause of an obsolete or failed request. Logs the denial, unless the log has it already. */
void request_set_ending(const struct approval_state *b, struct request *r, enum request_ending ending,
                        const struct err *why, uint64_t now_ms);
/* Call this for a note that was just added and counts for this announced or ended request. */
void request_take_answer(const struct approval_state *b, struct request *r, const struct approval *a, uint64_t now_ms);
void request_free(struct request *r);                                                 /* It must be in no list. */
void request_ended_add(struct approval_state *b, struct request *r, uint64_t now_ms); /* takes ownership */
/* Returns the ended request of this session and stage, or NULL. */
struct request *request_ended_find(const struct approval_state *b, const struct approval_context *c);
void request_ended_trim(struct approval_state *b, uint64_t now_ms); /* frees those that are too old or too many */

/* ---- approval_notes.c */

/* *ret belongs to b. It is NULL if the note was known already. ERR_FULL, ERR_NOMEM. */
MUST_CHECK int approval_notes_add(struct approval_state *b, const struct approval *a, const struct approval **ret,
                                  struct err *err);
MUST_CHECK int approval_notes_save(struct approval_state *b, const struct approval *a, approval_table_done done,
                                   void *arg, struct row_job **ret);
MUST_CHECK int approval_notes_load(struct approval_state *b, struct bytes value); /* ERR_INTEGRITY, ERR_NOMEM */
void approval_notes_expire(struct approval_state *b, uint64_t now_ms);

/* ---- subscriber_notify.c: sends the current state now, or at the next tick */

void subscriber_notify(struct subscriber *l); /* NULL is fine */
void subscriber_notify_approvers(struct approval_state *b);
void subscriber_deny(struct subscriber *l, int code); /* sends a Deny and removes l; l may be NULL */
void subscriber_remove(struct subscriber *l);         /* sends nothing */
/* Does the root list this key as an auditor? */
bool subscriber_is_auditor(const struct shelf *s, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Is l an approver under this policy? */
bool subscriber_approves_policy(const struct subscriber *l, const char *policy);

#endif
