/* ask: the node's side of tokend. */
#include "node/token/ask.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "node/token/ids.h"
#include "node/token/speed.h"
#include "proto/frame.h"
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

#define RECONNECT_MIN_MS 100
#define RECONNECT_MAX_MS 2000
#define COUNTS_PERIOD_MS 10000u
#define PATH_SIZE sizeof(((struct sockaddr_un *)0)->sun_path)
#define READ_MAX (64u * 1024u) /* every answer is shorter; one read is one record */

struct link { /* one connection; outlives its place in struct ask until libuv has closed it */
    uv_pipe_t pipe;
    struct ask *ask;
    uint64_t leaf_id; /* 0: the main connection */
    bool proven;      /* a record arrived */
    bool is_serving;  /* the last one came from a worker */
    bool has_asked_workers;
    uint64_t ask_again_ms; /* because the state of the record can change; 0: never */
};

struct pending {
    uint64_t id;
    uint64_t since_ms;        /* when it was made, or when an earlier request was last answered */
    uint64_t taken_ms;        /* when a worker became free for it */
    unsigned least_ms;        /* its deadline on a fast token */
    size_t other_shares;      /* that it releases after the first */
    size_t most_other_shares; /* of this request and of those that it may have to wait for */
    enum message_type reply;
    struct buf record;
    unsigned resends;
    bool is_sent;
    struct link *leaf;
    token_done done;
    void *arg;
    struct pending *next;
};

struct ask {
    struct token token;
    uv_loop_t *loop;
    uv_timer_t deadline, reconnect;
    char path[PATH_SIZE], leaf_path[PATH_SIZE];
    unsigned peer_uid;
    struct link *link;
    unsigned handles, reconnect_ms;
    unsigned workers; /* of tokend; 0 if unknown */
    enum counts_state counts;
    uint64_t tpm_check;
    uint64_t counter, connections, deaths;
    struct pending *first; /* the oldest; seldom more than a few */
    size_t pending_count;
    uint64_t
        window[ASK_WINDOW]; /* ids that tokend may not have taken yet, oldest first; also of requests that are over */
    size_t window_count;
    int last_code;           /* of the newest answer */
    struct err worker_fault; /* why a worker could not open the token, until another one answers */
    struct speed speed;
    uint64_t answered_ms;      /* when the main connection last brought an answer */
    uint64_t expired_since_ms; /* since_ms of the first request that has expired since then, or 0 */
    bool stopping;
    void (*stopped)(void *arg);
    void *stopped_arg;
    char buffer[READ_MAX];
};

struct write {
    uv_write_t request;
    size_t len;
    char data[];
};

static void connect_main(struct ask *a);
static void set_deadline(struct ask *a);

/* What points to this request; without one, the end of the list. */
static struct pending **place_of(struct ask *a, uint64_t id)
{
    struct pending **at = &a->first;
    while (*at != NULL && (*at)->id != id)
        at = &(*at)->next;
    return at;
}

static struct pending *find(struct ask *a, uint64_t id)
{
    return *place_of(a, id);
}

static void take_out(struct ask *a, struct pending *p)
{
    *place_of(a, p->id) = p->next;
    a->pending_count--;
}

static void pending_free(struct pending *p)
{
    if (p != NULL)
        buf_done(&p->record);
    free(p);
}

/* ---- the end */

static void finish(struct ask *a)
{
    struct err err = {0};
    (void)err_set(&err, ERR_CLOSED, "token: stopping");
    for (struct pending *p; (p = a->first) != NULL;) {
        take_out(a, p);
        p->done(p->arg, NULL, &err);
        pending_free(p);
    }
    void (*stopped)(void *arg) = a->stopped;
    void *arg = a->stopped_arg;
    free(a);
    if (stopped != NULL)
        stopped(arg);
}

static void on_handle_closed(struct ask *a)
{
    a->handles--;
    if (a->stopping && a->handles == 0)
        finish(a);
}

static void on_timer_closed(uv_handle_t *h)
{
    on_handle_closed(h->data);
}

static void on_link_closed(uv_handle_t *h)
{
    struct link *l = h->data;
    struct ask *a = l->ask;
    free(l);
    on_handle_closed(a);
}

