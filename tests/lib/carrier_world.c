/* carrier_world: the parties with their identities and leaves, the nodes on one loop, and the peer without rules. */
#include "tests/lib/carrier_world.h"
#include "common/base/clock.h"
#include "common/base/secret.h"
#include "common/net/identity.h"
#include "common/net/tls.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

#define HOUR_MS 3600000u

char AT[4][32];

static void choose_addresses(void)
{
    for (int i = 1; i < 4; i++)
        (void)snprintf(AT[i], sizeof(AT[i]), "127.41.12.%d:%d", i, 20000 + (int)getpid() % 10000);
}

/* ---- who there is */

static uint64_t now_ms(void)
{
    struct clock c = clock_system();
    return c.now_ms(c.arg);
}

static void make_leaf(struct party *p, uint64_t from, uint64_t to, struct party_leaf *ret)
{
    struct err err = {.code = 0};
    struct buf spki, der;
    void *key = NULL;
    assert_int_equal(identity_key_new(&key), 0);
    assert_int_equal(identity_spki(key, &spki), 0);
    if (identity_leaf(p->key, buf_view(&p->der), buf_view(&spki), p->name, AT[1], false, from, to, &der, &err) != 0)
        fail_msg("%s", err.text);
    buf_done(&spki);
    ret->der = der;
    ret->key = key;
}

static void drop_leaf(struct party_leaf *l)
{
    buf_done(&l->der);
    identity_key_free(l->key);
}

struct party parties[NODES];

static void make_party(struct party *p, const char *name)
{
    struct err err = {.code = 0};
    uint64_t now = now_ms();
    (void)snprintf(p->name, sizeof(p->name), "%s", name);
    assert_int_equal(identity_key_new(&p->key), 0);
    if (identity_self_signed(p->key, name, now - 48 * HOUR_MS, now + 48 * HOUR_MS, &p->der, &err) != 0)
        fail_msg("%s", err.text);
    make_leaf(p, now - HOUR_MS, now + HOUR_MS, &p->valid);
    make_leaf(p, now - 24 * HOUR_MS, now - HOUR_MS, &p->expired);
}

static struct bytes identities[NODES];
struct carrier_anchors members = {identities, OUTSIDER}, only_f = {&identities[F], 1};

int make_parties(void **state)
{
    static const char *const names[NODES] = {"a", "b", "c", "d", "e", "f", "x"};
    struct err err = {.code = 0};
    (void)state;
    choose_addresses();
    if (secret_setup(&err) != 0)
        fail_msg("%s", err.text);
    for (int i = 0; i < NODES; i++) {
        make_party(&parties[i], names[i]);
        identities[i] = buf_view(&parties[i].der);
    }
    return 0;
}

int drop_parties(void **state)
{
    (void)state;
    for (int i = 0; i < NODES; i++) {
        struct party *p = &parties[i];
        identity_key_free(p->key);
        buf_done(&p->der);
        drop_leaf(&p->valid);
        drop_leaf(&p->expired);
    }
    return 0;
}

struct carrier_identity fresh(int who)
{
    return (struct carrier_identity){buf_view(&parties[who].valid.der), parties[who].valid.key};
}

struct carrier_identity expired(int who)
{
    return (struct carrier_identity){buf_view(&parties[who].expired.der), parties[who].expired.key};
}

/* ---- nodes on one loop */

uv_loop_t loop;
uv_timer_t guard;
bool guard_fired;
static uv_async_t wake; /* from nng's threads */

static void on_wake(uv_async_t *a)
{
    (void)a;
}

void on_guard(uv_timer_t *t)
{
    (void)t;
    guard_fired = true;
}

void setup_loop(void)
{
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_timer_init(&loop, &guard), 0);
    uv_unref((uv_handle_t *)&guard);
    assert_int_equal(uv_async_init(&loop, &wake, on_wake), 0);
    uv_unref((uv_handle_t *)&wake);
}

