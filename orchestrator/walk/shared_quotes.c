/* shared_quotes: collects the members that wait for evidence, and keeps the quotes that were made for them. */
#include "orchestrator/walk/shared_quotes.h"
#include "orchestrator/walk/needed_evidence.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#define TOGETHER_MS 50 /* members that joined within this time were asked together */

struct made_quote {
    struct covered {
        uint64_t stage, slot;
        uint8_t nonce[NONCE_LEN], exporter[32];
        bool is_spent;
    } covered[BINDINGS_MAX];
    uint8_t bindings[BINDINGS_MAX][BIND_LEN];
    size_t count;
    bool is_for_walk;
    uint64_t started_ms;
    struct attest_result evidence;
    unsigned users; /* members that point to it */
    struct made_quote *next;
};

struct shared_quotes {
    uv_loop_t *loop;
    struct quoter *quoter;
    struct quote_member *members;
    struct made_quote *made;   /* newest first */
    struct made_quote *making; /* or NULL */
    struct quote *quote;       /* the quoter's request for `making` */
    uv_idle_t soon;
    uv_timer_t wait;
    bool has_polled, is_closing;
    unsigned open_handles;
};

/* ---- quotes that were made */

static void made_free(struct made_quote *q)
{
    if (q == NULL)
        return;
    attest_result_done(&q->evidence);
    wipe(q, sizeof(*q));
    free(q);
}

static struct covered *find_unspent(struct made_quote *q, const struct quote_member *m)
{
    for (size_t i = 0; i < q->count; i++)
        if (!q->covered[i].is_spent && q->covered[i].stage == m->fields.stage && q->covered[i].slot == m->fields.slot)
            return &q->covered[i];
    return NULL;
}

static bool is_useful(const struct shared_quotes *all, const struct made_quote *q)
{
    bool has_unspent = false;
    for (size_t i = 0; i < q->count; i++)
        has_unspent = has_unspent || !q->covered[i].is_spent;
    return has_unspent && uv_now(all->loop) - q->started_ms < NONCE_TTL_MS;
}

static void drop_useless(struct shared_quotes *all)
{
    for (struct made_quote **at = &all->made; *at != NULL;) {
        struct made_quote *q = *at;
        if (q->users > 0 || is_useful(all, q)) {
            at = &q->next;
            continue;
        }
        *at = q->next;
        made_free(q);
    }
}

/* The exporter shows whether a quote was made for the member's present connection. One that was not is given up, so
 * each member keeps at most one quote in memory. */
static bool reuse(struct shared_quotes *all, struct quote_member *m)
{
    for (struct made_quote *q = all->made; q != NULL; q = q->next) {
        struct covered *c = is_useful(all, q) ? find_unspent(q, m) : NULL;
        uint8_t exporter[32];
        if (c == NULL)
            continue;

        c->is_spent = tls_exporter(m->tls, c->nonce, exporter) != 0 || memcmp(exporter, c->exporter, 32) != 0;
        if (c->is_spent)
            continue;

        memcpy(m->fields.nonce, c->nonce, NONCE_LEN);
        m->quote = q;
        q->users++;
        return true;
    }
    return false;
}

/* ---- answers */

static void schedule(struct shared_quotes *all);

static bool needs_list(const struct made_quote *q)
{
    return q->count > 1 || q->is_for_walk;
}

/* `done` may make any member leave, so the callers start their search again afterwards. */
static void answer(struct quote_member *m, const struct err *why)
{
    static const struct attest_result none;
    const struct made_quote *q = m->quote;
    m->state = MEMBER_ANSWERED;
    m->evidence = q != NULL ? &q->evidence : &none;
    m->bindings = q != NULL && needs_list(q) ? BYTES(q->bindings, q->count * BIND_LEN) : BYTES_NONE;
    m->done(m->arg, why);
}

static void finish_quote(struct shared_quotes *all, const struct err *why)
{
    struct made_quote *q = all->making;
    all->making = NULL;
    all->quote = NULL;
    if (why != NULL)
        q->count = 0; /* so that it is never reused */
    q->next = all->made;
    all->made = q;

    for (struct quote_member *m = all->members; m != NULL;) {
        if (m->state != MEMBER_QUOTING) {
            m = m->next;
            continue;
        }
        answer(m, why);
        m = all->members;
    }
    schedule(all);
}

