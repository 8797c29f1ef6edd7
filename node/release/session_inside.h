/* session_inside: the struct of a session, and the functions that its source files share.
 *
 * session_accept.c calls session.c, which calls session_revocation.c. The first two also call session_places.c. */
#ifndef ENFILADE_NODE_SESSION_INSIDE_H
#define ENFILADE_NODE_SESSION_INSIDE_H

#include "node/approvals/subscriber.h"
#include "node/release/nonces.h"
#include "node/release/session.h"
#include "node/release/visit.h"

#define BEGIN_MS 10000u

struct session {
    struct session_host *host;
    struct conn *conn;
    struct visit *visit;          /* under way, or NULL */
    struct intake *intake;        /* of documents that the peer sent, or NULL */
    struct subscriber subscriber; /* while it waits for approval events, the session does nothing else */
    struct visit_peer peer;
    struct nonces nonces; /* empty unless the peer has asked for them */
    uint64_t accepted_ms;
    uint64_t asked_ms; /* its last message; 0: none yet */
    bool counted, ready, closing;
    bool awaits_header; /* of a load balancer: its client's address is not known yet */
    bool lacks_place;   /* a guest that got none of the guests' places, and may only log in or introduce itself */
    bool exceeds_rate;  /* of guests' handshakes; unless it logs in, its handshake counts as failed */
    bool is_device;     /* a device CA or the inventory admitted it at the handshake */
    bool is_revoked;    /* when session_refuse_if_revoked last looked */
    bool was_asked;     /* for documents, by the last answer */
    bool is_unwanted;   /* a guest whose request is refused without being read */
    bool was_dropped;   /* its offer found no room: the next Begin receives Busy */
    struct session *next, *previous;
};

static inline uint64_t monotonic_ms(const struct session *s)
{
    return clock_monotonic_ms(&s->host->visits->node->clock);
}

static inline bool has_guest_place(const struct session *s)
{
    return s->peer.is_guest && !s->lacks_place;
}

static inline struct limits *limits_of(const struct session *s)
{
    return has_guest_place(s) ? s->host->guest_limits : s->host->limits;
}

static inline bool admits_logins(const struct session_host *host)
{
    return host->successor.take != NULL && shelf_last_status(host->visits->node->shelf) != NULL;
}

/* May the log have a line about this peer? */
static inline bool may_log(struct session *s, const struct err *why)
{
    return (s->ready && !s->peer.is_guest) || log_throttle_allows(&s->host->log_throttle, why->text);
}

static inline void session_send(struct session *s, const struct message *m)
{
    struct err err = {.code = 0};
    int rc = conn_send(s->conn, m, &err);
    if (rc != 0)
        conn_abort(s->conn, rc, err.code != 0 ? err.text : "the answer could not be sent");
}

static inline void session_close_with(struct session *s, const struct message *last)
{
    session_send(s, last);
    s->closing = true;
    conn_close(s->conn);
}

/* ---- session.c: these two are events of the connection (conn.h), and `arg` is the session */

bool session_on_header(void *arg, enum message_type type);
void session_on_message(struct conn *c, void *arg, struct message *m);

/* ---- session_revocation.c */

/* Returns true if the peer may not send m, and closes its connection. If m is NULL, it checks a waiting subscriber. */
bool session_refuse_if_revoked(struct session *s, const struct message *m);

/* ---- session_places.c */

/* Gives a new connection a place as soon as its peer's address is known, or closes it. */
void session_places_admit(struct session *s);
/* After a guest's handshake, moves it to the guests' limits, or else sets lacks_place. */
void session_places_seat_guest(struct session *s);
/* People connect as guests do. Once a peer has logged in, its handshake counts against no rate. */
void session_places_logged_in(struct session *s);
/* Gives up its place, takes it off the host's list and frees it. The connection is not closed. */
void session_free(struct session *s);

#endif
