/* session_accept: takes a connection from its listener through the handshake, and cleans up when it closes.
 *
 * The memory of all connections together is bounded by VISITS_HELD_MAX. A peer that exceeds it is closed as busy.
 * Anybody can be a guest, so guests have places, rates and memory of their own (session_places.c). */
#include "common/admission/enrolled_keys.h"
#include "common/base/log.h"
#include "node/base/refusals.h"
#include "node/documents/intake.h"
#include "node/release/peer.h"
#include "node/release/session_inside.h"
#include <stdlib.h>
#include <string.h>

#define HANDSHAKE_MS 5000u
#define LOGIN_MS 2000u /* for a guest without a place */

static bool is_admitted_by_key(void *node, const uint8_t key_hash[HASH_LEN])
{
    return peer_is_admitted_by_key(((const struct node *)node)->shelf, key_hash);
}

static void on_ready(struct conn *c, void *arg)
{
    struct session *s = arg;
    struct tls_peer peer;
    struct err err = {.code = 0};
    if (tls_peer(conn_tls(c), &peer, &err) != 0) {
        conn_abort(c, ERR_TLS, err.text);
        return;
    }

    if (peer.is_guest)
        session_places_seat_guest(s);

    memcpy(s->peer.leaf_hash, peer.leaf_hash, HASH_LEN);
    memcpy(s->peer.key_hash, peer.key_hash, HASH_LEN);
    if (!peer.is_only_listed)
        sha256(peer.issuer_der, s->peer.issuer_hash);
    _Static_assert(sizeof(s->peer.uri) == sizeof(peer.uri), "both hold the same URIs");
    memcpy(s->peer.uri, peer.uri, sizeof(s->peer.uri));
    s->peer.not_after_ms = peer.not_after_ms;
    s->peer.needs_inventory = peer.needs_inventory;
    s->peer.is_only_listed = peer.is_only_listed;

    const struct document *root = shelf_root(s->host->visits->node->shelf);
    s->is_device = peer.is_only_listed || peer_has_device_ca(root, &s->peer);
    if (s->is_device)
        refusals_note_handshake(s->host->visits->node, peer.key_hash, peer.uri);
    if (s->host->expiry_monitor != NULL && !peer.is_guest)
        expiry_monitor_add_peer(s->host->expiry_monitor, s->host->visits->node, &peer);

    s->ready = true;
    s->peer.level = tls_level(conn_tls(c));
    s->peer.is_hybrid = tls_is_hybrid(conn_tls(c));

    const uint8_t *nonce = tls_nonce(conn_tls(c));
    if (nonce != NULL) /* the workload makes its quote before it sends anything */
        nonces_add(&s->nonces, nonce, s->accepted_ms);
    if (s->lacks_place)
        conn_deadline(c, LOGIN_MS, "too many guests");
    else
        conn_deadline(c, nonce != NULL ? NONCE_TTL_MS : BEGIN_MS, "waiting for the first request");
}

void session_log_suppressed(struct session_host *host)
{
    if (host->log_throttle.suppressed > 0)
        log_info("%zu more connections of unauthenticated peers were closed", host->log_throttle.suppressed);
    if (host->visits->unlogged_denials > 0)
        log_warn("%zu more visits were denied, without a record", host->visits->unlogged_denials);
    host->log_throttle = (struct log_throttle){.suppressed = 0};
    host->visits->unlogged_denials = 0;
}

static void report_outdated_certificate(const struct node *n, struct tls *tls)
{
    struct tls_outdated sent;
    if (!tls_outdated_find(tls, &sent))
        return;

    /* The date says nothing about the workload while this node's clock is wrong. */
    uint64_t now_ms = 0;
    if (node_now(n, &now_ms, NULL) != 0)
        return;

    /* Other nodes, and workloads that are revoked or removed, need no new certificate from a device CA. */
    struct visit_peer peer = {.needs_inventory = sent.needs_inventory};
    memcpy(peer.key_hash, sent.key_hash, HASH_LEN);
    memcpy(peer.issuer_hash, sent.issuer_hash, HASH_LEN);
    const struct document *root = shelf_root(n->shelf);
    if (peer_has_device_ca(root, &peer) && peer_check_revoked(n->shelf, &peer, NULL) == 0)
        refusals_note_outdated(n, sent.key_hash, sent.uri, sent.has_expired);
}

static void on_close(struct conn *c, void *arg, const struct err *why)
{
    struct session *s = arg;
    if (!s->ready && why->code == ERR_TLS)
        report_outdated_certificate(s->host->visits->node, conn_tls(c));
    if (why->code != 0 && why->code != ERR_CLOSED && may_log(s, why))
        log_info("connection from %s closed: %s", s->peer.address_text, why->text);

    if (s->visit != NULL)
        visit_detach(s->visit);
    if (s->intake != NULL) /* the documents are still verified, but the session is not told the result */
        intake_detach(s->intake);
    s->intake = NULL;
    subscriber_leave(&s->subscriber);
    session_free(s);
}

static const struct conn_events events = {on_ready, session_on_message, on_close, session_on_header};

void session_accept(struct session_host *host, uv_stream_t *listener, struct tls_context *tls)
{
    struct node *n = host->visits->node;
    struct session *s = calloc(1, sizeof(*s));
    int rc = ERR_NOMEM;
    if (s != NULL)
        rc = conn_accept(host->loop, listener, tls, HANDSHAKE_MS, &events, s, &s->conn);
    if (rc == ERR_NOMEM)
        host->deaf[host->deaf_count++] = listener;
    if (rc != 0) {
        free(s);
        return;
    }

    s->host = host;
    s->accepted_ms = monotonic_ms(s);

    if (n->log != NULL)
        tls_offer_nonce(conn_tls(s->conn));
    if (host->admits_guests || host->admits_approvers || admits_logins(host))
        tls_admit_guest(conn_tls(s->conn));
    if (enrolled_keys_are_admitted(n->shelf))
        tls_admit_listed(conn_tls(s->conn), is_admitted_by_key, n);
    tls_own_key_hash(tls, s->peer.own_key_hash);
    conn_share(s->conn, &host->visits->held, VISITS_HELD_MAX);

    s->next = host->sessions;
    if (s->next != NULL)
        s->next->previous = s;
    host->sessions = s;
    n->counters.connections++;

    session_places_admit(s);
}

void session_accept_again(struct session_host *host, struct tls_context *tls)
{
    size_t count = host->deaf_count;
    host->deaf_count = 0;
    for (size_t i = 0; i < count; i++)
        session_accept(host, host->deaf[i], tls); /* if it fails again, it takes a slot that was read already */
}

void session_drain(struct session_host *host, bool cut)
{
    for (struct session *s = host->sessions; s != NULL; s = s->next) {
        bool first = !s->closing && (s->visit == NULL || cut);
        s->closing = s->closing || first;
        if (first && cut)
            conn_abort(s->conn, ERR_CLOSED, "the node is stopping");
        else if (first)
            conn_close(s->conn);
    }
}