static void link_close(struct link *l)
{
    if (l->ask->link == l)
        l->ask->link = NULL;
    if (!uv_is_closing((uv_handle_t *)&l->pipe))
        uv_close((uv_handle_t *)&l->pipe, on_link_closed);
}

/* done may add requests, but ends none. */
static void complete(struct ask *a, struct pending *p, const struct message *reply, const struct err *err)
{
    take_out(a, p);
    if (p->leaf != NULL)
        link_close(p->leaf);
    if (!a->stopping)
        set_deadline(a);
    a->last_code = reply != NULL ? 0 : err->code;
    p->done(p->arg, reply, err);
    pending_free(p);
}

/* ---- writing */

static void on_written(uv_write_t *request, int status)
{
    (void)status; /* a broken connection shows in the read callback */
    free(request->data);
}

/* The socket takes a record whole or not at all. Where it must wait, libuv gets a copy: the request may be over before
 * it is written. After a failure the deadline tells. */
static bool send_record(struct link *l, struct pending *p)
{
    uv_buf_t whole = uv_buf_init((char *)p->record.p, (unsigned)p->record.len);
    p->is_sent = true;
    if (uv_try_write((uv_stream_t *)&l->pipe, &whole, 1) > 0)
        return true;
    struct write *w = malloc(sizeof(*w) + p->record.len);
    if (w == NULL)
        return false;
    *w = (struct write){.len = p->record.len};
    memcpy(w->data, p->record.p, p->record.len);
    w->request.data = w;
    uv_buf_t b = uv_buf_init(w->data, (unsigned)w->len);
    if (uv_write(&w->request, (uv_stream_t *)&l->pipe, &b, 1, on_written) == 0)
        return true;
    free(w);
    return false;
}

static void fill_window(struct ask *a)
{
    for (struct pending *p = a->first; p != NULL && a->link != NULL && a->window_count < ASK_WINDOW; p = p->next)
        if (!p->is_sent && send_record(a->link, p))
            a->window[a->window_count++] = p->id;
}

/* Workers take requests in order: an answer shows that all before it were taken, too. A record without an id is of a
 * worker that died or could not read, and stands for one. */
static void open_window(struct ask *a, uint64_t id)
{
    for (size_t i = 0; i < a->window_count; i++) {
        if (id != 0 && a->window[i] != id)
            continue;
        a->window_count -= i + 1;
        memmove(a->window, a->window + i + 1, a->window_count * sizeof(a->window[0]));
        return;
    }
}

/* A request over which workers die again and again is given up, before it takes all others along. */
static void send_again(struct ask *a)
{
    struct err err = {0};
    (void)err_set(&err, ERR_TOKEN, "token: workers died %d times while this request was pending", ASK_RESEND_MAX);
    for (struct pending *p = a->first, *next; p != NULL && a->link != NULL; p = next) {
        next = p->next;
        if (p->leaf != NULL || !p->is_sent)
            continue;
        if (p->resends++ < ASK_RESEND_MAX && !mutant("RESEND"))
            p->is_sent = false;
        else
            complete(a, p, NULL, &err);
    }
}

/* ---- reading */

/* The queue has moved, so the requests behind this one get their full time again. Those before it do not: a worker has
 * taken them, and may hang. */
static void restart_later_requests(struct ask *a, uint64_t id)
{
    a->answered_ms = uv_now(a->loop);
    a->expired_since_ms = 0;

    unsigned position = 0;
    for (struct pending *p = a->first; p != NULL; p = p->next) {
        if (p->leaf != NULL)
            continue;
        position++;
        if (p->id <= id)
            continue;

        p->since_ms = a->answered_ms;
        if (position > a->workers)
            p->taken_ms = a->answered_ms;
    }
}

/* An answer that comes too late shows that the token works, and how slow it is. */
static void on_late_reply(struct ask *a, struct message *m)
{
    if (a->expired_since_ms != 0 && m->type != MESSAGE_TOKEN_FAILURE)
        speed_add(&a->speed, m->type, uv_now(a->loop) - a->expired_since_ms);
    if (a->last_code == ERR_DEADLINE)
        a->last_code = 0;
    restart_later_requests(a, *ids_of(m));
    set_deadline(a);
}

