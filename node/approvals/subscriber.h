/* subscriber: a connection that the board tells of its news: a workload that waits, or an approver who watches.
 *
 *   workload   Await ──► Pending … Pending … until the connection ends, or Deny
 *   approver   Watch ──► Board … Board …     until the connection ends, or Deny;     Post ──► Posted
 *
 * Each message says all there is, so none is ever queued behind another, and one comes at least every
 * SUBSCRIBER_QUIET_TICKS. */
#ifndef ENFILADE_NODE_APPROVALS_SUBSCRIBER_H
#define ENFILADE_NODE_APPROVALS_SUBSCRIBER_H

#include "node/approvals/approval_state.h"

#define SUBSCRIBER_QUIET_TICKS 20u

struct subscriber_io {
    void (*send)(void *arg, const struct message *m);
    bool (*is_sending)(void *arg);
    void (*ended)(void *arg); /* by the board, after a Deny: the listener is zeroed */
};

struct listener { /* its connection's; zeroed: it listens to nothing */
    struct approval_state *board;
    const struct subscriber_io *io;
    void *arg;
    struct request *request;         /* a workload's; NULL: an approver */
    uint8_t key[ED25519_PUBLIC_LEN]; /* an approver's */
    uint64_t expires_ms;             /* of their pass */
    struct row_job *post;            /* being written */
    bool has_news;
    unsigned sent, quiet_ticks; /* in this tick; since the last message */
    struct listener *next;
};

/* Is there a policy in force that has approvers? Then anybody's certificate gets as far as a Watch. */
bool subscriber_approvers_exist(const struct shelf *s);

/* tls_key_hash: of the peer's certificate. An error: l stays zeroed, and nothing was sent. ERR_NOT_FOUND: this peer has
 * filed no such request; ERR_RATE, ERR_FULL: approval_state.h's bounds. */
MUST_CHECK int subscriber_await(struct approval_state *b, struct listener *l, const struct subscriber_io *io, void *arg,
                                const uint8_t tls_key_hash[HASH_LEN], const struct msg_await *await);
/* ERR_APPROVALS: nobody's key, ERR_REVOKED, ERR_EXPIRED, ERR_SIGNATURE; node_now's. */
MUST_CHECK int subscriber_watch(struct approval_state *b, struct listener *l, const struct subscriber_io *io, void *arg,
                                const uint8_t tls_key_hash[HASH_LEN], const struct msg_watch *watch);
bool subscriber_is_approver(const struct listener *l);
bool subscriber_may_post(const struct listener *l); /* an approver, whose last Post is answered */
void subscriber_post(struct listener *l, struct bytes note);
void subscriber_tick_all(struct approval_state *b); /* about once a second */
void subscriber_leave(struct listener *l);          /* the connection is gone; a zeroed one is fine */

#endif
