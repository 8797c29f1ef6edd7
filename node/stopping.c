/* stopping: shuts down listeners, sessions, metrics, control socket, gossip, log, token and threads, in this order. */
#include "common/base/log.h"
#include "common/base/notify.h"
#include "node/base/tpm_feed.h"
#include "node/operator/control.h"
#include "node/payloads/payloads.h"
#include "node/server_inside.h"

#define DRAIN_MS 5000u

static void close_rest(void *arg)
{
    struct server *s = arg;
    uv_close((uv_handle_t *)&s->tick, NULL);
    uv_close((uv_handle_t *)&s->drain, NULL);
    uv_close((uv_handle_t *)&s->log_tick, NULL);
    uv_close((uv_handle_t *)&s->mesh_tick, NULL);
    uv_close((uv_handle_t *)&s->turn, NULL);
    uv_close((uv_handle_t *)&s->on_term, NULL);
    uv_close((uv_handle_t *)&s->on_int, NULL);
    uv_close((uv_handle_t *)&s->on_hup, NULL);
}

static void stop_store_thread(void *arg)
{
    struct server *s = arg;
    worker_stop(s->node.store_thread, close_rest, s);
}

static void stop_guest_worker(void *arg)
{
    struct server *s = arg;
    worker_stop(s->node.guest_worker, stop_store_thread, s);
}

static void stop_workers(void *arg)
{
    struct server *s = arg;
    worker_stop(s->node.workers, stop_guest_worker, s);
}

static void stop_ask(void *arg)
{
    struct server *s = arg;
    if (s->ask != NULL)
        ask_stop(s->ask, stop_workers, s);
    else
        stop_workers(s);
}

static void stop_spare_workers(void *arg)
{
    struct server *s = arg;
    spare_workers_stop(&s->spare_workers, stop_ask, s);
}

static void stop_tpm_feed(void *arg)
{
    struct server *s = arg;
    struct tpm_feed *feed = s->node.tpm_feed;
    s->node.log = NULL; /* it freed itself */
    s->node.tpm_feed = NULL;
    if (feed != NULL)
        tpm_feed_stop(feed, stop_spare_workers, s);
    else
        stop_spare_workers(s);
}

static void stop_log(void *arg)
{
    struct server *s = arg;
    if (s->node.log != NULL)
        node_log_stop(s->node.log, stop_tpm_feed, s);
    else
        stop_tpm_feed(s);
}

static void on_mesh_stopped(void *arg)
{
    struct server *s = arg;
    s->visits.mesh = NULL;
    stop_log(s);
}

static void stop_mesh(void *arg)
{
    struct server *s = arg;
    if (s->visits.mesh != NULL)
        mesh_stop(s->visits.mesh, on_mesh_stopped, s);
    else
        stop_log(s);
}

static void stop_payloads(void *arg)
{
    struct server *s = arg;
    payloads_stop(&s->node, stop_mesh, s);
}

static void stop_control(struct server *s)
{
    if (s->control != NULL)
        control_stop(s->control, stop_payloads, s);
    else
        stop_payloads(s);
}

/* Waits until the sessions have finished and the mirrors hold the last entry, so that losing a stopped node's disk
 * loses no entries. After DRAIN_MS, the remaining sessions are aborted. */
static void on_drain(uv_timer_t *timer)
{
    struct server *s = timer->data;
    uint64_t waited = uv_now(&s->loop) - s->drain_from_ms;
    session_drain(&s->host, waited > DRAIN_MS);
    if (s->host.sessions != NULL || s->visits.first != NULL || s->papers.intakes != NULL)
        return;

    bool is_held = s->visits.mesh == NULL || mesh_is_held(s->visits.mesh);
    bool is_unfinished = s->papers.writing > 0 || !is_held;
    if ((is_unfinished && waited < DRAIN_MS) || s->log_restarting)
        return;

    (void)uv_timer_stop(timer);
    metrics_stop(&s->metrics);
    witness_server_stop(s->witness_server);
    witness_client_stop(s->witness_client);
    s->witness_server = NULL;
    s->witness_client = NULL;
    stop_control(s);
}

void stopping_begin(struct server *s)
{
    if (s->stopping)
        return;
    s->stopping = true;
    s->node.draining = true;
    log_info("stopping: %s", s->err.code != 0 ? s->err.text : "received a signal");
    notify_stopping();

    papers_flush(&s->papers);
    for (size_t i = 0; i < s->listener_count; i++)
        uv_close((uv_handle_t *)&s->listener[i], NULL);
    (void)uv_timer_stop(&s->tick);
    updater_stop(s->updater);
    sync_stop(s->node.sync);
    collateral_poll_stop(s->collateral_poll);

    s->drain_from_ms = uv_now(&s->loop);
    (void)uv_timer_start(&s->drain, on_drain, 0, 10);
}

void stopping_fail(struct server *s, const struct err *err)
{
    if (s->err.code == 0)
        s->err = *err;
    stopping_begin(s);
}
