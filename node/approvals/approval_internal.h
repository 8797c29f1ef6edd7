/* approval_internal: what the files of the board share. Private to this folder.
 *
 * Calls go one way: subscriber.c, approval_state.c, subscriber_notify.c, approval_notes.c, approval_table.c. */
#ifndef ENFILADE_NODE_APPROVALS_APPROVAL_INTERNAL_H
#define ENFILADE_NODE_APPROVALS_APPROVAL_INTERNAL_H

#include "node/approvals/approval_table.h"
#include "node/approvals/subscriber.h"

struct request {
    struct approval_context c;
    struct document *policy; /* referenced: c points into it */
    struct message *record;  /* MESSAGE_REQUEST */
    struct listener *waiter; /* or NULL */
    uint64_t alone_ms;       /* monotonic: since when it has had no waiter */
    bool is_announced;
    bool again; /* a standing approval came after its visit */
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
    struct approval_entry *notes; /* likewise */
    struct listener *listeners;
    uint64_t status_version; /* that the listeners were judged by */
    unsigned ticks;
};

static inline const struct document *approval_state_status(const struct approval_state *b)
{
    return shelf_last_status(b->node->shelf);
}

static inline uint64_t approval_state_monotonic_ms(const struct approval_state *b)
{
    return b->node->clock.monotonic_ms(b->node->clock.arg);
}

/* ---- approval_state.c */

struct request *request_find(const struct approval_state *b, struct bytes sid, uint64_t stage);
MUST_CHECK int request_announce(struct approval_state *b, struct request *r); /* ERR_RATE, ERR_FULL */
void request_apply_note(struct approval_state *b, const struct approval *a,
                        uint64_t now_ms); /* a was pinned just now */

/* ---- approval_notes.c */

/* *ret is the board's; NULL when it knows that much already. ERR_FULL, ERR_NOMEM. */
MUST_CHECK int approval_notes_add(struct approval_state *b, const struct approval *a, const struct approval **ret,
                                  struct err *err);
MUST_CHECK int approval_notes_save(struct approval_state *b, const struct approval *a, approval_table_done done,
                                   void *arg, struct row_job **ret);
MUST_CHECK int approval_notes_load(struct approval_state *b, struct bytes value); /* ERR_INTEGRITY, ERR_NOMEM */
void approval_notes_expire(struct approval_state *b, uint64_t now_ms);

/* ---- subscriber_notify.c: who is connected hears of it, now or at the next tick */

void subscriber_notify(struct listener *l); /* NULL is fine */
void subscriber_notify_approvers(struct approval_state *b);
void subscriber_deny(struct listener *l, int code);                            /* with a Deny; NULL is fine */
void subscriber_remove(struct listener *l);                                    /* without a word */
bool subscriber_approves_policy(const struct listener *l, const char *policy); /* an approver of it */

#endif