static int copy_evidence(const struct attest_result *from, struct attest_result *to)
{
    for (size_t i = 0; i < from->count; i++) {
        struct attest_made *made = &to->at[to->count++];
        made->format = from->at[i].format;
        buf_init(&made->data, from->at[i].data.len);
        buf_put(&made->data, buf_view(&from->at[i].data));
        if (!buf_ok(&made->data))
            return ERR_NOMEM;
    }
    return 0;
}

static void on_quote(void *arg, const struct attest_result *result, const struct err *why)
{
    struct shared_quotes *all = arg;
    struct err err = {0};
    if (why != NULL)
        err = *why;
    else if (copy_evidence(result, &all->making->evidence) != 0)
        err_nomem(&err);
    finish_quote(all, err.code != 0 ? &err : NULL);
}

/* ---- a new quote */

static int add_binding(struct made_quote *q, struct quote_member *m, struct attest_order *order)
{
    struct covered *c = &q->covered[q->count];
    m->state = MEMBER_QUOTING;
    m->quote = q;
    q->users++;

    memcpy(m->fields.nonce, tls_nonce(m->tls), NONCE_LEN);
    TRY(tls_exporter(m->tls, m->fields.nonce, m->fields.exporter));
    *c = (struct covered){.stage = m->fields.stage, .slot = m->fields.slot};
    memcpy(c->nonce, m->fields.nonce, NONCE_LEN);
    memcpy(c->exporter, m->fields.exporter, sizeof(c->exporter));

    if (q->is_for_walk)
        context_walk_bind(&m->fields, q->bindings[q->count++]);
    else
        context_bind(&m->fields, q->bindings[q->count++]);
    needed_evidence_merge(&m->wants, order);
    return 0;
}

static int order_quote(struct shared_quotes *all, struct made_quote *q, struct err *err)
{
    struct attest_order order = {.bound = true};

    /* A member of a later stage makes this a quote for the whole walk, but only if it has connected in time. */
    for (struct quote_member *m = all->members, *next; m != NULL; m = next) {
        next = m->next;
        if (m->is_ahead && m->state == MEMBER_CONNECTING)
            quote_member_leave(m);
        else if (m->is_ahead && m->state == MEMBER_CONNECTED)
            q->is_for_walk = true;
    }

    for (struct quote_member *m = all->members; m != NULL && q->count < BINDINGS_MAX; m = m->next)
        if (m->state == MEMBER_CONNECTED && add_binding(q, m, &order) != 0)
            return err_set(err, ERR_TLS, "cannot bind the evidence to the connection");

    if (needs_list(q))
        context_bindings(BYTES(q->bindings, q->count * BIND_LEN), order.bind);
    else
        memcpy(order.bind, q->bindings[0], BIND_LEN);
    return quoter_ask(all->quoter, &order, on_quote, all, &all->quote, err);
}

static void start_quote(struct shared_quotes *all, struct quote_member *first)
{
    struct err err = {0};
    drop_useless(all);
    all->making = calloc(1, sizeof(*all->making));
    if (all->making == NULL) {
        err_nomem(&err);
        answer(first, &err);
        schedule(all);
        return;
    }

    all->making->started_ms = uv_now(all->loop);
    if (order_quote(all, all->making, &err) != 0)
        finish_quote(all, &err);
}

/* ---- when to make it */

/* Returns true if the member can be answered now, because its evidence cannot be made or an earlier quote covers it. */
static bool prepare_without_new_quote(struct shared_quotes *all, struct quote_member *m)
{
    if (shared_quotes_can_make(all, &m->wants))
        return reuse(all, m);

    memcpy(m->fields.nonce, tls_nonce(m->tls), NONCE_LEN);
    return true;
}

static void answer_without_new_quote(struct shared_quotes *all)
{
    for (struct quote_member *m = all->members; m != NULL;) {
        if (m->state != MEMBER_CONNECTED || !prepare_without_new_quote(all, m)) {
            m = m->next;
            continue;
        }
        answer(m, NULL);
        m = all->members;
    }
}

static struct quote_member *longest_waiting(const struct shared_quotes *all)
{
    struct quote_member *found = NULL;
    for (struct quote_member *m = all->members; m != NULL; m = m->next)
        if (m->state == MEMBER_CONNECTED && !m->is_ahead && (found == NULL || m->connected_ms < found->connected_ms))
            found = m;
    return found;
}

