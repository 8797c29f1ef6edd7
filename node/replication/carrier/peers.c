/* peers: whom the carrier connects to, and the calls to them. */
#include "common/net/identity.h"
#include "node/replication/carrier/inside.h"
#include "proto/frame.h"
#include <stdlib.h>
#include <string.h>

#define RECONNECT_MIN_MS 100u
#define RECONNECT_MAX_MS 10000u
#define DIAL_MS 5000
#define RESOLVE_MS 10000
#define MISSES_MAX 4u /* deadlines in a row that end a connection which is only half there */

/* ---- calls */

static void call_end(struct peer *p, struct call *k, struct bytes record, int code, const char *why)
{
    struct err err = {.code = 0};
    if (code != 0)
        (void)err_set(&err, code, "%s: %s", p->address, why);
    k->state = k->out.queued ? CALL_LATE : CALL_IDLE;
    if (k->state == CALL_IDLE)
        buf_done(&k->out.bytes);
    k->done(k->arg, record, code != 0 ? &err : NULL);
}

void peer_calls_end(struct peer *p, int code, const char *why)
{
    for (size_t i = 0; i < CALL_PLACES; i++)
        if (p->calls[i].state == CALL_ACTIVE)
            call_end(p, &p->calls[i], BYTES_NONE, code, why);
}

static struct call *call_place(struct peer *p)
{
    struct call *idle = NULL;
    size_t active = 0;
    for (size_t i = 0; i < CALL_PLACES; i++) {
        active += p->calls[i].state == CALL_ACTIVE;
        if (p->calls[i].state == CALL_IDLE)
            idle = &p->calls[i];
    }
    return active < CARRIER_CALLS_PER_PEER ? idle : NULL;
}

unsigned carrier_peer_level(const struct carrier *c, uint32_t peer)
{
    const struct peer *p = peer < c->peer_top ? c->peers[peer] : NULL;
    return p != NULL && p->up && p->link != NULL ? link_level(p->link) : 0;
}

int carrier_call(struct carrier *c, uint32_t peer, struct bytes record, unsigned deadline_ms,
                 void (*done)(void *arg, struct bytes record, const struct err *err), void *arg)
{
    struct peer *p = peer < CARRIER_PEERS_MAX ? c->peers[peer] : NULL;
    if (c->stopping || p == NULL || !p->up || p->hung_up)
        return ERR_UNAVAILABLE;
    if (record.len == 0 || record.len > RECORD_PEER_MAX)
        return ERR_TOO_LONG;
    struct call *k = call_place(p);
    if (k == NULL)
        return ERR_FULL;
    TRY(link_frame(&k->out, ++p->calls_made, record));
    uv_update_time(c->box.async.loop);
    k->state = CALL_ACTIVE;
    k->number = p->calls_made;
    k->until_ms = carrier_now(c) + deadline_ms;
    k->done = done;
    k->arg = arg;
    count_sent(c, &k->out);
    (void)link_send(p->link, &k->out);
    carrier_plan_by(c, k->until_ms);
    return 0;
}

/* ---- peers: what their links report */

/* The next address that its name has at once; then after a random part of the pause, at least half of it, which doubles
 * until a connection stands. */
static void peer_again(struct peer *p)
{
    uint32_t chance = 0;
    if (p->found_next < p->found_count) {
        p->try_ms = carrier_now(p->carrier);
        return;
    }
    if (p->carrier->rng.fill(p->carrier->rng.arg, (uint8_t *)&chance, sizeof(chance)) != 0)
        chance = 0;
    p->try_ms = carrier_now(p->carrier) + p->pause_ms / 2 + chance % (p->pause_ms / 2 + 1);
    p->pause_ms = p->pause_ms * 2 < RECONNECT_MAX_MS ? p->pause_ms * 2 : RECONNECT_MAX_MS;
}

/* Numbers begin anew nowhere, so what was not asked on this connection is seen at once; and each is answered once. */
static bool on_peer_begins(void *arg, uint64_t number, [[maybe_unused]] size_t len)
{
    struct peer *p = arg;
    if (number > p->calls_before && number <= p->calls_made && ++p->answers <= p->calls_made - p->calls_before)
        return true;
    link_end(p->link, ERR_ORDER, "an answer that was not asked for");
    return false;
}

static void on_peer_opened(void *arg)
{
    struct peer *p = arg;
    if (p->hung_up)
        return;
    p->up = true;
    p->found_next = p->found_count = 0; /* the next connection looks anew */
    p->misses = 0;
    p->pause_ms = RECONNECT_MIN_MS;
    p->carrier->h.connected(p->carrier->h.arg, p->number, true);
}

