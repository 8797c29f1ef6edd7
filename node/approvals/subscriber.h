/* subscriber: a connection that receives updates about approvals, either a waiting workload or a watching approver.
 *
 *   workload   Await ──► Pending … Pending … until the connection ends, or Deny
 *   approver   Watch ──► Board … Board …     until the connection ends, or Deny;     Post ──► Posted
 *
 * An auditor subscribes like an approver. It sees all requests, and its notes are refused.
 *
 * Each message contains the whole state, so updates never queue up. A subscriber gets a message at least every
 * SUBSCRIBER_QUIET_TICKS. */
#ifndef ENFILADE_NODE_APPROVALS_SUBSCRIBER_H
#define ENFILADE_NODE_APPROVALS_SUBSCRIBER_H

#include "node/approvals/approval_state.h"

#define SUBSCRIBER_QUIET_TICKS 20u

struct subscriber_io {
    void (*send)(void *arg, const struct message *m);
    bool (*is_sending)(void *arg);
    void (*ended)(void *arg); /* called after a Deny, when the subscriber has been zeroed */
};

struct subscriber { /* Owned by its connection. A zeroed one is inactive. */
    struct approval_state *state;
    const struct subscriber_io *io;
    void *arg;
    struct request *request;         /* NULL for an approver */
    uint8_t key[ED25519_PUBLIC_LEN]; /* of an approver */
    uint64_t expires_ms;             /* of the approver's pass */
    struct row_job *post;            /* the write of the last Post, until it is done */
    bool needs_update;
    unsigned sent, quiet_ticks; /* messages in this tick; ticks since the last message */
    struct subscriber *next;
};

/* Returns true if a current policy has approvers. Any certificate is then admitted far enough to send a Watch. */
bool subscriber_approvers_exist(const struct shelf *s);

/* Subscribes a workload to its request. tls_key_hash identifies the peer's certificate. After an error, l is still
 * zeroed and nothing has been sent. ERR_NOT_FOUND (this peer has filed no such request), ERR_RATE and ERR_FULL (the
 * limits in approval_state.h). */
MUST_CHECK int subscriber_await(struct approval_state *b, struct subscriber *l, const struct subscriber_io *io,
                                void *arg, const uint8_t tls_key_hash[HASH_LEN], const struct msg_await *await);
/* Subscribes an approver. ERR_APPROVALS (the key is neither that nor an auditor's), ERR_REVOKED, ERR_EXPIRED,
 * ERR_SIGNATURE, and the errors of node_now. */
MUST_CHECK int subscriber_watch(struct approval_state *b, struct subscriber *l, const struct subscriber_io *io,
                                void *arg, const uint8_t tls_key_hash[HASH_LEN], const struct msg_watch *watch);
bool subscriber_is_active(const struct subscriber *l);
bool subscriber_is_approver(const struct subscriber *l);
bool subscriber_may_post(const struct subscriber *l); /* true for an approver whose last Post has been answered */
void subscriber_post(struct subscriber *l, struct bytes note);
/* If l is a waiting workload, ends its request, tells it so, and returns true. */
bool subscriber_end_request(struct subscriber *l, const struct err *why);
void subscriber_tick_all(struct approval_state *b); /* about once a second */
void subscriber_leave(struct subscriber *l);        /* when the connection closes; l may be inactive */

#endif
