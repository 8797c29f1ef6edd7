/* quoter: one thread with one queue, both of which can be abandoned if the thread hangs.
 *
 * A quote is waiting, in progress (held by the thread) or made. `lock` guards the lists. */
#include "orchestrator/attest/quoter.h"
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

struct quote {
    struct quote *next;
    struct quoter *quoter;
    struct attest_order order;
    quote_done done; /* NULL: cancelled */
    void *arg;
    struct attest_result result;
    int rc;
    struct err err;
};

struct list {
    struct quote *first, **end; /* end: where the next one goes */
};

struct quoter {
    struct attesters *attesters; /* the thread frees them */
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct list waiting, made;
    unsigned count;
    bool stopping, ended, is_abandoned;
    void (*wake)(void *arg);
    void *arg;
};

static atomic_uint abandoned_count; /* threads of this process that hang */

static void on_fork(void)
{
    atomic_store(&abandoned_count, 0); /* a child has none of them */
}

static void watch_forks(void)
{
    (void)pthread_atfork(NULL, NULL, on_fork);
}

/* ---- lists */

static void list_init(struct list *l)
{
    l->first = NULL;
    l->end = &l->first;
}

static void push(struct list *l, struct quote *quote)
{
    quote->next = NULL;
    *l->end = quote;
    l->end = &quote->next;
}

static struct quote *pop(struct list *l)
{
    struct quote *quote = l->first;
    if (quote != NULL)
        l->first = quote->next;
    if (l->first == NULL)
        l->end = &l->first;
    return quote;
}

static void quote_free(struct quote *quote)
{
    attest_result_done(&quote->result);
    wipe(&quote->order, sizeof(quote->order));
    free(quote);
}

static void free_all(struct list *l)
{
    for (struct quote *quote; (quote = pop(l)) != NULL;)
        quote_free(quote);
}

/* ---- the thread */

/* Returns NULL when the thread should exit. */
static struct quote *take(struct quoter *q)
{
    pthread_mutex_lock(&q->lock);
    while (q->waiting.first == NULL && !q->stopping)
        pthread_cond_wait(&q->changed, &q->lock);
    struct quote *quote = q->stopping ? NULL : pop(&q->waiting);
    pthread_mutex_unlock(&q->lock);
    return quote;
}

static void hand_back(struct quoter *q, struct quote *quote)
{
    pthread_mutex_lock(&q->lock);
    push(&q->made, quote);
    if (!q->stopping)
        q->wake(q->arg);
    pthread_mutex_unlock(&q->lock);
}

static void release(struct quoter *q)
{
    free_all(&q->waiting);
    free_all(&q->made);
    pthread_cond_destroy(&q->changed);
    pthread_mutex_destroy(&q->lock);
    free(q);
}

static void *thread_main(void *arg)
{
    struct quoter *q = arg;
    for (struct quote *quote; (quote = take(q)) != NULL;) {
        quote->rc = attesters_make(q->attesters, &quote->order, &quote->result, &quote->err);
        hand_back(q, quote);
    }
    attesters_free(q->attesters);

    pthread_mutex_lock(&q->lock);
    q->ended = true;
    bool is_abandoned = q->is_abandoned;
    pthread_cond_broadcast(&q->changed);
    pthread_mutex_unlock(&q->lock);

    if (is_abandoned) {
        release(q);
        atomic_fetch_sub(&abandoned_count, 1);
    }
    return NULL;
}

/* ---- the caller's side */

static bool init_sync(struct quoter *q)
{
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    bool ok = pthread_mutex_init(&q->lock, NULL) == 0 && pthread_cond_init(&q->changed, &monotonic) == 0;
    pthread_condattr_destroy(&monotonic);
    return ok;
}

/* Signals belong to the program's own threads. */
static bool start_thread(struct quoter *q)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool ok = pthread_create(&q->thread, NULL, thread_main, q) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return ok;
}

