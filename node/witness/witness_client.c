/* witness_client: runs the rounds. The store is read and written on the store's thread. */
#include "node/witness/witness_client.h"
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/minmax.h"
#include "common/http/http_client.h"
#include "common/ledger/cosign.h"
#include "node/ledger/own_checkpoints.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define POSTS_MAX 2u /* per witness and round; the first may only learn which size the witness knows */
#define QUOTED_MAX 100u

struct witness {
    struct worker_job job;
    struct witness_client *client;
    const struct witness_peer *peer;
    struct submission submission; /* old_size is kept between rounds */
    unsigned post_count;
    uint64_t cosigned_size; /* of `cosignature`; 0: none */
    uint8_t cosignature[COSIGN_LEN];
    struct err err, logged;
};

struct witness_client {
    struct worker_job job;
    const struct node *node;
    struct worker_pool *threads; /* NULL: they have ended */
    atomic_bool stop;
    bool is_busy;              /* a round is in progress */
    bool has_no_mirrors;       /* this log has no mirrors, so unconfirmed checkpoints are submitted */
    bool is_confirmed_unsaved; /* there are cosignatures that are not stored yet */
    uint64_t next_ms;
    size_t open_count; /* witnesses that this round is still waiting for */
    struct buf note;
    struct checkpoint head;
    struct err err;
    struct witness witness[WITNESSES_MAX];
};

static void free_if_ended(struct witness_client *s)
{
    if (s->is_busy || s->threads != NULL)
        return;
    buf_done(&s->note);
    free(s);
}

/* If the job cannot be submitted, this calls done immediately with cancelled set. */
static void run_on(struct witness_client *s, struct worker_pool *pool, struct worker_job *job,
                   void (*run)(struct worker_job *job), void (*done)(struct worker_job *job, bool cancelled))
{
    *job = (struct worker_job){.run = run, .done = done};
    if (atomic_load(&s->stop) || worker_submit(pool, job) != 0)
        done(job, true);
}

/* ---- the end of a round */

static void on_round_ended(struct worker_job *job, [[maybe_unused]] bool cancelled)
{
    struct witness_client *s = (struct witness_client *)job;
    if (s->err.code != 0)
        log_warn("witnesses: %s", s->err.text);
    s->is_busy = false;
    free_if_ended(s);
}

static void store_run(struct worker_job *job)
{
    struct witness_client *s = (struct witness_client *)job;
    CLEANUP(buf_done) struct buf note;
    buf_init(&note, (size_t)2 * CHECKPOINT_MAX);
    buf_put(&note, buf_view(&s->note));
    for (const struct witness *w = s->witness; w < s->witness + s->node->config->witness_count; w++)
        if (w->cosigned_size == s->head.size)
            cosign_line(&w->peer->key, w->cosignature, &note);

    bool has_any = note.len > s->note.len;
    if (buf_ok(&note) && has_any && own_checkpoints_put_witnessed(s->node->store, buf_view(&note), &s->err) == 0)
        s->is_confirmed_unsaved = false;
}

static void leave_round(struct witness_client *s)
{
    if (--s->open_count > 0)
        return;

    if (s->is_confirmed_unsaved)
        run_on(s, s->node->store_thread, &s->job, store_run, on_round_ended);
    else
        on_round_ended(&s->job, false);
}

/* ---- one witness */

static int handle_cosignature(struct witness *w, struct bytes lines)
{
    CLEANUP(buf_done) struct buf note;
    buf_init(&note, CHECKPOINT_ANY_MAX);
    checkpoint_text(&w->client->head, &note);
    buf_str(&note, "\n");
    size_t text_len = note.len - 1;
    buf_put(&note, lines);

    /* An empty line in `lines` would change which text the signatures cover. */
    struct bytes text;
    if (note_text(buf_view(&note), &text, NULL) != 0 || text.len != text_len)
        return err_set(&w->err, ERR_FORMAT, "its response contains no signature lines");
    TRY(cosign_find(buf_view(&note), &w->peer->key, w->cosignature, &w->err));

    w->cosigned_size = w->client->head.size;
    w->submission.old_size = w->client->head.size;
    return 0;
}

/* Handles a 409 response. ERR_STALE means that a retry with the new size may succeed. */
static int handle_conflict(struct witness *w, struct bytes body)
{
    uint64_t size = 0;
    if (submission_size(body, &size) != 0 || size == w->submission.old_size)
        return err_set(&w->err, ERR_EQUIVOCATION, "it reports a different history of this log");
    if (size > w->client->head.size)
        return err_set(&w->err, ERR_EQUIVOCATION,
                       "it reports that it has cosigned %" PRIu64
                       " entries, which is more than this node submitted; check whether this node was rolled back",
                       size);

    w->submission.old_size = size;
    return err_set(&w->err, ERR_STALE, "it reports a different size each time");
}

static int handle_refusal(struct witness *w, unsigned status, struct bytes body)
{
    if (status == 403 || status == 404)
        return err_set(
            &w->err, ERR_NOT_FOUND,
            "HTTP %u: check the url, and give the witness's operator this log's key (enfilade audit policy %s)", status,
            w->client->node->config->name);

    struct bytes line = body;
    (void)!cursor_line(&(struct cursor){body}, &line);

    CLEANUP(buf_done) struct buf quoted;
    buf_init(&quoted, (size_t)4 * QUOTED_MAX);
    buf_printable(&quoted, BYTES(line.p, min_size(line.len, QUOTED_MAX)));
    const char *text = buf_cstr(&quoted);
    return err_set(&w->err, ERR_UNAVAILABLE, "HTTP %u: %s", status, text != NULL ? text : "");
}

