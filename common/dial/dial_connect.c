/* dial_connect: tries the addresses of a node in turn, until a peer with its identity answers.
 *
 *   address ──numeric──► found ──connect──► shaking hands ──► ready
 *      │ name              ▲ │ next                │
 *      └───► resolving ────┘ └◄──── failed ────────┘   none left: the next address; no more of these: on_close
 *
 * Through a proxy, it is the proxy's address that is resolved and connected to, and a tunnel comes before the
 * handshake. */
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/dial/dial_inside.h"
#include "common/net/alpn.h"
#include "proto/level.h"
#include <linux/vm_sockets.h>
#include <string.h>

static int dial_next(struct dial *d);
static bool try_proxy(struct dial *d);

/* Goes on after a failure, or reports that nothing is left to try. */
static void advance(struct dial *d)
{
    if (dial_next(d) == 0)
        return;
    if (d->parked)
        dial_pool_drop(d);
    else
        d->events->on_close(d->arg, &d->why);
}

static void note_connected(struct dial *d)
{
    dial_stop_rival(d);
    d->handshake_ms = uv_now(d->loop) - d->connecting_ms;
    if (d->uses_proxy)
        d->proxy->has_worked = true;
    else if (http_proxy_covers(d->proxy, d->addresses[d->next - 1]))
        d->proxy->works_without = true;
    d->ready = true;
}

/* Every node of the network passes the TLS check. Comparing the issuer with the roster keeps one node from answering in
 * the name of another. */
static int check_peer(const struct dial *d, struct conn *c, struct tls_peer *ret_peer, struct err *err)
{
    if (d->was_verified_late || d->peer == DIAL_ANYBODY)
        return 0;

    TRY(tls_peer(conn_tls(c), ret_peer, err));
    if (d->peer == DIAL_THAT_NODE && !bytes_equal(ret_peer->issuer_der, BYTES(d->identity, d->identity_len)) &&
        !mutant("SERVER_IDENTITY"))
        return err_set(err, ERR_IDENTITY, "the peer at %s is not %s: its certificate was issued by another identity",
                       d->addresses[d->next - 1], d->name);
    return 0;
}

static int check_level(struct conn *c, struct err *err)
{
    const unsigned level = tls_level(conn_tls(c));
    return level >= LEVEL_OLDEST_PEER ? 0 : alpn_explain_older("the node", level, err);
}

static void on_ready(struct conn *c, void *arg)
{
    struct dial *d = arg;
    if (d->orphan)
        return;

    struct tls_peer peer = {.is_guest = false};
    struct err err = {0};
    int rc = check_peer(d, c, &peer, &err);
    if (rc == 0)
        rc = check_level(c, &err);
    if (rc != 0) {
        conn_abort(c, rc, err.text);
        return;
    }

    if (!d->ready)
        note_connected(d);
    if (!d->parked)
        d->events->on_ready(d->arg, c, &peer);
}

static void on_message(struct conn *, void *arg, struct message *m)
{
    struct dial *d = arg;
    if (d->orphan || d->parked || !d->ready) {
        message_free(m);
        return;
    }

    d->is_unproven = false;
    dial_stop_rival(d);
    d->events->on_message(d->arg, m);
}

/* A missing route to one address does not replace the error of another, which says more. */
static void note_failure(struct dial *d, const struct err *why)
{
    if (d->why.code != 0 && why->code == ERR_UNAVAILABLE)
        return;
    d->why = *why;
    if (d->uses_proxy && !d->ready)
        (void)err_wrap(&d->why, why->code, "cannot reach %s through the proxy %s", d->addresses[d->next - 1],
                       d->proxy->address);
}

static void on_close(struct conn *c, void *arg, const struct err *why)
{
    struct dial *d = arg;
    d->conn = NULL;
    d->was_turned_away = d->was_turned_away || (why->code == ERR_CLOSED && conn_was_reached(c) && !d->ready);
    d->is_direct = d->is_direct || conn_was_reached(c);

    if ((d->parked && d->ready) || d->orphan) {
        if (d->parked)
            dial_pool_remove(d);
        dial_free(d);
        return;
    }

    /* Something has answered, so this host has a network. It counts like a port at which nobody listens. */
    struct err failure = *why;
    if (why->code == ERR_UNAVAILABLE && conn_was_reached(c))
        failure.code = ERR_CLOSED;

    if (why->code != 0)
        note_failure(d, &failure);
    else
        err_set(&d->why, ERR_CLOSED, "the connection was closed");

    if (!d->ready) {
        advance(d);
        return;
    }
    dial_stop_rival(d);
    d->events->on_close(d->arg, &d->why);
}