static int start(struct attesters *attesters, void (*wake)(void *arg), void *arg, struct quoter **ret, struct err *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, watch_forks);
    if (atomic_load(&abandoned_count) >= QUOTERS_LEFT_MAX)
        return err_set(err, ERR_UNAVAILABLE, "attester %s: %d earlier calls have not returned yet",
                       attesters_latest(attesters).label, QUOTERS_LEFT_MAX);

    struct quoter *q = calloc(1, sizeof(*q));
    if (q == NULL || !init_sync(q)) {
        free(q);
        return err_nomem(err);
    }

    list_init(&q->waiting);
    list_init(&q->made);
    q->attesters = attesters;
    q->wake = wake;
    q->arg = arg;

    if (!start_thread(q)) {
        release(q);
        return err_set(err, ERR_NOMEM, "cannot start a thread for the attester");
    }
    *ret = q;
    return 0;
}

int quoter_new(struct attesters *attesters, void (*wake)(void *arg), void *arg, struct quoter **ret, struct err *err)
{
    int rc = start(attesters, wake, arg, ret, err);
    if (rc != 0)
        attesters_free(attesters);
    return rc;
}

const struct attesters *quoter_attesters(const struct quoter *q)
{
    return q->attesters;
}

void quoter_explain_silence(const struct quoter *q, uint64_t waited_ms, struct err *err)
{
    const struct attester_name who = attesters_latest(q->attesters);
    (void)err_set(err, ERR_DEADLINE, "attester %s: %s gave no answer in %.0f s", who.label, who.source,
                  (double)waited_ms / 1000);
}

int quoter_ask(struct quoter *q, const struct attest_order *order, quote_done done, void *arg, struct quote **ret,
               struct err *err)
{
    if (q->count == QUOTES_MAX)
        return err_set(err, ERR_FULL, "too many requests for evidence are pending");

    struct quote *quote = calloc(1, sizeof(*quote));
    if (quote == NULL)
        return err_nomem(err);

    quote->quoter = q;
    quote->done = done;
    quote->arg = arg;
    quote->order = *order;
    q->count++;

    pthread_mutex_lock(&q->lock);
    push(&q->waiting, quote);
    pthread_cond_broadcast(&q->changed);
    pthread_mutex_unlock(&q->lock);
    *ret = quote;
    return 0;
}

/* A quote that is in progress or made is freed later, by quoter_collect. */
void quote_cancel(struct quote *quote)
{
    if (quote == NULL)
        return;

    struct quoter *q = quote->quoter;
    pthread_mutex_lock(&q->lock);
    struct quote **at = &q->waiting.first;
    while (*at != NULL && *at != quote)
        at = &(*at)->next;
    bool waits = *at == quote;
    if (waits) {
        *at = quote->next;
        if (*at == NULL)
            q->waiting.end = at;
    }
    quote->done = NULL;
    pthread_mutex_unlock(&q->lock);

    if (waits) {
        quote_free(quote);
        q->count--;
    }
}

void quoter_collect(struct quoter *q)
{
    for (;;) {
        pthread_mutex_lock(&q->lock);
        struct quote *quote = pop(&q->made);
        pthread_mutex_unlock(&q->lock);
        if (quote == NULL)
            return;

        q->count--;
        if (quote->done != NULL)
            quote->done(quote->arg, &quote->result, quote->rc != 0 ? &quote->err : NULL);
        quote_free(quote);
    }
}

void quoter_stop(struct quoter *q)
{
    if (q == NULL)
        return;

    pthread_mutex_lock(&q->lock);
    if (!q->stopping)
        attesters_stop(q->attesters);
    q->stopping = true;
    pthread_cond_broadcast(&q->changed);
    pthread_mutex_unlock(&q->lock);
}

void quoter_free(struct quoter *q, unsigned timeout_ms)
{
    struct timespec until;
    if (q == NULL)
        return;

    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += timeout_ms / 1000;
    until.tv_nsec += (long)(timeout_ms % 1000) * 1000000;
    until.tv_sec += until.tv_nsec / 1000000000;
    until.tv_nsec %= 1000000000;

    pthread_mutex_lock(&q->lock);
    int rc = 0;
    while (!q->ended && rc == 0)
        rc = pthread_cond_timedwait(&q->changed, &q->lock, &until);

    q->is_abandoned = !q->ended;
    if (q->is_abandoned) {
        atomic_fetch_add(&abandoned_count, 1);
        (void)pthread_detach(q->thread);
        pthread_mutex_unlock(&q->lock);
        return;
    }

    pthread_mutex_unlock(&q->lock);
    (void)pthread_join(q->thread, NULL);
    release(q);
}
