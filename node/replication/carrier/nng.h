/* nng: carries requests and answers between nodes, over TLS on nng's streams. All input from peers is untrusted.
 *
 * nng's threads only hand over that something has completed; everything else happens on the loop. A dialer trusts
 * exactly its peer's identity certificate. A listener accepts a leaf under any identity of the roster, and its owner
 * learns which member is calling from hello.h. A call is done exactly once, also when its peer goes away; nothing is
 * sent twice.
 *
 * Bounds: CARRIER_CONTEXTS requests are served at once, of one guest CARRIER_CALLS_PER_PEER until its answers have been
 * sent; more wait in the peers, unread. A peer has at most CARRIER_CALLS_PER_PEER calls under way; records have at most
 * RECORD_PEER_MAX bytes, those of who has not said yet who it is STRANGER_RECORD_MAX. Two connections of one member are
 * taken, the newest; of strangers as many as the limits say, then the oldest leaves. A record that has begun has a time
 * to end, and one that is sent a time to be read. Who breaks off loses the connection, and so does a peer that answers
 * what it was not asked. Why not nng's sockets: nng.c. */
#ifndef ENFILADE_NODE_CARRIER_NNG_H
#define ENFILADE_NODE_CARRIER_NNG_H

#include "common/base/bytes.h"
#include "common/base/err.h"

typedef struct uv_loop_s uv_loop_t;

#define CARRIER_CONTEXTS 32u
#define CARRIER_PEERS_MAX 1000u
#define CARRIER_CALLS_PER_PEER 8u
#define CARRIER_GUESTS_PER_MEMBER 2u
#define CARRIER_GUESTS_MAX                                                                                             \
    (2u * CARRIER_PEERS_MAX) /* that are members; then the one that was silent longest leaves                          \
                              */
#define STRANGER_RECORD_MAX 16384u

struct carrier;
struct carrier_handlers {
    /* A request came; answer it with carrier_answer, now or later, exactly once. record is valid during the call.
     * guest: the connection that it came on, a number that is never used again. */
    void (*request)(void *arg, uint64_t guest, uint64_t request, struct bytes record);
    /* The connection to peer came up (true) or went down; not after carrier_stop. */
    void (*connected)(void *arg, uint32_t peer, bool up);
    void *arg;
};
struct carrier_identity { /* this node's leaf */
    struct bytes der;
    void *key; /* EVP_PKEY *; a reference is taken */
};
struct carrier_anchors { /* all identities of the roster */
    const struct bytes *der;
    size_t count;
};
/* listen: "127.0.0.1:7700", "[::1]:7700"; NULL: does not listen.
 * ERR_CONFIG (address), ERR_UNAVAILABLE (no interface has it yet), ERR_TLS, ERR_NOMEM. After an error the loop must
 * turn once more: it frees what had begun. */
MUST_CHECK int carrier_start(uv_loop_t *loop, const char *listen, const struct carrier_identity *me,
                             struct carrier_anchors anchors, const struct carrier_handlers *h, struct carrier **ret,
                             struct err *err);
struct carrier_limits {
    unsigned open_ms, record_ms, send_ms; /* link_times of link.h */
    unsigned name_ms;                     /* for a guest to become a member, from its preface on */
    size_t strangers;                     /* guests that are not members yet */
    size_t arriving; /* bytes of members' records that have begun and are not taken yet, together */
    size_t leaving;  /* bytes of answers that are not sent yet, together */
};
#define CARRIER_LIMITS                                                                                                 \
    ((struct carrier_limits){10000, 10000, 10000, 10000, 256, 64u << 20, 64u << 20}) /* if not told */
void carrier_limit(struct carrier *c, const struct carrier_limits *l);               /* for what begins from now on */
/* New leaf or new anchors, for connections from now on; those that stand stay.
 * ERR_CLOSED (stopping), ERR_TLS, ERR_NOMEM; what was before stays then. */
MUST_CHECK int carrier_renew(struct carrier *c, const struct carrier_identity *me, struct carrier_anchors anchors,
                             struct err *err);
/* peer: a number of the caller's, below CARRIER_PEERS_MAX. address: as in the roster; a name is resolved for every new
 * connection, and each IPv6 and IPv4 address that it has is tried. identity: DER of its identity certificate. Again
 * with other values: hangs up and calls the new one. address NULL: gone. ERR_CONFIG (address), ERR_TLS (identity),
 * ERR_FULL, ERR_NOMEM; what was before stays then. */
MUST_CHECK int carrier_peer(struct carrier *c, uint32_t peer, const char *address, struct bytes identity,
                            struct err *err);
/* done exactly once, on the loop, never from inside: record, or an error (ERR_DEADLINE, ERR_CLOSED). Non-zero
 * (ERR_UNAVAILABLE: not connected; ERR_FULL, ERR_TOO_LONG, ERR_NOMEM): done is not called. */
MUST_CHECK int carrier_call(struct carrier *c, uint32_t peer, struct bytes record, unsigned deadline_ms,
                            void (*done)(void *arg, struct bytes record, const struct err *err), void *arg);
void carrier_answer(struct carrier *c, uint64_t request,
                    struct bytes record); /* empty: no answer, the peer times out */
/* The level (proto/level.h) of the connection that a call would take, or an answer; 0: there is none. */
unsigned carrier_peer_level(const struct carrier *c, uint32_t peer);
unsigned carrier_request_level(const struct carrier *c, uint64_t request);
/* guest has proven which member it is (a number of the caller's). When it has gone nothing happens. */
void carrier_guest_is(struct carrier *c, uint64_t guest, uint32_t member);
struct carrier_counts {
    uint64_t dialled;                    /* attempts to reach peers */
    uint64_t refused_there;              /* TCP stood, TLS did not: one side refused the other */
    uint64_t accepted;                   /* connections of others */
    uint64_t refused_here;               /* of these, by TLS */
    uint64_t guests, strangers;          /* of these, open now; of these, not members yet */
    uint64_t arriving;                   /* bytes, see carrier_limits */
    uint64_t sent_bytes, received_bytes; /* of records with their frames, before TLS */
    uint64_t sent, received;             /* records */
};
void carrier_counts(const struct carrier *c, struct carrier_counts *ret);
void carrier_stop(struct carrier *c, void (*stopped)(void *arg), void *arg);

#endif