static void on_reply(struct ask *a, struct message *m)
{
    struct pending *p = find(a, *ids_of(m));
    struct err err = {0};
    if (p == NULL) { /* answered twice, or too late */
        on_late_reply(a, m);
        return;
    }
    if (p->leaf == NULL)
        restart_later_requests(a, p->id);
    if (m->type == p->reply) {
        /* Parallel releases end shortly after each other, so each is measured from its own start. A further share costs
         * a third of a whole release, or less if idle workers take a part. */
        const uint64_t from_ms = m->type == MESSAGE_TOKEN_ANSWER ? p->taken_ms : p->since_ms;
        speed_add(&a->speed, m->type, (uv_now(a->loop) - from_ms) * 3 / (3 + p->other_shares));
        complete(a, p, m, &err);
        return;
    }
    if (m->type == MESSAGE_TOKEN_FAILURE)
        (void)err_set(&err, err_from_wire((unsigned)(m->token_failure.code & 0xffff)), "token: %.*s",
                      (int)m->token_failure.text.len, (const char *)m->token_failure.text.p);
    else
        (void)err_set(&err, ERR_TOKEN, "token: %s is not a valid answer to this request", message_name(m->type));
    complete(a, p, NULL, &err);
}

static void on_workers(struct link *l, const struct msg_token_public *m)
{
    struct ask *a = l->ask;
    a->workers = (unsigned)min_u64(m->workers, ASK_WINDOW);
    l->ask_again_ms = uv_now(a->loop) + COUNTS_PERIOD_MS;
    a->tpm_check = m->tpm_check;

    if (bytes_is(m->counts_fault, COUNTS_TEXT_OK))
        a->counts = COUNTS_OK;
    else
        a->counts = bytes_is(m->counts_fault, COUNTS_TEXT_FULL) ? COUNTS_FULL : COUNTS_NONE;
}

static void retry_later(struct ask *a);

static void on_link_lost(struct link *l, const char *why)
{
    struct ask *a = l->ask;
    struct err err = {0};
    struct pending *p = l->leaf_id != 0 ? find(a, l->leaf_id) : NULL;
    bool was_main = a->link == l;
    link_close(l);
    if (p != NULL && p->leaf == l) {
        (void)err_set(&err, ERR_TOKEN, "token: %s", why);
        complete(a, p, NULL, &err);
    }
    if (was_main && !a->stopping)
        retry_later(a);
}

/* Returns true if that is all that the message says. That worker has taken no request, and TokenDied follows. */
static bool take_worker_fault(struct ask *a, const struct message *m)
{
    const struct msg_token_failure *f = &m->token_failure;
    const bool is_fault = m->type == MESSAGE_TOKEN_FAILURE && f->id == 0 && f->code == err_wire(ERR_TOKEN);
    if (is_fault)
        (void)err_set(&a->worker_fault, ERR_TOKEN, "its token is not available: %.*s", (int)f->text.len,
                      (const char *)f->text.p);
    else if (m->type != MESSAGE_TOKEN_DIED)
        a->worker_fault.code = 0;
    return is_fault;
}

static void on_alloc(uv_handle_t *h, [[maybe_unused]] size_t suggested, uv_buf_t *ret)
{
    struct link *l = h->data;
    *ret = uv_buf_init(l->ask->buffer, READ_MAX);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *b)
{
    struct link *l = stream->data;
    struct ask *a = l->ask;
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    if (n == 0)
        return;
    if (n < 0) {
        on_link_lost(l, "tokend closed the connection");
        return;
    }
    if (record_unpack(BYTES(b->base, (size_t)n), &m, NULL) != 0 || ids_of(m) == NULL) {
        on_link_lost(l, "tokend sent a malformed record");
        return;
    }
    if (l == a->link && take_worker_fault(a, m))
        return;
    if (!l->proven && l->leaf_id == 0)
        a->reconnect_ms = 0;
    l->proven = true;
    if (l == a->link)
        open_window(a, *ids_of(m));
    a->deaths += m->type == MESSAGE_TOKEN_DIED;
    l->is_serving = m->type != MESSAGE_TOKEN_DIED;
    if (m->type == MESSAGE_TOKEN_DIED) {
        l->has_asked_workers = l->ask_again_ms != 0; /* the question may be lost */
        send_again(a);
    } else if (m->type == MESSAGE_TOKEN_PUBLIC && m->token_public.workers > 0) {
        on_workers(l, &m->token_public);
    } else {
        on_reply(a, m);
    }
    fill_window(a);
}

