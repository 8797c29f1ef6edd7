/* dial: connects to one node of the roster, and hands the connection over only after the node has proved its identity.
 *
 * The node's addresses are tried in turn. For a host name, each IPv6 and IPv4 address that it has at that moment is
 * tried. If none answers, on_close reports why. ERR_UNAVAILABLE means that this host could not reach any of them,
 * because it has no route or cannot resolve the name. That may be temporary.
 *
 * After the handshake, the issuer of the peer's leaf certificate must be, byte for byte, the identity certificate that
 * the roster lists for this node. Any other member of the network is refused with ERR_IDENTITY, so that no node can
 * answer in place of another. A node below LEVEL_OLDEST_PEER is refused with ERR_VERSION, whose text names its release.
 *
 * A proxy that is required (http_proxy.h) carries every connection. The environment's proxy is tried when the direct
 * attempt has failed or has had its head start, and never once a direct TCP connection has been accepted. */
#ifndef ENFILADE_DIAL_DIAL_H
#define ENFILADE_DIAL_DIAL_H

#include "common/dial/http_proxy.h"
#include "common/documents/document.h"
#include "common/net/conn.h"
#include "proto/level.h"

#define DIAL_HANDSHAKE_MS 2500 /* for the last address; the ones before it get DIAL_EARLY_MS */
#define DIAL_EARLY_MS 1000
/* The limit for resolving the last address. glibc asks its second name server after 5 s, and its last after 8 s. */
#define DIAL_RESOLVE_MS 9000

#define DIAL_HEAD_START_MS 250       /* of a direct attempt, until the environment's proxy has worked (RFC 8305) */
#define DIAL_LONG_HEAD_START_MS 1500 /* once direct connections have worked; TCP repeats a lost SYN after 1 s */
#define DIAL_LATE_MIN_MS 500         /* a warm connection is late after three round trips, but not before this */

#define DIAL_POOL_MAX 32 /* idle connections in a pool; beyond this, the one that was parked first is closed */

struct dial;

/* A pool keeps idle connections open, so that the next visit to the same node needs no handshake. A connection that is
 * reused in this way is called warm. */
struct dial_pool;
/* All dials of the pool use this proxy, which is borrowed and may be NULL. */
MUST_CHECK int dial_pool_new(struct http_proxy *proxy, struct dial_pool **ret);
void dial_pool_free(struct dial_pool *p); /* closes its connections; NULL is fine */

struct dial_events {
    void (*on_ready)(void *arg, struct conn *c, const struct tls_peer *peer); /* peer is borrowed for the call */
    void (*on_message)(void *arg, struct message *m);                         /* the callee frees m */
    void (*on_close)(void *arg, const struct err *why); /* once, not after dial_close; then call dial_close */
    bool (*allowed)(void *arg, enum message_type type);
};

/* Who may answer. The last two are only for fetching documents, which are verified by their signatures. */
enum dial_peer {
    DIAL_THAT_NODE,
    DIAL_ANY_MEMBER, /* any identity that the TLS context trusts */
    DIAL_ANYBODY,    /* with a context that has any_server; on_ready's peer is zeroed */
};

struct dial_target {
    const struct roster_node *node; /* copied */
    const char *address;            /* "" or NULL: those of the roster */
    const char *nearby;     /* "" or NULL, or an address on this host that is tried before those of the roster */
    const char *source;     /* numeric source address, "" for any */
    struct dial_pool *pool; /* NULL: always a new connection */
    enum dial_peer peer;
    struct http_proxy *proxy; /* without a pool; borrowed; NULL: none */
};

/* Starts to connect. `events` is borrowed, and must live as long as the dial. After an error, nothing was started.
 * Errors: ERR_FORMAT, ERR_UNAVAILABLE, ERR_NOMEM. */
MUST_CHECK int dial_start(uv_loop_t *loop, struct tls_context *tls, const struct dial_target *to,
                          const struct dial_events *events, void *arg, struct dial **ret, struct err *err);

/* Starts a connection for to->pool, unless the pool has one to this node. A later dial_start takes it over, whether it
 * is ready or not. A failure is not reported, because that dial_start will notice it. */
void dial_ahead(uv_loop_t *loop, struct tls_context *tls, const struct dial_target *to);

/* Closes the connections from dial_ahead that are not ready yet. Call it before the loop stops running, because their
 * nodes would wait in vain for the rest of the handshake. */
void dial_pool_drop_unready(struct dial_pool *p);

/* If the connection that was parked last in to->pool is a DIAL_ANYBODY, this verifies its peer now. If the peer is
 * to->node, a dial_start for `to` takes the connection over, and its on_ready gets a zeroed peer. Otherwise the
 * connection is closed. */
void dial_pool_verify(uv_loop_t *loop, struct tls_context *tls, const struct dial_target *to);

/* Call it after on_close of a warm dial. Replaces *d by a new dial to the same node, with the same events. The errors
 * are those of dial_start, and leave *d unchanged. */
MUST_CHECK int dial_again(struct dial **d, struct err *err);

/* Call it after sending a request that a node answers or acknowledges at once. A NAT or firewall may have dropped a
 * warm connection silently. If no answer arrives in time, the node is dialled afresh while the request stays open. If
 * that handshake finishes first, the pool's other connections are closed and on_close follows. The next dial_start or
 * dial_again then gets the new connection. */
void dial_expect_answer(struct dial *d);

/* Returns how much longer the node counts as responsive: 0 before the handshake is over and once a warm connection is
 * late, and UINT64_MAX if it has been heard since dial_start. */
uint64_t dial_responsive_ms(const struct dial *d);

/* These tell this host's own delay from the node's. The time is that since dial_start, and includes a lookup that is
 * running. d may be NULL. */
bool dial_is_resolving(const struct dial *d);
uint64_t dial_lookup_ms(const struct dial *d);
#define DIAL_RESOLVING_TEXT "this host's name servers have not answered the lookup of its address"
bool dial_has_no_address(const struct dial *d); /* in on_close: no lookup has found an address to connect to */

struct conn *dial_conn(struct dial *d); /* NULL after on_close */

/* Returns whether the connection came from the pool. The node may have closed it while it was idle, so its loss does
 * not show that the node is down. */
bool dial_was_warm(const struct dial *d);

/* Call it after on_close. Returns whether the connection was accepted and then closed during the handshake, which is
 * what a node does if it has no room for more connections. */
bool dial_was_turned_away(const struct dial *d);

/* Like dial_close, but returns the connection to the dial's pool if it can still be used for another visit. */
void dial_park(struct dial *d);

/* Ends the dial. No event is delivered after this, and the connection closes in the background. NULL is fine. */
void dial_close(struct dial *d);

#endif
