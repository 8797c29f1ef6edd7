/* witness_client: rounds, and one errand for each witness in them. */
#include "node/witness/witness_client.h"
#include "common/base/log.h"
#include "common/http/http_client.h"
#include "common/ledger/cosign.h"
#include "node/ledger/own_checkpoints.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define POSTS_MAX 2u /* of one errand: the first may only learn the witness's size */
#define QUOTED_MAX 100u

struct errand {
    struct worker_job job;
    struct witness_client *all;
    const struct witness_peer *peer;
    struct submission submission; /* old_size lasts from round to round */
    unsigned post_count;
    uint64_t cosigned_size; /* of `cosignature`; 0: none */
    uint8_t cosignature[COSIGN_LEN];
    struct err err, said;
};

struct witness_client {
    struct worker_job job;
    const struct node *node;
    struct worker_pool *threads; /* NULL: they have ended */
    atomic_bool stop;
    bool is_busy;              /* with a round */
    bool is_alone;             /* the roster has no mirrors for this log: what is signed is shown */
    bool is_confirmed_unsaved; /* cosignatures have come that the store lacks */
    uint64_t next_ms;
    size_t open_count; /* errands of this round */
    struct buf note;
    struct checkpoint head;
    struct err err;
    struct errand errands[WITNESSES_MAX];
};

static void free_if_ended(struct witness_client *s)
{
    if (s->is_busy || s->threads != NULL)
        return;
    buf_done(&s->note);
    free(s);
}

/* done is called in any case, but then at once. */
static void run_on(struct witness_client *s, struct worker_pool *pool, struct worker_job *job,
                   void (*run)(struct worker_job *job), void (*done)(struct worker_job *job, bool cancelled))
{
    *job = (struct worker_job){.run = run, .done = done};
    if (atomic_load(&s->stop) || worker_submit(pool, job) != 0)
        done(job, true);
}

/* ---- the end of a round */

static void on_round_ended(struct worker_job *job, bool cancelled)
{
    struct witness_client *s = (struct witness_client *)job;
    (void)cancelled;
    if (s->err.code != 0)
        log_warn("witnesses: %s", s->err.text);
    s->is_busy = false;
    free_if_ended(s);
}

static void keep_run(struct worker_job *job)
{
    struct witness_client *s = (struct witness_client *)job;
    struct buf note;
    buf_init(&note, (size_t)2 * CHECKPOINT_MAX);
    buf_put(&note, buf_view(&s->note));
    for (const struct errand *e = s->errands; e < s->errands + s->node->config->witness_count; e++)
        if (e->cosigned_size == s->head.size)
            cosign_line(&e->peer->key, e->cosignature, &note);
    bool has_any = note.len > s->note.len;
    if (buf_ok(&note) && has_any && own_checkpoints_put_witnessed(s->node->store, buf_view(&note), &s->err) == 0)
        s->is_confirmed_unsaved = false;
    buf_done(&note);
}

static void leave_round(struct witness_client *s)
{
    if (--s->open_count > 0)
        return;
    if (s->is_confirmed_unsaved)
        run_on(s, s->node->store_thread, &s->job, keep_run, on_round_ended);
    else
        on_round_ended(&s->job, false);
}

/* ---- one witness */

static int take_cosignature(struct errand *e, struct bytes lines)
{
    struct buf note;
    buf_init(&note, CHECKPOINT_ANY_MAX);
    checkpoint_text(&e->all->head, &note);
    buf_str(&note, "\n");
    size_t text_len = note.len - 1;
    buf_put(&note, lines);
    struct bytes text; /* an empty line among `lines` would make another text of it */
    int rc = note_text(buf_view(&note), &text, NULL) == 0 && text.len == text_len
                 ? cosign_find(buf_view(&note), &e->peer->key, e->cosignature, &e->err)
                 : err_set(&e->err, ERR_FORMAT, "its answer holds no signature lines");
    buf_done(&note);
    if (rc == 0)
        e->cosigned_size = e->submission.old_size = e->all->head.size;
    return rc;
}

/* ERR_STALE: worth another try. */
static int take_size(struct errand *e, struct bytes body)
{
    uint64_t size = 0;
    if (submission_size(body, &size) != 0 || size == e->submission.old_size)
        return err_set(&e->err, ERR_EQUIVOCATION, "it says that it holds another history of this log");
    if (size > e->all->head.size)
        return err_set(&e->err, ERR_EQUIVOCATION,
                       "it says that it has cosigned %" PRIu64
                       " entries, more than this node shows: was the node set back?",
                       size);
    e->submission.old_size = size;
    return err_set(&e->err, ERR_STALE, "it names another size each time");
}

static int take_refusal(struct errand *e, unsigned status, struct bytes body)
{
    struct buf words;
    struct cursor c = {body};
    struct bytes line = body;
    if (status == 403 || status == 404)
        return err_set(&e->err, ERR_NOT_FOUND,
                       "HTTP %u: check the url, and give its operator this log's key (enfilade audit policy %s)",
                       status, e->all->node->config->name);
    (void)!cursor_line(&c, &line);
    buf_init(&words, (size_t)4 * QUOTED_MAX);
    buf_printable(&words, BYTES(line.p, line.len < QUOTED_MAX ? line.len : QUOTED_MAX));
    const char *text = buf_cstr(&words);
    (void)err_set(&e->err, ERR_UNAVAILABLE, "HTTP %u: %s", status, text != NULL ? text : "");
    buf_done(&words);
    return ERR_UNAVAILABLE;
}

static int take_answer(struct errand *e, unsigned status, struct bytes body)
{
    if (status == 200)
        return take_cosignature(e, body);
    return status == 409 ? take_size(e, body) : take_refusal(e, status, body);
}