static bool on_peer_record(void *arg, uint64_t number, struct bytes record)
{
    struct peer *p = arg;
    count_received(p->carrier, record);
    for (size_t i = 0; i < CALL_PLACES; i++)
        if (p->calls[i].state == CALL_ACTIVE && p->calls[i].number == number) {
            p->misses = 0;
            if (p->calls[i].out.queued && !link_leaves(p->link, &p->calls[i].out))
                link_end(p->link, ERR_ORDER, "an answer before its question was sent");
            else
                call_end(p, &p->calls[i], record, 0, NULL);
            break;
        }
    return true; /* an answer that nobody waits for any more is dropped */
}

static void on_peer_sent(void *, struct link_out *out)
{
    struct call *k = (struct call *)(void *)out;
    buf_done(&out->bytes);
    if (k->state == CALL_LATE)
        k->state = CALL_IDLE;
}

static void on_peer_ended(void *arg, [[maybe_unused]] int code, const char *why)
{
    struct peer *p = arg;
    struct carrier *c = p->carrier;
    bool was_up = p->up;
    p->link = NULL;
    p->up = false;
    if (!was_up && !p->hung_up)
        c->counts.refused_there++;
    if (p->address[0] != '\0' && !p->hung_up)
        peer_again(p);
    p->hung_up = false;
    for (size_t i = 0; i < CALL_PLACES; i++) {
        struct call *k = &p->calls[i];
        if (k->state == CALL_ACTIVE)
            call_end(p, k, BYTES_NONE, ERR_CLOSED, why);
        else if (k->state == CALL_LATE) {
            k->state = CALL_IDLE;
            buf_done(&k->out.bytes);
        }
    }
    if (was_up && !c->stopping)
        c->h.connected(c->h.arg, p->number, false);
}

static const struct link_handlers peer_handlers = {on_peer_opened, on_peer_begins, on_peer_record, on_peer_sent,
                                                   on_peer_ended};

/* ---- peers: dialing */

/* Takes the stream. */
static int link_up(struct peer *p, nng_stream *s)
{
    struct carrier *c = p->carrier;
    struct tls_context *tls = NULL;
    int rc = tls_context_toward(c->tls, buf_view(&p->identity), &tls, NULL);
    if (rc != 0) {
        nng_stream_close(s);
        nng_stream_free(s);
        return rc;
    }
    rc = link_new(&c->box, s, tls, &c->times, &peer_handlers, p, &p->link);
    tls_context_unref(tls);
    return rc;
}

static void on_dialled(void *arg)
{
    struct peer *p = arg;
    struct carrier *c = p->carrier;
    int rc = nng_aio_result(p->aio);
    nng_stream *s = rc == 0 ? nng_aio_get_output(p->aio, 0) : NULL;
    nng_stream_dialer_free(p->dialer);
    p->dialer = NULL;
    if (s != NULL && (p->stale || c->stopping)) {
        nng_stream_close(s);
        nng_stream_free(s);
        s = NULL;
    } else if (s == NULL || link_up(p, s) != 0)
        peer_again(p);
    p->calls_before = p->calls_made;
    p->answers = 0;
    if (p->stale)
        p->try_ms = carrier_now(c);
    p->stale = false;
}

static int dial_start(struct peer *p, const struct sockaddr_storage *to, struct err *err)
{
    char url[URL_MAX] = SCHEME;
    address_text(to, url + strlen(url));
    int rc = nng_stream_dialer_alloc(&p->dialer, url);
    if (rc == 0 && (rc = nng_stream_dialer_set_bool(p->dialer, NNG_OPT_TCP_NODELAY, true)) != 0) {
        nng_stream_dialer_free(p->dialer);
        p->dialer = NULL;
    }
    if (rc == 0) {
        nng_aio_set_timeout(p->aio, DIAL_MS);
        nng_stream_dialer_dial(p->dialer, p->aio);
    }
    return rc != 0 ? carrier_failed(err, rc, p->address) : 0;
}

static void dial_next(struct peer *p)
{
    if (dial_start(p, &p->found[p->found_next++], NULL) != 0)
        peer_again(p); /* no memory */
    else
        p->carrier->counts.dialled++;
}

