/* loop: a libuv loop on which every wait has a deadline. */
#include "orchestrator/base/loop.h"
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <uv.h>

#define SHUTDOWN_MS 100 /* time for owners to notice the shutdown, which takes microseconds */

struct own_loop {
    uv_loop_t loop;
    uv_async_t wake;
    atomic_bool is_cancelled;
};

struct loop_wakeup {
    uv_async_t async;
    void (*on_wakeup)(void *arg);
    void *arg;
};

int loop_new(uv_loop_t **ret)
{
    struct own_loop *own = calloc(1, sizeof(*own));
    if (own == NULL || uv_loop_init(&own->loop) != 0) {
        free(own);
        return ERR_NOMEM;
    }

    if (uv_async_init(&own->loop, &own->wake, NULL) != 0) {
        (void)uv_loop_close(&own->loop);
        free(own);
        return ERR_NOMEM;
    }

    uv_unref((uv_handle_t *)&own->wake);
    own->loop.data = own;
    *ret = &own->loop;
    return 0;
}

void loop_cancel(uv_loop_t *loop)
{
    struct own_loop *own = loop->data;
    atomic_store(&own->is_cancelled, true);
    (void)uv_async_send(&own->wake);
}

bool loop_is_cancelled(uv_loop_t *loop)
{
    struct own_loop *own = loop->data; /* NULL if loop_new did not create it */
    return own != NULL && atomic_load(&own->is_cancelled);
}

void loop_resume(uv_loop_t *loop)
{
    struct own_loop *own = loop->data;
    atomic_store(&own->is_cancelled, false);
}

uint64_t loop_now_ms(uv_loop_t *loop)
{
    uv_update_time(loop);
    return uv_now(loop);
}

struct wait {
    uv_timer_t timer;
    uv_prepare_t before_sleep;
    const bool *busy; /* NULL: run while the loop has work other than this wait */
    bool is_late;
};

static bool is_busy(const struct wait *w)
{
    return w->busy != NULL ? *w->busy : uv_loop_alive(w->timer.loop) != 0;
}

static bool should_wait(const struct wait *w)
{
    return !w->is_late && !loop_is_cancelled(w->timer.loop) && is_busy(w);
}

static void on_late(uv_timer_t *t)
{
    ((struct wait *)t->data)->is_late = true;
}

/* An iteration runs the due timers and then sleeps, even if one of them has ended the wait. */
static void on_before_sleep(uv_prepare_t *p)
{
    if (!should_wait(p->data))
        uv_stop(p->loop);
}

static bool run_while(uv_loop_t *loop, const bool *busy, uint64_t until_ms)
{
    struct wait w = {.timer.data = &w, .before_sleep.data = &w, .busy = busy};
    uint64_t now = loop_now_ms(loop);

    uv_timer_init(loop, &w.timer);
    uv_timer_start(&w.timer, on_late, until_ms > now ? until_ms - now : 0, 0);
    uv_prepare_init(loop, &w.before_sleep);
    uv_prepare_start(&w.before_sleep, on_before_sleep);
    uv_unref((uv_handle_t *)&w.before_sleep);
    if (busy == NULL)
        uv_unref((uv_handle_t *)&w.timer);

    while (should_wait(&w))
        uv_run(loop, UV_RUN_ONCE);

    uv_close((uv_handle_t *)&w.timer, NULL);
    uv_close((uv_handle_t *)&w.before_sleep, NULL);
    uv_run(loop, UV_RUN_NOWAIT); /* completes the closing, because both handles live on this stack */
    return !is_busy(&w);
}

bool loop_run_while(uv_loop_t *loop, const bool *busy, uint64_t until_ms)
{
    return run_while(loop, busy, until_ms);
}

void loop_pause(uv_loop_t *loop, unsigned ms)
{
    const bool always = true;
    (void)run_while(loop, &always, loop_now_ms(loop) + ms);
}

/* The owner of the connection sees an error and closes it by its own rules. */
static void shut_down(uv_handle_t *handle, void *)
{
    uv_os_fd_t fd;
    if (handle->type == UV_TCP && uv_fileno(handle, &fd) == 0)
        (void)shutdown(fd, SHUT_RDWR);
}

void loop_free(uv_loop_t *loop, unsigned timeout_ms)
{
    if (loop == NULL)
        return;

    struct own_loop *own = loop->data;
    loop_resume(loop);
    uv_close((uv_handle_t *)&own->wake, NULL);

    if (!run_while(loop, NULL, loop_now_ms(loop) + timeout_ms)) {
        uv_walk(loop, shut_down, NULL);
        (void)run_while(loop, NULL, loop_now_ms(loop) + SHUTDOWN_MS);
    }

    if (uv_loop_close(loop) == 0)
        free(own);
}

/* ---- wakeups */

static void on_async(uv_async_t *async)
{
    const struct loop_wakeup *b = async->data;
    b->on_wakeup(b->arg);
}

int loop_wakeup_new(uv_loop_t *loop, void (*on_wakeup)(void *arg), void *arg, struct loop_wakeup **ret)
{
    struct loop_wakeup *b = calloc(1, sizeof(*b));
    if (b == NULL || uv_async_init(loop, &b->async, on_async) != 0) {
        free(b);
        return ERR_NOMEM;
    }

    b->async.data = b;
    b->on_wakeup = on_wakeup;
    b->arg = arg;
    *ret = b;
    return 0;
}

void loop_wakeup_send(void *wakeup)
{
    struct loop_wakeup *b = wakeup;
    (void)uv_async_send(&b->async);
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void loop_wakeup_free(struct loop_wakeup *b)
{
    if (b != NULL)
        uv_close((uv_handle_t *)&b->async, on_closed);
}
