/* queue: the requests of one handle, and all else that callers' threads and the engine's share.
 *
 * Once the engine's thread runs, `struct enf` is its alone, but for the configuration, which never changes, and the
 * observer. One lock guards the queue and its requests; it is never held while the caller's code runs. The queue lives
 * until its handle is closed, its thread has ended and its last request is freed. */
#ifndef ENFILADE_API_QUEUE_H
#define ENFILADE_API_QUEUE_H

#include "orchestrator/api/request.h"
#include <sys/types.h>

struct queue {
    pid_t owner;
    struct secret_hashes
        *hashes; /* the thread's: by the configuration's operations, as their last success found them */

    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct enf *e;
    struct enf_request *first;   /* all that are not freed, the oldest first */
    struct enf_request *current; /* whose turn it is */
    struct notices past_notices; /* for an observer that comes late */
    enf_notice_observer notice_observer;
    void *notice_arg;
    pthread_t thread;
    bool has_thread, is_closing, is_closed;
    bool is_shared; /* simple_call.c's */
};

MUST_CHECK int queue_new(struct enf *e, struct err *err); /* takes e, unless it fails. ERR_NOMEM */
bool queue_is_ours(const struct queue *q); /* not a parent process's, whose lock may be closed for good */
bool queue_is_observing(struct queue *q);  /* this thread is inside one of its observers */
void queue_observe_notices(struct queue *q, enf_notice_observer observer, void *arg);

void queue_lock(struct queue *q); /* pthread_cancel has to wait until it is unlocked */
void queue_unlock(struct queue *q);
void queue_leave(struct queue *q); /* unlocks, and frees it if nobody needs it any more */

/* Under the lock. */
void queue_add(struct queue *q, struct enf_request *r);
void queue_interrupt(struct queue *q); /* the current turn */
void queue_wake(struct queue *q);
bool queue_await(struct queue *q, uint64_t until_ms);         /* a wake; false: until_ms had come already */
void queue_end(struct enf_request *r, const struct err *why); /* why NULL: with the outcome that it has */
void queue_stop(struct enf_request *r);                       /* as cancelled: at once, or when its turn ends */
void queue_drop(struct enf_request *r);                       /* nobody wants it: freed now or after its turn */

/* For the turn under way, without the lock. A blocking caller's observers are waited for, but not beyond the turn's
 * time. */
void queue_report_visit(struct queue *q, const struct enf_visit *visit);
void queue_report_notice(struct queue *q, const struct enf_notice *notice);
/* When the turn's time ends. After a wait for people it has none until this is asked, and then its deadline anew. */
uint64_t queue_until_ms(struct queue *q);

#endif
