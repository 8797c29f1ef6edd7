/* engine: picks the next request and executes it. If the thread hangs when the handle is closed, it is abandoned. */
#include "orchestrator/api/engine.h"
#include "orchestrator/api/execute.h"
#include "orchestrator/api/process.h"
#include "orchestrator/base/loop.h"
#include <signal.h>

#define CLOSE_MS (OPEN_CLOSE_MS + 150)

/* Picks the request that has been due longest, with watches last. Returns NULL if none is due before *ret_due_ms. A
 * request that is past its deadline is skipped here, and its next step ends it. */
static struct enf_request *choose(const struct queue *q, uint64_t now, uint64_t *ret_due_ms)
{
    struct enf_request *best = NULL;
    *ret_due_ms = REQUEST_NEVER;
    for (struct enf_request *r = q->first; r != NULL; r = r->next) {
        if (r->state != REQUEST_QUEUED || r->end_ms <= now || r->is_cancelled)
            continue;
        if (r->due_ms > now)
            *ret_due_ms = r->due_ms < *ret_due_ms ? r->due_ms : *ret_due_ms;
        else if (best == NULL || (r->kind != best->kind ? best->kind == REQUEST_WATCH : r->due_ms < best->due_ms))
            best = r;
    }
    return best;
}

/* Takes over the outcome, and ends the request or queues it again. */
static void store_outcome(struct enf_request *r, struct outcome *o, uint64_t due_ms)
{
    struct err cancelled = {0};
    err_set(&cancelled, ERR_CANCELLED, "%s", err_advice_text(ERR_CANCELLED));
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

static void run_attempt(struct queue *q, struct enf_request *r, uint64_t now)
{
    struct outcome outcome = {0};
    uint64_t ms = r->end_ms - now < r->order.deadline_ms ? r->end_ms - now : r->order.deadline_ms;
    q->current = r;
    r->state = REQUEST_RUNNING;
    r->limit_ms = r->kind == REQUEST_WATCH ? r->end_ms : now + ms + REQUEST_GRACE_MS;
    request_arm(r);
    loop_resume(q->e->loop);
    queue_unlock(q);
    process_work_begin();
    uint64_t due_ms = execute_request(r, ms, &outcome);
    process_work_end();
    queue_lock(q);
    q->current = NULL;
    store_outcome(r, &outcome, due_ms);
    if (r->is_freed)
        queue_drop(r);
}

static void *thread_main(void *arg)
{
    struct queue *q = arg;
    (void)pthread_setname_np(pthread_self(), "enfilade");
    queue_lock(q);
    while (!q->is_closing) {
        uint64_t now = request_now_ms(), due_ms;
        struct enf_request *r = choose(q, now, &due_ms);
        if (r != NULL)
            run_attempt(q, r, now);
        else
            (void)queue_await(q, due_ms);
    }
    queue_unlock(q);
    open_free(q->e);
    queue_lock(q);
    q->has_thread = false;
    queue_wake(q);
    queue_leave(q);
    return NULL;
}

/* Signals belong to the program's own threads. */
static bool start_thread(struct queue *q)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    q->has_thread = pthread_create(&q->thread, NULL, thread_main, q) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return q->has_thread;
}

int engine_offer(struct queue *q, const struct enf_request *r, struct err *err)
{
    if (q->is_closing)
        return err_set(err, ERR_CANCELLED, "its handle has been closed");
    if (!q->has_thread && !start_thread(q))
        return err_set(err, ERR_NOMEM, "cannot start a thread: raise the limit of tasks (TasksMax=, ulimit -u)");
    if (q->current != NULL && q->current->kind == REQUEST_WATCH && r->kind != REQUEST_WATCH)
        queue_interrupt(q); /* the watch will be queued again */
    queue_wake(q);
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
    bool had_thread = q->has_thread;
    uint64_t until_ms = request_now_ms() + CLOSE_MS;
    q->is_closing = true;
    stop_all(q);
    queue_wake(q);
    while (q->has_thread && queue_await(q, until_ms))
        continue;
    if (!had_thread)
        open_free(q->e); /* it has no connection to wait for */
    else if (q->has_thread)
        (void)pthread_detach(q->thread);
    else
        (void)pthread_join(q->thread, NULL); /* it will not take the lock again */
    q->is_closed = true;
    queue_leave(q);
}
