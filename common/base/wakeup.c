/* wakeup: an eventfd that the loop polls. */
#include "common/base/wakeup.h"
#include <sys/eventfd.h>
#include <unistd.h>

/* In this order: whoever still finds it pending is served by the call that follows. */
static void on_readable(uv_poll_t *handle, int status, int events)
{
    struct wakeup *w = (struct wakeup *)(void *)handle; /* its first member */
    eventfd_t count = 0;
    (void)status, (void)events;
    (void)eventfd_read(w->fd, &count);
    (void)atomic_exchange(&w->is_pending, false);
    w->woken(w);
}

int wakeup_init(struct wakeup *w, uv_loop_t *loop, void (*woken)(struct wakeup *w))
{
    w->woken = woken;
    atomic_init(&w->is_pending, false);
    w->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (w->fd < 0)
        return ERR_NOMEM;
    if (uv_poll_init(loop, &w->handle, w->fd) != 0) {
        (void)close(w->fd);
        return ERR_NOMEM;
    }
    (void)uv_poll_start(&w->handle, UV_READABLE, on_readable); /* fails only for a descriptor that is polled already */
    return 0;
}

void wakeup_send(struct wakeup *w)
{
    if (!atomic_exchange(&w->is_pending, true))
        (void)eventfd_write(w->fd, 1); /* cannot block or fail: the count stays small */
}

void wakeup_done(struct wakeup *w)
{
    (void)close(w->fd);
}