static bool allowed(void *arg, enum message_type type)
{
    struct dial *d = arg;
    return d->ready && !d->orphan && !d->parked && d->events->allowed(d->arg, type);
}

static const struct conn_events conn_events = {
    .on_ready = on_ready, .on_message = on_message, .on_close = on_close, .allowed = allowed};

static bool is_loopback(const struct sockaddr_storage *a)
{
    char text[ADDRESS_TEXT_MAX];
    address_text(a, text);
    return str_starts_with(text, "127.") || str_starts_with(text, "[::1]");
}

static void on_resolved(void *arg, const struct sockaddr_storage *found, size_t count, const struct err *err)
{
    struct dial *d = arg;
    memcpy(d->found, found, count * sizeof(*found));
    d->found_count = count;
    if (count == 0)
        note_failure(d, err);

    d->lookup_ms = dial_lookup_ms(d);
    resolve_free(d->resolve);
    d->resolve = NULL;
    d->is_direct = d->is_direct || (count > 0 && is_loopback(found));
    advance(d);
}

static int find_vsock(struct dial *d, struct err *err)
{
    const struct sockaddr_vm at = {
        .svm_family = AF_VSOCK, .svm_cid = d->proxy->vsock_cid, .svm_port = d->proxy->vsock_port};
    if (d->has_from)
        return err_set(err, ERR_UNAVAILABLE, "vsock has no source address: remove `source` from client.yaml");
    memcpy(&d->found[0], &at, sizeof(at));
    d->found_count = 1;
    return 0;
}

/* Fills d->found for the node's next address. For a host name it starts a lookup instead. */
static int find_next(struct dial *d, struct err *err)
{
    const char *text = d->addresses[d->next++];
    unsigned ms = d->next < d->address_count ? DIAL_EARLY_MS : DIAL_RESOLVE_MS;
    struct address a;
    d->found_next = d->found_count = 0;
    TRY(address_read(text, &a, err));

    if (d->uses_proxy) {
        if (!http_proxy_covers(d->proxy, text))
            return 0;
        if (d->proxy->vsock_port != 0)
            return find_vsock(d, err);
        text = d->proxy->address;
        TRY(address_read(text, &a, err));
    }

    if (!a.is_name) {
        d->found_count = 1;
        return address_parse(text, &d->found[0]);
    }

    d->resolving_ms = uv_now(d->loop);
    int rc = resolve_start(d->loop, a.host, a.port, ms, on_resolved, d, &d->resolve);
    if (rc != 0)
        return err_set(err, rc, "host name '%s': %s", a.host, err_advice_text(rc));
    return 0;
}

static unsigned attempt_ms(const struct dial *d)
{
    bool is_last = d->found_next == d->found_count && d->next == d->address_count;
    return is_last ? DIAL_HANDSHAKE_MS : DIAL_EARLY_MS;
}

static void on_tunnel(void *arg, int fd, const struct err *err)
{
    struct dial *d = arg;
    struct err why = {0};
    d->tunnel = NULL;

    int rc;
    if (err != NULL)
        rc = err->code;
    else
        rc = conn_adopt(d->loop, fd, d->tls, attempt_ms(d), &conn_events, d, &d->conn);
    if (rc == 0)
        return;

    (void)err_set(&why, rc, "%s", err != NULL ? err->text : "the tunnel was lost immediately");
    note_failure(d, &why);
    advance(d);
}

static int connect_next(struct dial *d, struct err *err)
{
    const struct sockaddr_storage *to = &d->found[d->found_next++];
    const struct sockaddr *from = d->has_from ? (const struct sockaddr *)&d->from : NULL;
    const char *text = d->addresses[d->next - 1];
    if (d->has_from && d->from.ss_family != to->ss_family)
        return err_set(err, ERR_UNAVAILABLE, "%s and the source address use different IP versions", text);

    uv_update_time(d->loop);
    d->connecting_ms = uv_now(d->loop);
    if (d->uses_proxy) {
        const struct tunnel_order order = {(const struct sockaddr *)to, from, d->proxy->credentials, text,
                                           attempt_ms(d)};
        return tunnel_start(d->loop, &order, on_tunnel, d, &d->tunnel, err);
    }
    int rc = conn_dial(d->loop, (const struct sockaddr *)to, from, d->tls, attempt_ms(d), &conn_events, d, &d->conn);
    if (rc != 0)
        return err_set(err, rc, "cannot dial %s: %s", text, err_advice_text(rc));
    return 0;
}

/* The code of the direct attempt stays, unless the proxy led to a peer whose certificate was refused. */
static void add_proxy_failure(struct dial *d)
{
    const struct err direct = d->why, *more = &d->proxy_why;
    bool has_met_peer = more->code == ERR_TLS || more->code == ERR_IDENTITY || more->code == ERR_CLOCK;
    if (more->code != 0)
        (void)err_set(&d->why, has_met_peer ? more->code : direct.code, "%s; %s", direct.text, more->text);
}