static void on_resolved(void *arg, const struct sockaddr_storage *found, size_t count, const struct err *)
{
    struct peer *p = arg;
    memcpy(p->found, found, count * sizeof(*found));
    p->found_count = count;
    resolve_free(p->resolve);
    p->resolve = NULL;
    if (count > 0)
        dial_next(p);
    else
        peer_again(p);
    carrier_plan(p->carrier);
}

static void peer_dial(struct peer *p)
{
    struct address a;
    if (p->found_next < p->found_count) {
        dial_next(p);
        return;
    }
    p->found_next = p->found_count = 0;
    int rc = carrier_address(p->address, &a, NULL);
    if (rc == 0 && a.is_name)
        rc = resolve_start(p->carrier->box.async.loop, a.host, a.port, RESOLVE_MS, on_resolved, p, &p->resolve);
    else if (rc == 0 && (rc = address_parse(p->address, &p->found[0])) == 0) {
        p->found_count = 1;
        dial_next(p);
    }
    if (rc != 0)
        peer_again(p); /* no memory, or too many names are asked for */
}

/* What is there or on its way ends; what comes next is dialled when that is over. */
void peer_hang_up(struct peer *p)
{
    if (p->link != NULL) {
        p->hung_up = true;
        link_end(p->link, ERR_CLOSED, "hung up");
    }
    if (p->dialer != NULL) {
        p->stale = true;
        nng_aio_cancel(p->aio);
    }
    resolve_free(p->resolve);
    p->resolve = NULL;
    p->found_next = p->found_count = 0;
}

static int peer_new(struct carrier *c, uint32_t number, struct err *err)
{
    struct peer *p = calloc(1, sizeof(*p));
    if (p == NULL)
        return err_nomem(err);
    p->carrier = c;
    p->number = number;
    p->on_dialled = (struct mail){.on = on_dialled, .arg = p, .box = &c->box};
    buf_init(&p->identity, IDENTITY_CERT_MAX);
    if (nng_aio_alloc(&p->aio, mail_callback, &p->on_dialled) != 0) {
        free(p);
        return err_nomem(err);
    }
    c->peers[number] = p;
    c->peer_top = number >= c->peer_top ? number + 1 : c->peer_top;
    return 0;
}

static int peer_set(struct carrier *c, uint32_t number, const char *address, struct buf *der, struct err *err)
{
    if (c->peers[number] == NULL)
        TRY(peer_new(c, number, err));
    struct peer *p = c->peers[number];
    peer_hang_up(p);
    strcpy(p->address, address);
    buf_done(&p->identity);
    p->identity = *der;
    p->pause_ms = RECONNECT_MIN_MS;
    p->try_ms = carrier_now(c);
    carrier_plan(c);
    return 0;
}

int carrier_peer(struct carrier *c, uint32_t peer, const char *address, struct bytes identity, struct err *err)
{
    struct address checked;
    struct buf der;
    uint8_t key_hash[HASH_LEN];
    if (c->stopping || peer >= CARRIER_PEERS_MAX)
        return err_set(err, ERR_FULL, "peer %u: at most %u", peer, CARRIER_PEERS_MAX);
    struct peer *p = c->peers[peer];
    if (address == NULL) {
        if (p != NULL) {
            peer_hang_up(p);
            p->address[0] = '\0';
        }
        return 0;
    }
    TRY(carrier_address(address, &checked, err));
    if (p != NULL && str_equal(p->address, address) && bytes_equal(buf_view(&p->identity), identity))
        return 0;
    if (identity_cert_key_hash(identity, key_hash) != 0)
        return err_set(err, ERR_TLS, "%s: its identity is not a certificate", address);
    buf_init(&der, IDENTITY_CERT_MAX);
    buf_put(&der, identity);
    int rc = buf_ok(&der) ? peer_set(c, peer, address, &der, err) : err_nomem(err);
    if (rc != 0)
        buf_done(&der);
    return rc;
}

/* A connection on which nothing comes back any more is ended, so that another is tried. */
void peer_check(struct peer *p, uint64_t now)
{
    for (size_t i = 0; i < CALL_PLACES; i++)
        if (p->calls[i].state == CALL_ACTIVE && p->calls[i].until_ms <= now) {
            p->misses++;
            call_end(p, &p->calls[i], BYTES_NONE, ERR_DEADLINE, "no answer in time");
        }
    if (p->link != NULL && p->misses >= MISSES_MAX) {
        p->misses = 0;
        link_end(p->link, ERR_CLOSED, "no answers");
    }
    if (p->link != NULL)
        link_watch(p->link);
    if (peer_is_idle(p) && p->try_ms <= now)
        peer_dial(p);
}
