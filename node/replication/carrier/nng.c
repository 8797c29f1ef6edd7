/* nng: the carrier: its listener, its times, its start and stop.
 *
 * Why not nng 1.5.2's sockets: REQ/REP over tls+tcp hangs for ever in about one of ten
 * connections that end within a message. tlstran_pipe_send_cb and _recv_cb ask for the rest on
 * an aio that the closing pipe has closed, nni_aio_begin refuses without a callback, and the one
 * thread that reaps pipes waits for that message (req0_pipe_stop, nni_task_wait). Then no pipe
 * ends, nothing is redialled and nng_close does not return. A dying peer is enough, so neither
 * an order of closing nor shutdown(2) avoids it. Streams have no pipes.
 *
 * Its other faults, and how they are avoided:
 * - Use after free when sockets and their dialers and listeners close (nng issues 1610, 1657,
 *   1658): a stream's dialer lives for one attempt and is freed when that has completed; the
 *   listener is freed once, after its last accept has completed.
 * - A stream forgets what is asked of it after its end: see link.c.
 * - A dialer gives up silently after some errors: peers.c retries by itself. Deadlines are the
 *   loop's, except DIAL_MS for TCP.
 *
 * TLS is ours, not nng's: that would be a second stack (mbedTLS), without TLS 1.3 on Debian 12,
 * with far slower handshakes, and with a copy of the leaf's key outside locked memory. */
#include "node/replication/carrier/nng.h"
#include "node/replication/carrier/inside.h"
#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define ACCEPT_AGAIN_MS 100u /* after an error: no descriptors, no memory */
#define STOP_MS 5000u        /* how long a stop waits for nng to give everything back */
#define STOP_TURNS 20u

/* ---- the listener */

static void accept_start(struct carrier *c)
{
    c->accepting = true;
    c->accept_ms = 0;
    nng_stream_listener_accept(c->listener, c->accept);
}

static void on_accepted(void *arg)
{
    struct carrier *c = arg;
    int rc = nng_aio_result(c->accept);
    c->accepting = false;
    if (rc == 0)
        guest_new(c, nng_aio_get_output(c->accept, 0));
    if (c->stopping)
        return;
    if (rc == 0)
        accept_start(c);
    else
        c->accept_ms = carrier_now(c) + ACCEPT_AGAIN_MS;
}

static int listener_start(struct carrier *c, const char *address, struct err *err)
{
    char url[URL_MAX];
    struct address checked;
    TRY(carrier_address(address, &checked, err));
    (void)snprintf(url, sizeof(url), SCHEME "%s", address);
    c->sources = limits_new(UINT_MAX, UINT_MAX, 1); /* guests.c bounds their number */
    if (c->sources == NULL)
        return err_nomem(err);
    int rc = nng_stream_listener_alloc(&c->listener, url);
    if (rc != 0 || (rc = nng_stream_listener_set_bool(c->listener, NNG_OPT_TCP_NODELAY, true)) != 0 ||
        (rc = nng_stream_listener_set_bool(c->listener, NNG_OPT_TCP_KEEPALIVE, true)) != 0)
        return carrier_failed(err, rc, address);
    rc = nng_stream_listener_listen(c->listener);
    if (rc == NNG_EADDRINVAL) /* how it is written has been checked */
        return err_set(err, ERR_UNAVAILABLE, "no interface has the address %s yet", address);
    if (rc != 0 || (rc = nng_aio_alloc(&c->accept, mail_callback, &c->on_accepted)) != 0)
        return carrier_failed(err, rc, address);
    nng_aio_set_timeout(c->accept, NNG_DURATION_INFINITE);
    accept_start(c);
    return 0;
}

int carrier_renew(struct carrier *c, const struct carrier_identity *me, struct carrier_anchors anchors, struct err *err)
{
    if (c->stopping)
        return err_set(err, ERR_CLOSED, "stopping");
    if (anchors.count == 0)
        return err_set(err, ERR_TLS, "there is no identity to trust");
    const struct tls_settings s = {
        .server = true,
        .leaf_der = me->der,
        .leaf_key = me->key,
        .anchors = anchors.der,
        .anchor_count = anchors.count,
        .identity_count = anchors.count,
    };
    struct tls_context *next = NULL;
    TRY(tls_context_new(&s, &next, err));
    tls_context_unref(c->tls);
    c->tls = next;
    return 0;
}

/* ---- the loop */

static void stop_when_quiet(struct carrier *c);

static void on_time(uv_timer_t *t)
{
    struct carrier *c = t->data;
    uint64_t now = carrier_now(c);
    if (c->accept_ms != 0 && c->accept_ms <= now && !c->stopping)
        accept_start(c);
    for (size_t i = 0; i < c->peer_top; i++)
        if (c->peers[i] != NULL)
            peer_check(c->peers[i], now);
    for (struct guest *g = c->guests; g != NULL; g = g->next) /* a link ends later: the list stays */
        guest_check(g, now);
    stop_when_quiet(c);
    carrier_plan(c);
}

static void after_mail(void *arg)
{
    struct carrier *c = arg;
    if (c->over)
        return;
    stop_when_quiet(c);
    if (c->box.is_routine)
        carrier_plan_by(c, UINT64_MAX);
    else
        carrier_plan(c);
}

