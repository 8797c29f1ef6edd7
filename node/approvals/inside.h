/* inside: what the files of the board share. Private to this folder.
 *
 * Calls go one way: listener.c, board.c, news.c, pinned.c, rows.c. */
#ifndef ENFILADE_NODE_APPROVALS_INSIDE_H
#define ENFILADE_NODE_APPROVALS_INSIDE_H

#include "node/approvals/listener.h"
#include "node/approvals/rows.h"

struct request {
    struct consent_case c;
    struct document *policy; /* referenced: c points into it */
    struct message *record;  /* MESSAGE_REQUEST */
    struct listener *waiter; /* or NULL */
    uint64_t alone_ms;       /* monotonic: since when it has had no waiter */
    bool is_announced;
    bool again; /* a standing approval came after its visit */
    struct request *next;
};

struct pinned { /* one note */
    struct approval a;
    uint64_t used; /* of a standing approval, at this node */
    struct pinned *next;
};

struct board {
    struct node *node;
    board_denied denied;
    void *arg;
    struct request *requests; /* the oldest first */
    struct pinned *notes;     /* likewise */
    struct listener *listeners;
    uint64_t status_version; /* that the listeners were judged by */
    unsigned ticks;
};

static inline const struct document *board_status(const struct board *b)
{
    return shelf_last_status(b->node->shelf);
}

static inline uint64_t board_monotonic_ms(const struct board *b)
{
    return b->node->clock.monotonic_ms(b->node->clock.arg);
}

/* ---- board.c */

struct request *request_find(const struct board *b, struct bytes sid, uint64_t stage);
MUST_CHECK int request_announce(struct board *b, struct request *r);            /* ERR_RATE, ERR_FULL */
void requests_hear(struct board *b, const struct approval *a, uint64_t now_ms); /* a was pinned just now */

/* ---- pinned.c */

/* *ret is the board's; NULL when it knows that much already. ERR_FULL, ERR_NOMEM. */
MUST_CHECK int pinned_add(struct board *b, const struct approval *a, const struct approval **ret, struct err *err);
MUST_CHECK int pinned_save(struct board *b, const struct approval *a, rows_done done, void *arg, struct row_job **ret);
MUST_CHECK int pinned_load(struct board *b, struct bytes value); /* ERR_INTEGRITY, ERR_NOMEM */
void pinned_expire(struct board *b, uint64_t now_ms);

/* ---- news.c: who is connected hears of it, now or at the next tick */

void listener_tell(struct listener *l); /* NULL is fine */
void listeners_tell_approvers(struct board *b);
void listener_end(struct listener *l, int code);                   /* with a Deny; NULL is fine */
void listener_part(struct listener *l);                            /* without a word */
bool listener_is_of(const struct listener *l, const char *policy); /* an approver of it */

#endif