/* ---- connecting */

int ask_connect(const char *path, bool is_stream, unsigned peer_uid, struct err *err)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    struct ucred who;
    socklen_t len = sizeof(who);
    WORDS_COPY(at.sun_path, path);
    int rc = ERR_TOKEN;
    int fd = socket(AF_UNIX, (is_stream ? SOCK_STREAM : SOCK_SEQPACKET) | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return err_set(err, ERR_TOKEN, "token: %s", strerror(errno));
    if (connect(fd, (const struct sockaddr *)&at, sizeof(at)) != 0)
        rc = err_set(err, errno == EAGAIN ? ERR_TOKEN : ERR_NOT_FOUND, "token: %s: %s; is enfilade-tokend running?",
                     path, strerror(errno));
    else if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &len) != 0 || who.uid != peer_uid)
        (void)err_set(err, ERR_TOKEN, "token: %s belongs to uid %u instead of %u", path, (unsigned)who.uid, peer_uid);
    else
        return fd;
    (void)close(fd);
    return rc;
}

static int link_open(struct ask *a, const char *path, uint64_t leaf_id, struct link **ret, struct err *err)
{
    int fd = ask_connect(path, false, a->peer_uid, err);
    if (fd < 0)
        return ERR_TOKEN;
    struct link *l = calloc(1, sizeof(*l));
    if (l == NULL || uv_pipe_init(a->loop, &l->pipe, 0) != 0) {
        (void)close(fd);
        free(l);
        return err_set(err, ERR_NOMEM, "token: out of memory");
    }
    l->ask = a;
    l->leaf_id = leaf_id;
    l->pipe.data = l;
    a->handles++;
    a->connections += leaf_id == 0;
    bool opened = uv_pipe_open(&l->pipe, fd) == 0;
    if (!opened)
        (void)close(fd);
    if (!opened || uv_read_start((uv_stream_t *)&l->pipe, on_alloc, on_read) != 0) {
        link_close(l);
        return err_set(err, ERR_TOKEN, "token: libuv cannot read from %s", path);
    }
    *ret = l;
    return 0;
}

static void on_reconnect(uv_timer_t *t)
{
    connect_main(t->data);
}

/* Doubling pause, a random half of it: many nodes on one host do not come back in step. */
static void retry_later(struct ask *a)
{
    uint32_t r = 0;
    (void)uv_random(NULL, NULL, &r, sizeof(r), 0, NULL);
    a->reconnect_ms = a->reconnect_ms == 0 ? RECONNECT_MIN_MS : 2 * a->reconnect_ms;
    if (a->reconnect_ms > RECONNECT_MAX_MS)
        a->reconnect_ms = RECONNECT_MAX_MS;
    (void)uv_timer_start(&a->reconnect, on_reconnect, a->reconnect_ms / 2 + r % (a->reconnect_ms / 2 + 1), 0);
}

static void connect_main(struct ask *a)
{
    struct err err = {0};
    if (a->stopping || a->link != NULL)
        return;
    a->window_count = 0;
    a->workers = 0;
    a->tpm_check = TPM_CHECK_UNKNOWN;
    a->expired_since_ms = 0; /* no answer to those requests can come any more */
    if (link_open(a, a->path, 0, &a->link, &err) != 0)
        retry_later(a);
    else
        send_again(a);
    fill_window(a);
}

/* ---- deadlines */

static uint64_t batch_ms(const struct ask *a, size_t other_shares)
{
    return 2 * other_shares * speed_request_ms(&a->speed);
}

static size_t most_other_shares(const struct ask *a)
{
    size_t most = 0;
    for (const struct pending *p = a->first; p != NULL; p = p->next)
        most = p->other_shares > most ? p->other_shares : most;
    return most;
}

static uint64_t deadline_of(const struct ask *a, const struct pending *p)
{
    return p->since_ms + speed_timeout_ms(&a->speed, p->least_ms) + batch_ms(a, p->most_other_shares);
}