/* Starts an attempt at the next usable address. If none is left, d->why says why. */
static int dial_next(struct dial *d)
{
    while (d->found_next < d->found_count || d->next < d->address_count) {
        struct err err = {0};
        int rc;
        if (d->found_next < d->found_count)
            rc = connect_next(d, &err);
        else
            rc = find_next(d, &err);

        if (rc != 0)
            note_failure(d, &err);
        else if (d->conn != NULL || d->resolve != NULL || d->tunnel != NULL)
            return 0;
    }

    if (d->why.code == 0)
        err_set(&d->why, ERR_UNAVAILABLE, "%s has no address", d->name);

    /* On a host that is known to need no proxy, it is the node that is down. */
    bool needs_no_proxy = d->proxy != NULL && d->proxy->works_without && !d->proxy->has_worked;
    if (d->is_direct)
        dial_stop_rival(d);
    if (d->rival != NULL || (!needs_no_proxy && try_proxy(d)))
        return 0;

    dial_stop_timer(d);
    add_proxy_failure(d);
    return d->why.code;
}

void dial_report_ready(struct dial *d)
{
    on_ready(d->conn, d);
}

/* ---- the environment's proxy */

void dial_take_connection(struct dial *d, struct dial *from)
{
    static const struct conn_events no_events = {.on_message = NULL};
    if (d->conn != NULL) {
        conn_hand_over(d->conn, &no_events, NULL);
        conn_abort(d->conn, ERR_CLOSED, "no longer needed");
    }

    d->lookup_ms = dial_lookup_ms(d);
    resolve_free(d->resolve);
    d->resolve = NULL;

    d->conn = from->conn;
    d->next = from->next;
    d->connecting_ms = from->connecting_ms;
    d->handshake_ms = from->handshake_ms;
    d->uses_proxy = from->uses_proxy;
    d->why = (struct err){0};
    conn_hand_over(d->conn, &conn_events, d);
    dial_free(from);
}

static bool is_direct(const struct dial *d)
{
    return d->is_direct || (d->conn != NULL && conn_was_reached(d->conn));
}

/* A direct connection is preferred even if it is slower, because the node then sees this host's own address. */
static void on_proxy_ready(void *arg, struct conn *c, const struct tls_peer *)
{
    struct dial *d = arg, *rival = d->rival;
    if (d->conn != NULL && conn_was_reached(d->conn)) {
        dial_stop_rival(d);
        return;
    }

    d->rival = NULL;
    dial_take_connection(d, rival);
    on_ready(c, d);
}

static void on_proxy_close(void *arg, const struct err *why)
{
    struct dial *d = arg;
    d->proxy_why = *why;
    d->was_turned_away = d->was_turned_away || (d->rival->was_turned_away && d->proxy->has_worked);
    dial_stop_rival(d);
    if (d->conn == NULL && d->resolve == NULL)
        advance(d);
}

/* Returns true if it has started a rival. */
static bool try_proxy(struct dial *d)
{
    static const struct dial_events events = {.on_ready = on_proxy_ready, .on_close = on_proxy_close};
    if (d->proxy == NULL)
        return false;

    bool is_covered = false;
    for (size_t i = 0; i < d->address_count; i++)
        is_covered = is_covered || http_proxy_covers(d->proxy, d->addresses[i]);
    if (!is_covered || d->uses_proxy || d->has_tried_proxy || is_direct(d))
        return false;

    d->has_tried_proxy = true;
    d->proxy_why = d->proxy->unusable;
    d->rival = d->proxy_why.code == 0 ? dial_copy_target(d) : NULL;
    if (d->rival == NULL)
        return false;

    d->rival->events = &events;
    d->rival->arg = d;
    d->rival->uses_proxy = true;
    if (dial_next(d->rival) == 0)
        return true;

    d->proxy_why = d->rival->why;
    dial_stop_rival(d);
    return false;
}

static void on_head_start_over(struct dial *d)
{
    (void)try_proxy(d);
}

int dial_connect(struct dial *d)
{
    const struct http_proxy *p = d->proxy;
    d->uses_proxy = p != NULL && p->is_required;
    if (p != NULL && !p->is_required) {
        unsigned head_start_ms = p->has_worked ? 0 : DIAL_HEAD_START_MS;
        if (p->works_without && !p->has_worked)
            head_start_ms = DIAL_LONG_HEAD_START_MS;
        (void)dial_start_timer(d, head_start_ms, on_head_start_over);
    }
    return dial_next(d);
}