void close_loop(void)
{
    uv_close((uv_handle_t *)&guard, NULL);
    uv_close((uv_handle_t *)&wake, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

uint8_t big[RECORD_PEER_MAX];

static void hold(struct node *n, uint64_t request)
{
    assert_true(n->held_count < CARRIER_CONTEXTS);
    n->held[n->held_count++] = request;
    if (n->held_count > n->held_most)
        n->held_most = n->held_count;
}

/* Whoever asks is a member of its own, but where a test is about that. */
void on_request(void *arg, uint64_t guest, uint64_t request, struct bytes record)
{
    struct node *n = arg;
    carrier_guest_is(n->c, guest, n->members > 0 ? n->members : (uint32_t)guest);
    n->requests++;
    memcpy(n->first, record.p, record.len < sizeof(n->first) ? record.len : sizeof(n->first));
    if (record.len == 3 && memcmp(record.p, "big", 3) == 0)
        carrier_answer(n->c, request, BYTES(big, sizeof(big)));
    else if (!n->holds)
        carrier_answer(n->c, request, record);
    else
        hold(n, request);
}

void on_connected(void *arg, uint32_t peer, bool up)
{
    struct node *n = arg;
    assert_true(n->up[peer] != up);
    n->up[peer] = up;
    n->ups += up;
    n->downs += !up;
}

const struct carrier_limits patient = {10 * GUARD_MS, 10 * GUARD_MS, 10 * GUARD_MS, 10 * GUARD_MS,
                                       256,           64u << 20,     64u << 20};

void start_as(struct node *n, int who, const char *listen, struct carrier_identity id, struct carrier_anchors anchors)
{
    struct err err = {.code = 0};
    struct carrier_handlers h = {.request = on_request, .connected = on_connected, .arg = n};
    *n = (struct node){.who = who};
    if (carrier_start(&loop, listen, &id, anchors, &h, &n->c, &err) != 0)
        fail_msg("%s", err.text);
    carrier_limit(n->c, &patient);
}

void start(struct node *n, int who, const char *listen)
{
    start_as(n, who, listen, fresh(who), members);
}

void on_stopped(void *arg)
{
    ((struct node *)arg)->stopped = true;
}

void stop(struct node *n)
{
    carrier_stop(n->c, on_stopped, n);
    WAIT(n->stopped);
}

void peer(struct node *n, uint32_t number, const char *address, int who)
{
    struct err err = {.code = 0};
    if (carrier_peer(n->c, number, address, address == NULL ? BYTES_NONE : buf_view(&parties[who].der), &err) != 0)
        fail_msg("%s", err.text);
}

void on_done(void *arg, struct bytes record, const struct err *err)
{
    struct result *r = arg;
    r->done++;
    r->code = err != NULL ? err->code : 0;
    r->len = record.len;
    r->same = r->expect != NULL && record.len > 0 && memcmp(record.p, r->expect, record.len) == 0;
    if (record.len > 0)
        memcpy(r->first, record.p, record.len < sizeof(r->first) ? record.len : sizeof(r->first));
}

void call(struct node *n, uint32_t number, struct bytes record, unsigned deadline_ms, struct result *r)
{
    int rc = carrier_call(n->c, number, record, deadline_ms, on_done, r);
    if (rc != 0)
        fail_msg("call: %s", err_name(rc));
}

void expect_echo(struct node *n, uint32_t number, const char *text)
{
    struct result r = {.expect = (const uint8_t *)text};
    call(n, number, bytes_str(text), LONG_MS, &r);
    assert_int_equal(r.done, 0); /* never from inside */
    WAIT(r.done);
    assert_int_equal(r.code, 0);
    assert_int_equal(r.len, strlen(text));
    assert_true(r.same);
}

void answer_held(struct node *n, const char *text)
{
    uint64_t request = n->held[0];
    n->held_count--;
    memmove(n->held, n->held + 1, n->held_count * sizeof(*n->held));
    carrier_answer(n->c, request, bytes_str(text));
}

uint64_t refusals(const struct node *a, const struct node *b)
{
    struct carrier_counts x, y;
    carrier_counts(a->c, &x);
    carrier_counts(b->c, &y);
    return x.refused_here + y.refused_there;
}

uint64_t arriving(const struct node *n)
{
    struct carrier_counts x;
    carrier_counts(n->c, &x);
    return x.arriving;
}

uint64_t accepted(const struct node *n)
{
    struct carrier_counts x;
    carrier_counts(n->c, &x);
    return x.accepted;
}

uint64_t guests(const struct node *n)
{
    struct carrier_counts x;
    carrier_counts(n->c, &x);
    return x.guests;
}

uint64_t strangers(const struct node *n)
{
    struct carrier_counts x;
    carrier_counts(n->c, &x);
    return x.strangers;
}

void wait_refusals(const struct node *listener, const struct node *caller, unsigned more)
{
    uint64_t from = refusals(listener, caller);
    WAIT(refusals(listener, caller) >= from + more);
}

void wait_nobody(const struct node *n, uint64_t since)
{
    WAIT(accepted(n) == since && guests(n) == 0);
}

/* ---- a peer that keeps to no rule */

static void on_raw(void *arg)
{
    struct raw *r = arg;
    atomic_store(&r->ready, true);
    (void)uv_async_send(&wake);
}

static int raw_wait(struct raw *r)
{
    WAIT(atomic_load(&r->ready));
    atomic_store(&r->ready, false);
    return nng_aio_result(r->aio);
}

static void raw_flush(struct raw *r)
{
    for (struct bytes out = tls_outgoing(r->tls); out.len > 0; out = tls_outgoing(r->tls)) {
        nng_iov iov = {.iov_buf = (void *)(uintptr_t)out.p, .iov_len = out.len};
        assert_int_equal(nng_aio_set_iov(r->aio, 1, &iov), 0);
        nng_stream_send(r->stream, r->aio);
        assert_int_equal(raw_wait(r), 0);
        tls_sent(r->tls, nng_aio_count(r->aio));
    }
}

static void raw_feed(struct raw *r)
{
    uint8_t in[4096];
    nng_iov iov = {.iov_buf = in, .iov_len = sizeof(in)};
    assert_int_equal(nng_aio_set_iov(r->aio, 1, &iov), 0);
    nng_stream_recv(r->stream, r->aio);
    assert_int_equal(raw_wait(r), 0);
    assert_int_equal(tls_feed(r->tls, BYTES(in, nng_aio_count(r->aio)), NULL), 0);
}

/* Waits for the connection that is being dialled or accepted, and completes the handshake. */
static void raw_connect(struct raw *r, int who)
{
    assert_int_equal(raw_wait(r), 0);
    r->stream = nng_aio_get_output(r->aio, 0);

    const struct carrier_identity me = fresh(who);
    const struct tls_settings settings = {.server = r->listener != NULL,
                                          .leaf_der = me.der,
                                          .leaf_key = me.key,
                                          .anchors = members.der,
                                          .anchor_count = members.count};
    struct tls_context *context = NULL;
    assert_int_equal(tls_context_new(&settings, &context, NULL), 0);
    assert_int_equal(tls_new(context, &r->tls), 0);
    tls_context_unref(context);

    assert_int_equal(tls_feed(r->tls, BYTES_NONE, NULL), 0);
    for (raw_flush(r); !tls_ready(r->tls); raw_flush(r))
        raw_feed(r);
}

static void raw_init(struct raw *r)
{
    *r = (struct raw){.stream = NULL};
    assert_int_equal(nng_aio_alloc(&r->aio, on_raw, r), 0);
    nng_aio_set_timeout(r->aio, LONG_MS);
}

void raw_open(struct raw *r)
{
    char url[64];
    raw_init(r);
    (void)snprintf(url, sizeof(url), "tcp://%s", AT[1]);
    assert_int_equal(nng_stream_dialer_alloc(&r->dialer, url), 0);
    nng_stream_dialer_dial(r->dialer, r->aio);
    raw_connect(r, B);
}

void raw_listen(struct raw *r)
{
    char url[64];
    raw_init(r);
    (void)snprintf(url, sizeof(url), "tcp://%s", AT[1]);
    assert_int_equal(nng_stream_listener_alloc(&r->listener, url), 0);
    assert_int_equal(nng_stream_listener_listen(r->listener), 0);
}

void raw_accept(struct raw *r, struct node *b)
{
    nng_stream_listener_accept(r->listener, r->aio);
    raw_connect(r, A);
    raw_send(r, bytes_str(PREFACE));
    WAIT(b->up[0]);
}

void raw_send(struct raw *r, struct bytes what)
{
    assert_int_equal(tls_write(r->tls, what, NULL), 0);
    raw_flush(r);
}

void raw_record(struct raw *r, uint64_t number, size_t len, const char *text)
{
    struct buf b;
    buf_init(&b, 128);
    buf_u32be(&b, (uint32_t)len);
    buf_u64be(&b, number);
    buf_str(&b, text);
    raw_send(r, buf_view(&b));
    buf_done(&b);
}

void raw_take(struct raw *r, size_t len)
{
    uint8_t in[64];
    for (size_t got = 0, count = 0; got < len; got += count) {
        assert_int_equal(tls_read(r->tls, in, len - got, &count, NULL), 0);
        if (count == 0)
            raw_feed(r);
    }
}

void raw_close(struct raw *r)
{
    nng_stream_close(r->stream);
    nng_stream_free(r->stream);
    r->stream = NULL;
    tls_free(r->tls);
    r->tls = NULL;
}

void raw_done(struct raw *r)
{
    if (r->stream != NULL)
        raw_close(r);
    if (r->dialer != NULL)
        nng_stream_dialer_free(r->dialer);
    if (r->listener != NULL)
        nng_stream_listener_free(r->listener);
    nng_aio_free(r->aio);
}
