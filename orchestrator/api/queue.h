/* queue: the requests of one handle, and everything else that the caller's threads share with its engines.
 *
 * Each engine has its own `struct enf`, and the first one has the handle itself. Once an engine's thread runs, only
 * that thread uses it. The exceptions are the configuration, which never changes, and the observer. One lock guards
 * the queue, its engines and its requests, and it is never held while the caller's code runs. The queue is freed when
 * its handle is closed, its threads have exited and its last request is freed. */
#ifndef ENFILADE_API_QUEUE_H
#define ENFILADE_API_QUEUE_H

#include "orchestrator/api/request.h"
#include <sys/types.h>

#define QUEUE_ENGINES_MAX 64u
#define QUEUE_NAMES_MAX 1024u /* secrets that `seen` holds in addition to the configuration's operations */

struct seen_secret { /* what the last successful request for a secret saw */
    char name[SECRET_NAME_MAX + 1];
    struct secret_hashes hashes;
};

struct engine {
    struct queue *queue;
    struct enf *e;
    struct enf_request *current; /* the request that it is executing */
    bool waits_for_approvers;    /* from their first notice to the end of the attempt */
    uint64_t reload_ms;          /* if it could not load the handle's files: when it may try again */
    pthread_t thread;
    bool has_exited;
};

struct queue {
    pid_t owner;
    size_t walks_max;                  /* at once, without those that wait for approvers */
    const struct attesters *attesters; /* NULL if there are none; the engines keep them alive */

    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct enf *e;
    struct seen_secret *seen;    /* a ring of seen_max */
    size_t seen_max, seen_count; /* the count includes the entries that were overwritten */
    struct enf_request *first;   /* all requests that are not freed, oldest first */
    struct engine engines[QUEUE_ENGINES_MAX];
    size_t engine_count, thread_count; /* engines that were started; those that have not exited */
    struct notices past_notices;       /* replayed to an observer that is set later */
    enf_notice_observer notice_observer;
    void *notice_arg;
    bool is_closing, is_closed;
    bool is_shared; /* several threads have been in enf_unseal at once */
};

MUST_CHECK int queue_new(struct enf *e, size_t walks_max, struct err *err); /* takes over e on success. ERR_NOMEM */
/* False for a queue that was inherited across fork, whose lock may be held forever. */
bool queue_is_ours(const struct queue *q);
bool queue_is_observing(struct queue *q); /* this thread is inside one of its observers */
void queue_observe_notices(struct queue *q, enf_notice_observer observer, void *arg);

void queue_lock(struct queue *q); /* also defers pthread_cancel until queue_unlock */
void queue_unlock(struct queue *q);
void queue_leave(struct queue *q); /* unlocks, and frees the queue if it is no longer needed */

/* Call these under the lock. */
void queue_add(struct queue *q, struct enf_request *r);
void queue_interrupt(struct engine *g); /* cancels its current attempt */
void queue_wake(struct queue *q);
/* Waits for queue_wake. Returns false if until_ms has already passed. */
bool queue_await(struct queue *q, uint64_t until_ms);
/* Ends the request with this error, or with its stored outcome if `why` is NULL. */
void queue_end(struct enf_request *r, const struct err *why);
void queue_stop(struct enf_request *r); /* Cancels the request. If it is running, it ends when its attempt returns. */
void queue_drop(struct enf_request *r); /* Frees the request, now or when its attempt returns. */

/* The running attempt calls these, without the lock. For a blocking call they wait until the observer has returned,
 * but not beyond the attempt's deadline. */
void queue_report_visit(struct engine *g, const struct enf_visit *visit);
void queue_report_notice(struct engine *g, const struct enf_notice *notice);
/* The deadline of the running attempt. A wait for approvals suspends it, and the next call of this function starts a
 * new one. */
uint64_t queue_until_ms(struct engine *g);
/* Gives the running attempt this much time from now on. */
void queue_renew_deadline(struct engine *g, uint64_t ms);

#endif