/* ---- start and stop */

/* Freeing an operation waits for its callback, which may still be waking the loop: so the mailbox goes last. */
static void carrier_free(struct carrier *c)
{
    for (size_t i = 0; i < c->peer_top; i++) {
        if (c->peers[i] == NULL)
            continue;
        nng_aio_free(c->peers[i]->aio);
        buf_done(&c->peers[i]->identity);
        free(c->peers[i]);
    }
    if (c->accept != NULL)
        nng_aio_free(c->accept);
    if (c->listener != NULL)
        nng_stream_listener_free(c->listener);
    tls_context_unref(c->tls);
    limits_free(c->sources);
    if (c->over)
        mailbox_done(&c->box);
    free(c);
}

static void on_closed(uv_handle_t *h)
{
    struct carrier *c = h->data;
    if (--c->open_handles > 0)
        return;
    void (*stopped)(void *arg) = c->stopped;
    void *arg = c->stopped_arg;
    if (!c->stuck)
        carrier_free(c);
    if (stopped != NULL)
        stopped(arg);
}

static void close_handles(struct carrier *c)
{
    c->over = true;
    mailbox_deafen(&c->box);
    uv_close((uv_handle_t *)&c->box.async, on_closed);
    uv_close((uv_handle_t *)&c->timer, on_closed);
}

void carrier_limit(struct carrier *c, const struct carrier_limits *l)
{
    c->limits = *l;
    c->times = (struct link_times){.open_ms = l->open_ms, .record_ms = l->record_ms, .send_ms = l->send_ms};
}

int carrier_start(uv_loop_t *loop, const char *listen, const struct carrier_identity *me,
                  struct carrier_anchors anchors, const struct carrier_handlers *h, struct carrier **ret,
                  struct err *err)
{
    struct carrier *c = calloc(1, sizeof(*c));
    if (c == NULL)
        return err_nomem(err);
    c->h = *h;
    c->rng = rng_system();
    c->queue_last = &c->queue;
    carrier_limit(c, &CARRIER_LIMITS);
    int rc = carrier_renew(c, me, anchors, err);
    if (rc == 0 && mailbox_init(&c->box, loop, after_mail, c) != 0)
        rc = err_set(err, ERR_NOMEM, "cannot register with the event loop");
    if (rc != 0) {
        carrier_free(c);
        return rc;
    }
    c->box.async.data = c;
    c->timer.data = c;
    c->on_accepted = (struct mail){.on = on_accepted, .arg = c, .box = &c->box};
    c->on_room = (struct mail){.on = guests_on_room, .arg = c, .box = &c->box};
    c->open_handles = 2;
    (void)uv_timer_init(loop, &c->timer);
    (void)uv_timer_start(&c->timer, on_time, 0, 0);
    if (listen != NULL && (rc = listener_start(c, listen, err)) != 0) {
        close_handles(c); /* the loop frees it */
        return rc;
    }
    *ret = c;
    return 0;
}

static bool is_quiet(const struct carrier *c)
{
    if (c->accepting || c->guests != NULL)
        return false;
    for (size_t i = 0; i < c->peer_top; i++)
        if (c->peers[i] != NULL && (c->peers[i]->link != NULL || c->peers[i]->dialer != NULL))
            return false;
    return true;
}

/* nng is given STOP_MS to complete what was cancelled. Should it not: what its threads may still touch stays, the calls
 * end all the same, and the process can end. */
static void stop_when_quiet(struct carrier *c)
{
    if (!c->stopping || c->over)
        return;
    c->stuck = !is_quiet(c);
    if (c->stuck && carrier_now(c) < c->stop_ms)
        return;
    if (c->stuck && c->stop_turns++ < STOP_TURNS) { /* the loop itself may have stood still: it reads its mail first */
        c->stop_ms = carrier_now(c) + 1;
        return;
    }
    for (size_t i = 0; i < c->peer_top; i++)
        if (c->peers[i] != NULL)
            peer_calls_end(c->peers[i], ERR_CLOSED, "this node is stopping");
    close_handles(c);
}

void carrier_stop(struct carrier *c, void (*stopped)(void *arg), void *arg)
{
    assert(!c->stopping);
    c->stopping = true;
    c->stopped = stopped;
    c->stopped_arg = arg;
    uv_update_time(c->box.async.loop);
    c->stop_ms = carrier_now(c) + STOP_MS;
    c->accept_ms = 0;
    for (size_t i = 0; i < c->peer_top; i++)
        if (c->peers[i] != NULL)
            peer_hang_up(c->peers[i]);
    for (struct guest *g = c->guests; g != NULL; g = g->next)
        guest_end(g, ERR_CLOSED, "this node is stopping");
    if (c->listener != NULL)
        nng_stream_listener_close(c->listener);
    mail_post(&c->on_room); /* stop_when_quiet is asked after every mail */
}

void carrier_counts(const struct carrier *c, struct carrier_counts *ret)
{
    *ret = c->counts;
    ret->guests = c->members + c->strangers;
    ret->strangers = c->strangers;
    ret->arriving = c->arriving;
}