static int handle_response(struct witness *w, unsigned status, struct bytes body)
{
    if (status == 200)
        return handle_cosignature(w, body);
    if (status == 409)
        return handle_conflict(w, body);
    return handle_refusal(w, status, body);
}

static void post_run(struct worker_job *job)
{
    struct witness *w = (struct witness *)job;
    struct buf request, answer;
    unsigned status = 0;
    buf_init(&request, (size_t)2 * CHECKPOINT_MAX);
    buf_init(&answer, HTTP_CLIENT_RESPONSE_MAX);
    submission_text(&w->submission, &request);

    const struct http_post post = {.url = &w->peer->url,
                                   .ca_file = w->peer->ca,
                                   .path = SUBMISSION_PATH,
                                   .body = buf_view(&request),
                                   .cancel = &w->client->stop};
    int rc = http_client_post(&post, &status, &answer, &w->err);
    if (rc == 0)
        rc = handle_response(w, status, buf_view(&answer));
    w->err.code = rc;

    buf_done(&request);
    buf_done(&answer);
}

/* Logs only when the error code changes, because the witness controls part of the text. */
static void log_result(struct witness *w)
{
    if (w->err.code != 0 && w->err.code != w->logged.code)
        log_warn("witness %s does not cosign: %s", w->peer->key.name, w->err.text);
    else if (w->err.code == 0 && w->logged.code != 0)
        log_info("witness %s cosigns again", w->peer->key.name);
    w->logged = w->err;
}

static void begin_submission(struct witness *w);

static void on_posted(struct worker_job *job, bool cancelled)
{
    struct witness *w = (struct witness *)job;
    if (!cancelled && w->err.code == ERR_STALE && w->post_count < POSTS_MAX) {
        begin_submission(w);
        return;
    }

    if (!cancelled && w->err.code != ERR_CLOSED)
        log_result(w);
    if (w->cosigned_size == w->client->head.size)
        w->client->is_confirmed_unsaved = true;
    leave_round(w->client);
}

static void prove_run(struct worker_job *job)
{
    struct witness *w = (struct witness *)job;
    if (own_checkpoints_prove(w->client->node->store, w->client->head.size, &w->submission, &w->err) != 0)
        w->submission.old_size = 0; /* the next round learns the size again */
}

static void on_proved(struct worker_job *job, bool cancelled)
{
    struct witness *w = (struct witness *)job;
    if (cancelled || w->err.code != 0)
        on_posted(job, cancelled);
    else
        run_on(w->client, w->client->threads, job, post_run, on_posted);
}

static void begin_submission(struct witness *w)
{
    w->err.code = 0;
    w->post_count++;
    run_on(w->client, w->client->node->store_thread, &w->job, prove_run, on_proved);
}

/* ---- the beginning of a round */

static void read_run(struct worker_job *job)
{
    struct witness_client *s = (struct witness_client *)job;
    struct checkpoint_set n;
    checkpoint_set_init(&n);
    int rc = own_checkpoints_read(s->node->store, &n, &s->err);

    buf_done(&s->note);
    struct buf *chosen = &n.note[s->has_no_mirrors ? CHECKPOINT_SET_SIGNED : CHECKPOINT_SET_CONFIRMED];
    s->note = *chosen;
    buf_init(chosen, 0);
    checkpoint_set_done(&n);

    if (rc != 0 || checkpoint_peek(buf_view(&s->note), &s->head, NULL) != 0)
        s->head.size = 0;
}

static void on_read(struct worker_job *job, bool cancelled)
{
    struct witness_client *s = (struct witness_client *)job;
    const struct node_config *c = s->node->config;
    if (cancelled || s->head.size == 0) {
        if (s->err.code == 0)
            s->next_ms = 0;
        on_round_ended(job, cancelled);
        return;
    }

    s->open_count = 1; /* for this function, so that the round cannot end during the loop */
    for (struct witness *w = s->witness; w < s->witness + c->witness_count; w++) {
        if (w->cosigned_size == s->head.size)
            continue;
        w->submission.note = buf_view(&s->note);
        w->post_count = 0;
        s->open_count++;
        begin_submission(w);
    }
    leave_round(s);
}

void witness_client_tick(struct witness_client *s)
{
    const struct node *n = s->node;
    struct note_key mirrors[ROSTER_MIRRORS_MAX];
    uint64_t now_ms = clock_monotonic_ms(&n->clock);
    if (s->is_busy || now_ms < s->next_ms)
        return;

    const struct document *roster = shelf_roster(n->shelf);
    s->has_no_mirrors = roster != NULL && roster_mirrors(roster, bytes_str(n->config->name), mirrors) == 0;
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
        return err_set(err, ERR_NOMEM, "cannot start submitting to witnesses: out of memory or threads");
    }

    s->node = n;
    buf_init(&s->note, 0);
    for (size_t i = 0; i < n->config->witness_count; i++)
        s->witness[i] = (struct witness){.client = s, .peer = &n->config->witnesses[i]};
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