static bool is_anyone_awaited(const struct shared_quotes *all, const struct quote_member *by)
{
    for (const struct quote_member *m = all->members; m != NULL; m = m->next)
        if (m->state == MEMBER_CONNECTING && m->joined_ms + TOGETHER_MS >= by->joined_ms)
            return true;
    return false;
}

static void on_waited(uv_timer_t *timer)
{
    schedule(timer->data);
}

/* It acts only after the loop has polled once. A kept connection has then read the nonces that arrived while the
 * program did other things, or has found that it is closed. */
static void on_soon(uv_idle_t *idle)
{
    struct shared_quotes *all = idle->data;
    if (!all->has_polled) {
        all->has_polled = true;
        return;
    }

    (void)uv_idle_stop(idle);
    answer_without_new_quote(all);
    struct quote_member *first = longest_waiting(all);
    if (first == NULL || all->making != NULL)
        return;

    uint64_t waited_ms = uv_now(all->loop) - first->connected_ms;
    if (waited_ms < SHARED_QUOTES_WAIT_MS && is_anyone_awaited(all, first))
        (void)uv_timer_start(&all->wait, on_waited, SHARED_QUOTES_WAIT_MS - waited_ms, 0);
    else
        start_quote(all, first);
}

static void schedule(struct shared_quotes *all)
{
    all->has_polled = false;
    if (!all->is_closing)
        (void)uv_idle_start(&all->soon, on_soon);
}

/* ---- members */

void quote_member_join(struct quote_member *m, struct shared_quotes *all)
{
    assert(m->all == NULL);
    m->all = all;
    m->state = MEMBER_CONNECTING;
    m->joined_ms = uv_now(all->loop);
    m->next = NULL;

    struct quote_member **end = &all->members; /* members are answered in the order in which they joined */
    while (*end != NULL)
        end = &(*end)->next;
    *end = m;
}

void quote_member_ask(struct quote_member *m, struct conn *conn, const struct tls_peer *peer)
{
    assert(m->all != NULL && m->state == MEMBER_CONNECTING);
    m->state = MEMBER_CONNECTED;
    m->connected_ms = uv_now(m->all->loop);
    m->tls = conn_tls(conn);
    memcpy(m->fields.server_key_hash, peer->key_hash, HASH_LEN);
    schedule(m->all);
}

void quote_member_spend(struct quote_member *m)
{
    struct covered *c = m->quote != NULL ? find_unspent(m->quote, m) : NULL;
    if (c != NULL)
        c->is_spent = true;
}

void quote_member_leave(struct quote_member *m)
{
    if (m->all == NULL)
        return;
    struct quote_member **at = &m->all->members;
    while (*at != m)
        at = &(*at)->next;
    *at = m->next;

    if (m->quote != NULL)
        m->quote->users--;
    if (m->state == MEMBER_CONNECTING)
        schedule(m->all);
    m->quote = NULL;
    m->all = NULL;
}

/* ---- life */

bool shared_quotes_can_make(const struct shared_quotes *all, const struct attest_order *wants)
{
    return all->quoter != NULL && attesters_may_make(quoter_attesters(all->quoter), wants);
}

int shared_quotes_new(uv_loop_t *loop, struct quoter *quoter, struct shared_quotes **ret)
{
    struct shared_quotes *all = calloc(1, sizeof(*all));
    if (all == NULL)
        return ERR_NOMEM;

    all->loop = loop;
    all->quoter = quoter;
    (void)uv_idle_init(loop, &all->soon); /* these two cannot fail */
    (void)uv_timer_init(loop, &all->wait);
    all->soon.data = all->wait.data = all;
    all->open_handles = 2;
    *ret = all;
    return 0;
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct shared_quotes *all = handle->data;
    if (--all->open_handles > 0)
        return;

    for (struct made_quote *q = all->made, *next; q != NULL; q = next) {
        next = q->next;
        made_free(q);
    }
    made_free(all->making);
    free(all);
}

void shared_quotes_free(struct shared_quotes *all)
{
    if (all == NULL)
        return;
    assert(all->members == NULL);

    all->is_closing = true;
    quote_cancel(all->quote);
    uv_close((uv_handle_t *)&all->soon, on_handle_closed);
    uv_close((uv_handle_t *)&all->wait, on_handle_closed);
}