static void on_deadline(uv_timer_t *t)
{
    struct ask *a = t->data;
    struct err err = {0};
    uint64_t now = uv_now(a->loop);
    (void)err_set(&err, ERR_DEADLINE, "token: no answer in time");
    for (struct pending *p = a->first, *next; p != NULL && !a->stopping; p = next) {
        next = p->next;
        if (deadline_of(a, p) > now)
            continue;
        if (a->expired_since_ms == 0 && p->leaf == NULL)
            a->expired_since_ms = p->since_ms;
        complete(a, p, NULL, &err);
    }
    if (!a->stopping)
        set_deadline(a);
}

static void set_deadline(struct ask *a)
{
    uint64_t next = UINT64_MAX, now = uv_now(a->loop);
    for (const struct pending *p = a->first; p != NULL; p = p->next)
        if (deadline_of(a, p) < next)
            next = deadline_of(a, p);
    if (next == UINT64_MAX)
        (void)uv_timer_stop(&a->deadline);
    else
        (void)uv_timer_start(&a->deadline, on_deadline, next > now ? next - now : 0, 0);
}

/* ---- the table */

static enum message_type reply_to(enum message_type request)
{
    switch ((unsigned)request) {
    case MESSAGE_TOKEN_RELEASE:
        return MESSAGE_TOKEN_ANSWER;
    case MESSAGE_TOKEN_SIGN:
    case MESSAGE_TOKEN_COSIGN:
        return MESSAGE_TOKEN_SIGNATURE;
    case MESSAGE_TOKEN_LEAF:
        return MESSAGE_TOKEN_CERTIFICATE;
    case MESSAGE_TOKEN_PUBLIC_GET:
        return MESSAGE_TOKEN_PUBLIC;
    case MESSAGE_TOKEN_REPAIR:
        return MESSAGE_TOKEN_REPAIRED;
    default:
        assert(false && "a request that tokend knows");
        return request;
    }
}

static int submit(struct ask *a, struct pending *p)
{
    if (p->reply == MESSAGE_TOKEN_CERTIFICATE)
        TRY(link_open(a, a->leaf_path, p->id, &p->leaf, NULL));
    *place_of(a, p->id) = p;
    a->pending_count++;
    p->most_other_shares = most_other_shares(a);
    if (p->leaf != NULL)
        (void)send_record(p->leaf, p);
    fill_window(a);
    set_deadline(a);
    return 0;
}

static int on_ask(struct token *t, struct message *m, unsigned deadline_ms, token_done done, void *arg)
{
    struct ask *a = t->self;
    enum message_type reply = reply_to(m->type);
    if (a->stopping)
        return ERR_CLOSED;
    if (a->link == NULL && reply != MESSAGE_TOKEN_CERTIFICATE)
        return ERR_TOKEN;
    if (a->pending_count == ASK_PENDING_MAX)
        return ERR_BUSY;
    uint64_t id = ++a->counter; /* starts at 1; 0 is nobody's */
    struct pending *p = calloc(1, sizeof(*p));
    if (p == NULL)
        return ERR_NOMEM;
    uv_update_time(a->loop);
    *p = (struct pending){
        .id = id, .since_ms = uv_now(a->loop), .least_ms = deadline_ms, .reply = reply, .done = done, .arg = arg};
    p->taken_ms = p->since_ms;
    p->other_shares = m->type == MESSAGE_TOKEN_RELEASE ? m->token_release.others.count : 0;
    *ids_of(m) = id;
    buf_init(&p->record, RECORD_MAX);
    int rc = record_pack(m, &p->record, NULL);
    if (rc == 0)
        rc = submit(a, p);
    if (rc != 0)
        pending_free(p);
    return rc;
}

static const char *on_health(const struct token *t)
{
    const struct ask *a = t->self;
    if (a->link == NULL)
        return "absent";
    return a->last_code == ERR_TOKEN || a->last_code == ERR_DEADLINE ? err_name(a->last_code) : "ok";
}

static struct token_speed on_speed(const struct token *t)
{
    const struct ask *a = t->self;
    const struct pending *oldest = a->first;
    while (oldest != NULL && oldest->leaf != NULL)
        oldest = oldest->next;
    struct token_speed speed = {.request_ms = speed_request_ms(&a->speed),
                                .batch_ms = batch_ms(a, most_other_shares(a))};
    if (oldest != NULL) {
        uint64_t silent_since_ms = oldest->since_ms > a->answered_ms ? oldest->since_ms : a->answered_ms;
        speed.is_overdue = a->expired_since_ms != 0 ||
                           uv_now(a->loop) > silent_since_ms + SPEED_MARGIN * speed.request_ms + speed.batch_ms;
    }
    return speed;
}

