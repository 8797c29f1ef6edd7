/* request: the timer descriptor of a request, and freeing what the request owns. */
#include "orchestrator/api/request.h"
#include <errno.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

void outcome_free_secret(struct enf_secret *s)
{
    if (s != NULL)
        secret_free(s->secret);
    free(s);
}

void outcome_done(struct outcome *o)
{
    for (size_t i = 0; i < o->part_count; i++)
        outcome_free_secret(o->parts[i].secret);
    free(o->parts);
    outcome_free_secret(o->secret);
    buf_done(&o->explanation);
    buf_done(&o->missing_text);
    *o = (struct outcome){0};
}

/* ---- its descriptor */

uint64_t request_now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000 + 1;
}

/* Setting the timer also clears an earlier expiration. */
static void fire_in(const struct enf_request *r, uint64_t ms)
{
    struct itimerspec when = {0};
    if (ms != REQUEST_NEVER)
        when.it_value = (struct timespec){.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000 + 1};
    (void)timerfd_settime(r->fd, 0, &when, NULL);
}

void request_arm(struct enf_request *r)
{
    uint64_t now = request_now_ms();
    if (r->events.undelivered != NULL || r->state == REQUEST_ENDED || r->limit_ms <= now)
        fire_in(r, 0);
    else
        fire_in(r, r->limit_ms == REQUEST_NEVER ? REQUEST_NEVER : r->limit_ms - now);

    if (r->is_cancelled && !r->is_stopping) /* request_cancel takes no lock, so we may just have cleared its signal */
        fire_in(r, 0);
}

void request_cancel(struct enf_request *r)
{
    int kept = errno;
    r->is_cancelled = true;
    fire_in(r, 0);
    errno = kept;
}

/* ---- freeing */

void request_close_output(struct enf_request *r)
{
    if (r->output >= 0)
        (void)close(r->output);
    r->output = -1;
}

void request_destroy(struct enf_request *r)
{
    request_close_output(r);
    if (r->fd >= 0)
        (void)close(r->fd);

    event_list_done(&r->events);
    outcome_done(&r->outcome);
    free(r->chain_path);
    free(r->reason);
    free(r->input);
    free(r->items);
    free(r);
}

static uint64_t total_ms(const struct enf_request *r)
{
    if (r->wait_ms > 0)
        return r->wait_ms;
    if (r->busy_wait_ms > 0)
        return r->busy_wait_ms;
    return r->kind == REQUEST_WATCH && !r->has_deadline ? REQUEST_NEVER : r->order.deadline_ms;
}

void request_begin(struct enf_request *r, uint64_t now)
{
    r->began_ms = now;
    r->end_ms = total_ms(r) < INT64_MAX ? now + total_ms(r) : REQUEST_NEVER;
    r->limit_ms = r->end_ms;
}
