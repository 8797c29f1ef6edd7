/* engine: executes the requests that the schedule gives it. If a thread hangs when the handle is closed, it is
 * abandoned. */
#include "orchestrator/api/engine.h"
#include "common/base/minmax.h"
#include "orchestrator/api/execute.h"
#include "orchestrator/api/process.h"
#include "orchestrator/api/schedule.h"
#include "orchestrator/base/loop.h"
#include <string.h>

#define CLOSE_MS (OPEN_CLOSE_MS + 150)
#define RELOAD_MS 5000 /* until an engine that could not load its files tries again */

static void add_engine_if_needed(struct queue *q);

/* Takes over the outcome, and ends the request or queues it again. */
static void store_outcome(struct enf_request *r, struct outcome *o, uint64_t due_ms)
{
    struct err cancelled = {0};
    err_plain(&cancelled, ERR_CANCELLED);

    if (r->state == REQUEST_ENDED || r->is_stopping) {
        outcome_done(o);
        queue_end(r, r->state == REQUEST_ENDED ? NULL : &cancelled);
        return;
    }

    outcome_done(&r->outcome);
    r->outcome = *o;
    if (due_ms == REQUEST_NEVER) {
        queue_end(r, NULL);
        return;
    }

    r->state = REQUEST_QUEUED;
    r->due_ms = due_ms;
    r->limit_ms = r->end_ms;
    request_arm(r);
}

/* Every engine but the first reads the handle's files when it gets its first request. If they have become unreadable,
 * it sends a notice, and the request waits for another engine. */
static void run_attempt(struct engine *g, struct enf_request *r, uint64_t now)
{
    struct queue *q = g->queue;
    struct outcome outcome = {.parts = r->outcome.parts, .part_count = r->outcome.part_count};
    r->outcome.parts = NULL;
    r->outcome.part_count = 0;

    if (r->waits_in_queue)
        request_begin(r, now);
    r->waits_in_queue = false;
    uint64_t ms = min_u64(r->end_ms - now, r->order.deadline_ms);

    g->current = r;
    r->engine = g;
    r->state = REQUEST_RUNNING;
    r->limit_ms = r->kind == REQUEST_WATCH ? r->end_ms : now + ms + REQUEST_GRACE_MS;
    request_arm(r);
    loop_resume(g->e->loop);
    add_engine_if_needed(q);

    /* The attempt runs without the lock. */
    queue_unlock(q);
    process_work_begin();
    bool is_loaded = open_load_sibling(g->e, &(struct err){0}) == 0;
    uint64_t due_ms;
    if (is_loaded)
        due_ms = execute_request(r, ms, &outcome);
    else
        due_ms = r->due_ms;
    process_work_end();
    queue_lock(q);

    g->current = NULL;
    g->waits_for_approvers = false;
    g->reload_ms = is_loaded ? 0 : request_now_ms() + RELOAD_MS;
    r->engine = NULL;

    store_outcome(r, &outcome, due_ms);
    if (r->is_freed)
        queue_drop(r);
    queue_wake(q);
}

static void *thread_main(void *arg)
{
    struct engine *g = arg;
    struct queue *q = g->queue;
    (void)pthread_setname_np(pthread_self(), "enfilade");

    queue_lock(q);
    while (!q->is_closing) {
        uint64_t now = request_now_ms(), due_ms;
        struct enf_request *r = schedule_choose(g, now, &due_ms);
        if (r != NULL)
            run_attempt(g, r, now);
        else
            (void)queue_await(q, due_ms);
    }
    queue_unlock(q);

    open_free(g->e);

    queue_lock(q);
    g->has_exited = true;
    q->thread_count--;
    queue_wake(q);
    queue_leave(q);
    return NULL;
}

/* Every engine notices the same expiry, so the handle's list decides what is new. */
static void on_notice(void *arg, const struct enf_notice *notice)
{
    struct engine *g = arg;
    struct queue *q = g->queue;

    queue_lock(q);
    bool is_new = notices_add(&q->past_notices, notice);
    if (str_equal(notice->what, NOTICES_APPROVALS)) {
        g->waits_for_approvers = true;
        add_engine_if_needed(q);
    }
    queue_unlock(q);

    if (is_new)
        queue_report_notice(g, notice);
}

static bool start_engine(struct queue *q, struct enf *e)
{
    struct engine *g = &q->engines[q->engine_count];
    *g = (struct engine){.queue = q, .e = e};
    notices_observe(&e->notices, on_notice, g); /* it has none yet, so the observer is not called under the lock */

    bool is_started = process_start_thread(thread_main, g, &g->thread);
    q->engine_count += is_started;
    q->thread_count += is_started;
    return is_started;
}

/* If that fails, the requests wait for the engines that exist. */
static void add_engine_if_needed(struct queue *q)
{
    struct enf *e = NULL;
    bool is_needed = !q->is_closing && schedule_needs_engine(q, request_now_ms());
    if (is_needed && open_sibling(q->e, &e) == 0 && !start_engine(q, e))
        open_free(e);
    queue_wake(q);
}

int engine_offer(struct queue *q, const struct enf_request *r, struct err *err)
{
    if (q->is_closing)
        return err_set(err, ERR_CANCELLED, "its handle has been closed");
    if (q->engine_count == 0 && !start_engine(q, q->e))
        return err_set(err, ERR_NOMEM, "cannot start a thread: raise the limit of tasks (TasksMax=, ulimit -u)");

    struct engine *g = schedule_free_engine(q, request_now_ms());
    if (g != NULL && g->current != NULL && r->kind != REQUEST_WATCH)
        queue_interrupt(g); /* its watch will be queued again */
    add_engine_if_needed(q);
    return 0;
}

static void stop_all(struct queue *q)
{
    for (struct enf_request *r = q->first, *next; r != NULL; r = next) {
        next = r->next;
        if (r->is_kept)
            queue_drop(r);
        else if (r->state == REQUEST_QUEUED || r->state == REQUEST_RUNNING)
            queue_stop(r);
    }
}

void engine_close(struct queue *q)
{
    queue_lock(q);
    uint64_t until_ms = request_now_ms() + CLOSE_MS;
    q->is_closing = true;
    stop_all(q);
    queue_wake(q);

    while (q->thread_count > 0 && queue_await(q, until_ms))
        continue;

    if (q->engine_count == 0)
        open_free(q->e); /* it has no connection to wait for */
    for (size_t i = 0; i < q->engine_count; i++) {
        if (q->engines[i].has_exited)
            (void)pthread_join(q->engines[i].thread, NULL); /* it will not take the lock again */
        else
            (void)pthread_detach(q->engines[i].thread);
    }

    q->is_closed = true;
    queue_leave(q);
}
