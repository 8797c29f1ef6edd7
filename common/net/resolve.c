/* resolve: runs getaddrinfo on a detached thread.
 *
 * The loop and the thread each hold a reference and may finish in either order. `lock` guards `is_closed`. Once that is
 * set, the thread does not touch any handle.
 *
 * libuv's thread pool is not used because it is joined at exit. With an unresponsive name server, `enfilade open` would
 * outlive its deadline by half a minute. */
#include "common/net/resolve.h"
#include "common/base/bytes.h"
#include "common/base/value_text.h"
#include "common/net/address.h"
#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <uv.h>

#define HANDLES 2
#define PACE_MS 500u

struct resolve {
    uv_async_t answered;
    uv_timer_t timeout;
    unsigned open_handles;
    resolve_done done; /* NULL once it was called or cancelled */
    void *arg;
    unsigned ms;
    pthread_mutex_t lock;
    bool is_closed;
    atomic_uint refs; /* held by the loop and by the thread */
    /* The thread owns the following fields until it signals `answered`. */
    char host[ADDRESS_HOST_MAX + 1];
    uint16_t port;
    int failure; /* of getaddrinfo */
    struct sockaddr_storage found[RESOLVE_FOUND_MAX];
    size_t count;
};

static atomic_uint threads;

static void unref(struct resolve *r)
{
    if (atomic_fetch_sub(&r->refs, 1) != 1)
        return;
    (void)pthread_mutex_destroy(&r->lock);
    free(r);
}

/* ---- the thread */

static bool take(struct resolve *r, const struct addrinfo *a)
{
    struct sockaddr_storage *to = &r->found[r->count];
    if (r->count == RESOLVE_FOUND_MAX || a->ai_addrlen > sizeof(*to))
        return false;

    memset(to, 0, sizeof(*to));
    memcpy(to, a->ai_addr, a->ai_addrlen);
    r->count++;
    return true;
}

static const struct addrinfo *next_of(const struct addrinfo *a, int family, bool same)
{
    while (a != NULL && (a->ai_family == family) != same)
        a = a->ai_next;
    return a;
}

/* Alternates between the address family that the system prefers and the other one. */
static void take_alternating(struct resolve *r, const struct addrinfo *all)
{
    int family = all->ai_family;
    const struct addrinfo *first = all, *second = next_of(all, family, false);
    while (first != NULL || second != NULL) {
        if (first != NULL && take(r, first))
            first = next_of(first->ai_next, family, true);
        else
            first = NULL;
        if (second != NULL && take(r, second))
            second = next_of(second->ai_next, family, false);
        else
            second = NULL;
    }
}

static void *lookup_thread(void *arg)
{
    struct resolve *r = arg;
    struct addrinfo *all = NULL;
    /* AI_ADDRCONFIG is not set, because it would find nothing on a host that has only loopback addresses. */
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};

    r->failure = getaddrinfo(r->host, number_text(r->port).text, &hints, &all);
    if (r->failure == 0) {
        take_alternating(r, all);
        freeaddrinfo(all);
    }

    (void)pthread_mutex_lock(&r->lock);
    if (!r->is_closed)
        (void)uv_async_send(&r->answered);
    (void)pthread_mutex_unlock(&r->lock);

    atomic_fetch_sub(&threads, 1);
    unref(r);
    return NULL;
}

/* The thread blocks all signals, because they belong to the program that embeds this code. */
static int start_thread(struct resolve *r)
{
    sigset_t all, before;
    pthread_attr_t attributes;
    pthread_t thread;
    if (pthread_attr_init(&attributes) != 0)
        return ERR_NOMEM;

    (void)pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    int rc = pthread_create(&thread, &attributes, lookup_thread, r);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    (void)pthread_attr_destroy(&attributes);
    return rc == 0 ? 0 : ERR_NOMEM;
}

/* ---- the loop */

static void on_closed(uv_handle_t *handle)
{
    struct resolve *r = handle->data;
    if (--r->open_handles == 0)
        unref(r);
}

static void close_handles(struct resolve *r)
{
    if (uv_is_closing((uv_handle_t *)&r->timeout))
        return;

    (void)pthread_mutex_lock(&r->lock);
    r->is_closed = true;
    (void)pthread_mutex_unlock(&r->lock);
    uv_close((uv_handle_t *)&r->answered, on_closed);
    uv_close((uv_handle_t *)&r->timeout, on_closed);
}

static void call_done(struct resolve *r, size_t count, const struct err *err)
{
    resolve_done done = r->done;
    r->done = NULL;
    (void)uv_timer_stop(&r->timeout);
    if (done != NULL)
        done(r->arg, r->found, count, err); /* may free r */
}

static void report_answer(uv_timer_t *timer)
{
    struct resolve *r = timer->data;
    struct err err = {.code = 0};
    if (r->count == 0)
        (void)err_set(&err, ERR_UNAVAILABLE, "host name '%s': %s", r->host,
                      r->failure != 0 ? gai_strerror(r->failure) : "it has no address");
    call_done(r, r->count, &err);
}

/* Name servers that refuse their packets fail at once, and every caller tries again. The delay paces all of them. */
static void on_answered(uv_async_t *async)
{
    struct resolve *r = async->data;
    if (r->failure == EAI_AGAIN)
        (void)uv_timer_start(&r->timeout, report_answer, PACE_MS, 0);
    else
        report_answer(&r->timeout);
}

static void on_timeout(uv_timer_t *timer)
{
    struct resolve *r = timer->data;
    struct err err = {.code = 0};
    (void)err_set(&err, ERR_UNAVAILABLE, "host name '%s': no name server answered within %u ms", r->host, r->ms);
    call_done(r, 0, &err);
}

int resolve_start(uv_loop_t *loop, const char *host, uint16_t port, unsigned ms, resolve_done done, void *arg,
                  struct resolve **ret)
{
    struct resolve *r = strlen(host) <= ADDRESS_HOST_MAX ? calloc(1, sizeof(*r)) : NULL;
    if (r == NULL || pthread_mutex_init(&r->lock, NULL) != 0) {
        free(r);
        return ERR_NOMEM;
    }
    if (uv_async_init(loop, &r->answered, on_answered) != 0) {
        (void)pthread_mutex_destroy(&r->lock);
        free(r);
        return ERR_NOMEM;
    }

    (void)uv_timer_init(loop, &r->timeout);
    r->answered.data = r;
    r->timeout.data = r;
    r->open_handles = HANDLES;
    r->done = done;
    r->arg = arg;
    r->ms = ms;
    WORDS_COPY(r->host, host);
    r->port = port;
    atomic_init(&r->refs, 2);

    const bool has_room = atomic_fetch_add(&threads, 1) < RESOLVE_THREADS_MAX;
    int rc = ERR_BUSY;
    if (has_room)
        rc = start_thread(r);
    if (rc != 0) {
        atomic_fetch_sub(&threads, 1);
        atomic_fetch_sub(&r->refs, 1); /* the thread's reference */
        close_handles(r);
        return rc;
    }

    (void)uv_timer_start(&r->timeout, on_timeout, ms, 0);
    *ret = r;
    return 0;
}

void resolve_free(struct resolve *r)
{
    if (r == NULL)
        return;
    r->done = NULL;
    close_handles(r);
}
