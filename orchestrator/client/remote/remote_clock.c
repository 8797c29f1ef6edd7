/* remote_clock: a node reports the time by which it checks documents, which an unsettled jump does not change. */
#include "orchestrator/client/remote/remote_clock.h"
#include "orchestrator/client/remote/remote_private.h"

bool remote_clock_differs(const struct remote *r, uint64_t limit_ms)
{
    const uint64_t now_ms = clock_system_now_ms();
    size_t view_count = 0, other_count = 0;
    for (size_t i = 0; i < r->count; i++) {
        if (r->nodes[i]->view == NULL)
            continue;

        const uint64_t theirs_ms = r->nodes[i]->view->view.time_ms;
        view_count++;
        other_count += (theirs_ms > now_ms ? theirs_ms - now_ms : now_ms - theirs_ms) > limit_ms;
    }
    return 2 * other_count > view_count;
}

bool remote_clock_tolerate(struct remote *r)
{
    r->private->tolerates_clock = true;

    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->err.code == ERR_CLOCK)
            return true;
    return remote_clock_differs(r, REMOTE_LOGIN_MS);
}