struct token *ask_token(struct ask *a)
{
    return &a->token;
}

/* The question has no deadline, because no request waits for its answer. */
unsigned ask_workers(struct ask *a)
{
    struct link *l = a->link;
    if (l != NULL && l->ask_again_ms != 0 && uv_now(a->loop) >= l->ask_again_ms) {
        l->has_asked_workers = false;
        l->ask_again_ms = 0;
    }
    if (l == NULL || !l->is_serving || l->has_asked_workers || a->window_count == ASK_WINDOW)
        return a->workers;

    struct pending p = {.id = ++a->counter};
    const struct message m = {.type = MESSAGE_TOKEN_PUBLIC_GET, .token_public_get = {.id = p.id, .only_workers = true}};
    buf_init(&p.record, RECORD_MAX);
    l->has_asked_workers = record_pack(&m, &p.record, NULL) == 0 && send_record(l, &p);
    buf_done(&p.record);

    if (l->has_asked_workers)
        a->window[a->window_count++] = p.id;
    return a->workers;
}

void ask_workers_again(struct ask *a)
{
    if (a->link != NULL && a->link->ask_again_ms != 0)
        a->link->ask_again_ms = uv_now(a->loop);
}

uint64_t ask_tpm_check(const struct ask *a)
{
    return a->tpm_check;
}

struct err ask_worker_fault(const struct ask *a)
{
    const bool is_cause = a->link != NULL && !str_equal(on_health(&a->token), "ok");
    return is_cause ? a->worker_fault : (struct err){0};
}

enum counts_state ask_counts(const struct ask *a)
{
    return a->counts;
}

struct ask_figures ask_figures(const struct ask *a)
{
    return (struct ask_figures){.queue = a->pending_count,
                                .tokend_restarts = a->connections > 0 ? a->connections - 1 : 0,
                                .worker_restarts = a->deaths};
}

static int start(uv_loop_t *loop, const char *path, const char *suffix, unsigned peer_uid, struct ask **ret,
                 struct err *err)
{
    struct ask *a = calloc(1, sizeof(*a));
    if (a == NULL)
        return err_set(err, ERR_NOMEM, "token: out of memory");
    if (snprintf(a->path, PATH_SIZE, "%s%s", path, suffix) >= (int)PATH_SIZE ||
        snprintf(a->leaf_path, PATH_SIZE, "%s" ASK_LEAF_SUFFIX, path) >= (int)PATH_SIZE) {
        free(a);
        return err_set(err, ERR_CONFIG, "token: the socket's path is too long");
    }
    a->token = (struct token){on_ask, on_health, a, on_speed};
    a->loop = loop;
    a->peer_uid = peer_uid;
    (void)uv_timer_init(loop, &a->deadline);
    (void)uv_timer_init(loop, &a->reconnect);
    a->deadline.data = a->reconnect.data = a;
    a->handles = 2;
    connect_main(a);
    *ret = a;
    return 0;
}

int ask_start(uv_loop_t *loop, const char *path, unsigned peer_uid, struct ask **ret, struct err *err)
{
    return start(loop, path, "", peer_uid, ret, err);
}

int ask_start_spare(uv_loop_t *loop, const char *path, unsigned peer_uid, struct ask **ret, struct err *err)
{
    return start(loop, path, ASK_SPARE_SUFFIX, peer_uid, ret, err);
}

void ask_stop(struct ask *a, void (*stopped)(void *arg), void *arg)
{
    assert(!a->stopping);
    a->stopping = true;
    a->stopped = stopped;
    a->stopped_arg = arg;
    for (struct pending *p = a->first; p != NULL; p = p->next)
        if (p->leaf != NULL)
            link_close(p->leaf);
    if (a->link != NULL)
        link_close(a->link);
    uv_close((uv_handle_t *)&a->deadline, on_timer_closed);
    uv_close((uv_handle_t *)&a->reconnect, on_timer_closed);
}
