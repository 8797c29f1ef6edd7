/* inside: what the carrier's files share: its state, peers, guests; nobody else includes this. */
#ifndef ENFILADE_NODE_CARRIER_INSIDE_H
#define ENFILADE_NODE_CARRIER_INSIDE_H

#include "common/base/rng.h"
#include "common/net/address.h"
#include "common/net/limits.h"
#include "common/net/resolve.h"
#include "node/replication/carrier/link.h"
#include "node/replication/carrier/nng.h"
#include <nng/nng.h>
#include <sys/socket.h>

#define CALL_PLACES (CARRIER_CALLS_PER_PEER + 1u) /* one more: see call */
#define ADDRESS_MAX 64u
#define SCHEME "tcp://"
#define URL_MAX                                                                                                        \
    (sizeof(SCHEME) + ADDRESS_MAX) /* a name has at most ADDRESS_MAX characters, and a numeric address fewer */

/* A call's life:
 *
 *   IDLE ──carrier_call──► ACTIVE ──answer, deadline, connection lost──► done; IDLE, or LATE while it is still being
 *     ▲                                                                              sent
 *     └──────────────────────────── LATE ◄───
 *
 * The answer may be here before nng's other thread has reported that the question was sent. That is one call at most,
 * since a link sends one record at a time; it keeps its place but is not under way any more, and whoever is told of the
 * answer may call again at once. */
struct call {
    struct link_out out; /* first: see on_peer_sent */
    enum { CALL_IDLE, CALL_ACTIVE, CALL_LATE } state;
    uint64_t number, until_ms;
    void (*done)(void *arg, struct bytes record, const struct err *err);
    void *arg;
};

/*   GONE ──carrier_peer──► WAITING ──time──► (name: resolving) ──► dialing ──connected──► link ──preface──► up
 *                             ▲                      │                │                     │               │
 *                             └────── failed ────────┴────────────────┴──── ended ──────────┴───────────────┘
 *
 * A name is resolved for each connection anew, and while none stands its addresses are tried one after the other. */
struct peer {
    struct carrier *carrier;
    uint32_t number;
    char address[ADDRESS_MAX]; /* "": gone */
    struct buf identity;       /* DER */
    struct resolve *resolve;   /* while a name is asked for */
    struct sockaddr_storage found[RESOLVE_FOUND_MAX];
    size_t found_count, found_next;
    nng_aio *aio;
    struct mail on_dialled;
    nng_stream_dialer *dialer; /* while dialing */
    bool stale;                /* what is being dialled is not wanted any more */
    struct link *link;
    bool hung_up; /* the link is ending on our wish */
    bool up;      /* as the owner was told */
    uint64_t try_ms, pause_ms;
    unsigned misses;
    uint64_t calls_made, calls_before; /* in all; before the link */
    uint64_t answers;                  /* on the link, also to calls whose time is over */
    struct call calls[CALL_PLACES];
};

struct answer {          /* until it was sent */
    struct link_out out; /* first: see on_guest_sent */
    struct answer *next;
};

/* Who connected:
 *
 *   opening ──preface──► stranger ──carrier_guest_is──► member
 *      └───────────────────┴──time, over a limit───────────┴──► left ──link ended──► gone */
struct guest {
    struct carrier *carrier;
    struct guest *next, **back;
    struct guest *queued_next; /* waits for room: see guest_queue */
    bool queued;
    struct link *link;
    uint64_t number;
    uint8_t address[16];
    bool is_member, left;
    uint32_t member;
    uint64_t name_until; /* 0: is opening, or a member */
    uint64_t heard_ms;
    unsigned in_hand;         /* requests whose answers have not been sent yet */
    size_t arriving, leaving; /* bytes, within the limits that all share */
    struct answer *answers;
};

/* A context, from a request to carrier_answer. */
struct slot {
    bool held;
    uint64_t turn;       /* makes the number of a request unlike all others of this slot */
    uint64_t number;     /* the guest's */
    struct guest *guest; /* NULL: gone */
};

struct carrier {
    struct mailbox box;
    uv_timer_t timer;
    uint64_t planned_ms; /* when it fires */
    struct carrier_handlers h;
    struct rng rng;
    struct tls_context *tls; /* a server's: leaf and anchors of connections from now on */
    nng_stream_listener *listener;
    nng_aio *accept;
    struct mail on_accepted, on_room;
    bool accepting;
    uint64_t accept_ms; /* again then; 0: no */
    struct carrier_limits limits;
    struct link_times times;
    struct guest *guests; /* the newest first */
    uint64_t guest_numbers;
    struct limits *sources;    /* failed handshakes by address */
    size_t members, strangers; /* of guests; who has left is neither */
    size_t arriving, leaving;
    struct guest *queue, **queue_last;
    struct slot slots[CARRIER_CONTEXTS];
    struct peer *peers[CARRIER_PEERS_MAX];
    size_t peer_top; /* above the highest number */
    struct carrier_counts counts;
    bool stopping, over, stuck;
    unsigned stop_turns; /* of the loop, past stop_ms */
    uint64_t stop_ms;
    void (*stopped)(void *arg);
    void *stopped_arg;
    unsigned open_handles;
};

static inline uint64_t carrier_now(const struct carrier *c)
{
    return uv_now(c->box.async.loop);
}

static inline void count_sent(struct carrier *c, const struct link_out *out)
{
    c->counts.sent++;
    c->counts.sent_bytes += out->bytes.len;
}

static inline void count_received(struct carrier *c, struct bytes record)
{
    c->counts.received++;
    c->counts.received_bytes += record.len + LINK_HEADER_LEN;
}

/* It is to be called, and nothing is on its way. */
static inline bool peer_is_idle(const struct peer *p)
{
    return p->link == NULL && p->dialer == NULL && p->resolve == NULL && p->address[0] != '\0' && !p->carrier->stopping;
}

/* ---- timer.c */

void carrier_plan(struct carrier *c); /* the timer, after anything that has a time has changed */
/* The same without looking at every connection, where only due_ms and the times of open links can be new. */
void carrier_plan_by(struct carrier *c, uint64_t due_ms);

/* ---- errors.c */

/* An error of nng in the words and codes of this program. */
int carrier_failed(struct err *err, int nng, const char *what);
MUST_CHECK int carrier_address(const char *address, struct address *ret, struct err *err);

/* ---- peers.c */

void peer_hang_up(struct peer *p);
void peer_check(struct peer *p, uint64_t now);                  /* what has a time */
void peer_calls_end(struct peer *p, int code, const char *why); /* all that are under way */

/* ---- guests.c */

void guest_new(struct carrier *c, nng_stream *s); /* takes the stream */
void guest_end(struct guest *g, int code, const char *why);
void guest_check(struct guest *g, uint64_t now);
void guests_on_room(void *carrier); /* there may be room again: whoever waits for it tries */

#endif
