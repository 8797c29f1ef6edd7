/* witness_server: passes HTTP requests to the cosigner's thread, and sends its answers back. */
#include "node/witness/witness_server.h"
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/ledger/cosign.h"
#include "common/ledger/submission.h"
#include "node/witness/cosigner.h"
#include <stdlib.h>

#define ANSWER_MAX 2048u
#define QUIET_MS 60000u /* between two log messages about disk errors, since any client can trigger them */

struct witness_server {
    const struct node *node;
    struct cosigner *cosigner;
    struct worker_pool *thread;
    struct http_server *http; /* NULL: stopping */
    uint64_t quiet_until_ms;
};

struct request {
    struct worker_job job;
    struct witness_server *server;
    uint64_t request_id, now_s;
    struct buf text;
    struct cosigner_answer answer;
};

static void request_free(struct request *r)
{
    buf_done(&r->text);
    buf_done(&r->answer.body);
    free(r);
}

static void request_run(struct worker_job *job)
{
    struct request *r = (struct request *)job;
    cosigner_add(r->server->cosigner, buf_view(&r->text), r->now_s, &r->answer);
}

static void log_alarm(struct witness_server *d, const struct err *alarm)
{
    uint64_t now_ms = clock_monotonic_ms(&d->node->clock);
    if (alarm->code == 0 || (alarm->code != ERR_EQUIVOCATION && now_ms < d->quiet_until_ms))
        return;

    log_error("as a witness: %s", alarm->text);
    if (alarm->code != ERR_EQUIVOCATION)
        d->quiet_until_ms = now_ms + QUIET_MS;
}

static void on_request_done(struct worker_job *job, bool cancelled)
{
    struct request *r = (struct request *)job;
    const struct cosigner_answer *a = &r->answer;
    log_alarm(r->server, &a->alarm);
    if (!cancelled && r->server->http != NULL)
        http_server_respond(r->server->http, r->request_id, buf_ok(&a->body) ? a->code : HTTP_FAILED, a->type,
                            buf_view(&a->body));
    request_free(r);
}

static int submit(struct witness_server *d, uint64_t request_id, struct bytes body)
{
    if (node_clock_has_jumped(d->node))
        return ERR_CLOCK;

    struct request *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return ERR_NOMEM;

    *r = (struct request){.job = {.run = request_run, .done = on_request_done},
                          .server = d,
                          .request_id = request_id,
                          .now_s = clock_now_ms(&d->node->clock) / 1000};
    buf_init(&r->text, HTTP_POST_MAX);
    buf_init(&r->answer.body, ANSWER_MAX);
    buf_put(&r->text, body);

    int rc = ERR_NOMEM;
    if (buf_ok(&r->text))
        rc = worker_submit(d->thread, &r->job);
    if (rc != 0)
        request_free(r);
    return rc;
}

static void on_post(void *arg, uint64_t request_id, struct bytes path, struct bytes body)
{
    struct witness_server *d = arg;
    if (!bytes_is(path, SUBMISSION_PATH))
        http_server_respond(d->http, request_id, HTTP_NOT_FOUND, NULL, bytes_str("POST to " SUBMISSION_PATH "\n"));
    else if (submit(d, request_id, body) != 0)
        http_server_respond(d->http, request_id, HTTP_UNAVAILABLE, NULL,
                            bytes_str("the witness is busy; retry later\n"));
}

static enum http_code on_get(void *arg, struct bytes path, struct buf *body)
{
    const struct witness_server *d = arg;
    if (!bytes_is(path, "/")) {
        buf_str(body, "GET / for this witness's key, or POST to " SUBMISSION_PATH "\n");
        return HTTP_NOT_FOUND;
    }

    cosign_key_text(cosigner_key(d->cosigner), body);
    buf_str(body, "\n");
    return HTTP_OK;
}

static void log_key(const struct witness_server *d)
{
    CLEANUP(buf_done) struct buf key;
    buf_init(&key, ANSWER_MAX);
    cosign_key_text(cosigner_key(d->cosigner), &key);
    log_info("acting as a witness for %zu logs on %s, with the key %.*s", d->node->config->witness_log_count,
             d->node->config->witness_listen, PRINTF_BYTES(key));
}

static void server_free(void *arg)
{
    struct witness_server *d = arg;
    cosigner_close(d->cosigner);
    free(d);
}

int witness_server_start(const struct node *n, uv_loop_t *loop, struct witness_server **ret, struct err *err)
{
    struct witness_server *d = calloc(1, sizeof(*d));
    if (d == NULL || worker_start(loop, 1, WITNESS_SERVER_QUEUE_MAX, &d->thread) != 0) {
        free(d);
        return err_set(err, ERR_NOMEM, "cannot start the witness: out of memory or threads");
    }

    const struct http_handlers handlers = {
        .get = on_get, .post = on_post, .content_type = "text/plain; charset=utf-8", .arg = d};
    d->node = n;
    *ret = d;

    TRY(cosigner_open(n->config, &d->cosigner, err));
    int rc = http_server_start(loop, n->config->witness_listen, &handlers, &d->http, err);
    if (rc != 0)
        return err_wrap(err, rc, "field witness_listen");

    log_key(d);
    return 0;
}

void witness_server_stop(struct witness_server *d)
{
    if (d == NULL)
        return;
    if (d->http != NULL)
        http_server_stop(d->http);
    d->http = NULL;
    worker_stop(d->thread, server_free, d);
}