static void post_run(struct worker_job *job)
{
    struct errand *e = (struct errand *)job;
    struct buf request, answer;
    unsigned status = 0;
    buf_init(&request, (size_t)2 * CHECKPOINT_MAX);
    buf_init(&answer, HTTP_CLIENT_RESPONSE_MAX);
    submission_text(&e->submission, &request);
    const struct http_post post = {.url = &e->peer->url,
                                   .ca_file = e->peer->ca,
                                   .path = SUBMISSION_PATH,
                                   .body = buf_view(&request),
                                   .cancel = &e->all->stop};
    int rc = http_client_post(&post, &status, &answer, &e->err);
    e->err.code = rc == 0 ? take_answer(e, status, buf_view(&answer)) : rc;
    buf_done(&request);
    buf_done(&answer);
}

/* Once for each kind of trouble: its words are partly the witness's. */
static void say(struct errand *e)
{
    if (e->err.code != 0 && e->err.code != e->said.code)
        log_warn("witness %s does not cosign: %s", e->peer->key.name, e->err.text);
    else if (e->err.code == 0 && e->said.code != 0)
        log_info("witness %s cosigns again", e->peer->key.name);
    e->said = e->err;
}

static void begin_errand(struct errand *e);

static void on_posted(struct worker_job *job, bool cancelled)
{
    struct errand *e = (struct errand *)job;
    if (!cancelled && e->err.code == ERR_STALE && e->post_count < POSTS_MAX) {
        begin_errand(e);
        return;
    }
    if (!cancelled && e->err.code != ERR_CLOSED)
        say(e);
    if (e->cosigned_size == e->all->head.size)
        e->all->is_confirmed_unsaved = true;
    leave_round(e->all);
}

static void prove_run(struct worker_job *job)
{
    struct errand *e = (struct errand *)job;
    if (own_checkpoints_prove(e->all->node->store, e->all->head.size, &e->submission, &e->err) != 0)
        e->submission.old_size = 0; /* the next round asks it anew */
}

static void on_proved(struct worker_job *job, bool cancelled)
{
    struct errand *e = (struct errand *)job;
    if (cancelled || e->err.code != 0)
        on_posted(job, cancelled);
    else
        run_on(e->all, e->all->threads, job, post_run, on_posted);
}

static void begin_errand(struct errand *e)
{
    e->err.code = 0;
    e->post_count++;
    run_on(e->all, e->all->node->store_thread, &e->job, prove_run, on_proved);
}

/* ---- the beginning of a round */

static void read_run(struct worker_job *job)
{
    struct witness_client *s = (struct witness_client *)job;
    struct checkpoint_set n;
    checkpoint_set_init(&n);
    int rc = own_checkpoints_read(s->node->store, &n, &s->err);
    buf_done(&s->note);
    s->note = n.note[s->is_alone ? CHECKPOINT_SET_SIGNED : CHECKPOINT_SET_CONFIRMED];
    buf_init(&n.note[s->is_alone ? CHECKPOINT_SET_SIGNED : CHECKPOINT_SET_CONFIRMED], 0);
    checkpoint_set_done(&n);
    if (rc != 0 || checkpoint_peek(buf_view(&s->note), &s->head, NULL) != 0)
        s->head.size = 0;
}

static void on_read(struct worker_job *job, bool cancelled)
{
    struct witness_client *s = (struct witness_client *)job;
    const struct node_config *c = s->node->config;
    if (cancelled || s->head.size == 0) {
        s->next_ms = s->err.code != 0 ? s->next_ms : 0;
        on_round_ended(job, cancelled);
        return;
    }
    s->open_count = 1;
    for (struct errand *e = s->errands; e < s->errands + c->witness_count; e++) {
        if (e->cosigned_size == s->head.size)
            continue;
        e->submission.note = buf_view(&s->note);
        e->post_count = 0;
        s->open_count++;
        begin_errand(e);
    }
    leave_round(s);
}

void witness_client_tick(struct witness_client *s)
{
    const struct node *n = s->node;
    struct note_key mirrors[ROSTER_MIRRORS_MAX];
    uint64_t now_ms = n->clock.monotonic_ms(n->clock.arg);
    if (s->is_busy || now_ms < s->next_ms)
        return;
    const struct document *roster = shelf_find(n->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    s->is_alone = roster != NULL && roster_mirrors(roster, bytes_str(n->config->name), mirrors) == 0;
    s->next_ms = now_ms + n->config->witness_s * UINT64_C(1000) - 500; /* with the nearest tick */
    s->is_busy = true;
    s->err.code = 0;
    run_on(s, n->store_thread, &s->job, read_run, on_read);
}

int witness_client_start(const struct node *n, uv_loop_t *loop, struct witness_client **ret, struct err *err)
{
    struct witness_client *s = calloc(1, sizeof(*s));
    if (s == NULL || worker_start(loop, (unsigned)n->config->witness_count, WITNESSES_MAX, &s->threads) != 0) {
        free(s);
        return err_set(err, ERR_NOMEM, "no memory or no threads for witnesses");
    }
    s->node = n;
    buf_init(&s->note, 0);
    for (size_t i = 0; i < n->config->witness_count; i++)
        s->errands[i] = (struct errand){.all = s, .peer = &n->config->witnesses[i]};
    *ret = s;
    return 0;
}

static void on_threads_ended(void *arg)
{
    struct witness_client *s = arg;
    s->threads = NULL;
    free_if_ended(s);
}

void witness_client_stop(struct witness_client *s)
{
    if (s == NULL)
        return;
    atomic_store(&s->stop, true);
    worker_stop(s->threads, on_threads_ended, s);
}
