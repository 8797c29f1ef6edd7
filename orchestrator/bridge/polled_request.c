/* polled_request: steps the request whenever its descriptor is readable. */
#include "orchestrator/bridge/polled_request.h"
#include <stdlib.h>
#include <uv.h>

struct polled_request {
    uv_poll_t poll;
    struct enf_request *request;
    void (*done)(void *arg, struct enf_request *request);
    void *arg;
};

static void on_readable(uv_poll_t *poll, [[maybe_unused]] int status, [[maybe_unused]] int events)
{
    struct polled_request *p = poll->data;
    if (enf_step(p->request) != ENF_PENDING)
        p->done(p->arg, p->request);
}

static int begin(uv_loop_t *loop, struct polled_request *p, struct err *err)
{
    int rc = enf_start(p->request);
    if (rc != ENF_PENDING)
        return err_set(err, rc != 0 ? rc : ERR_INTERNAL, "%s", enf_result_of(p->request)->text);

    if (uv_poll_init(loop, &p->poll, enf_fd(p->request)) != 0)
        return err_set(err, ERR_IO, "the event loop cannot watch another descriptor");
    p->poll.data = p;
    (void)uv_poll_start(&p->poll, UV_READABLE, on_readable);
    return 0;
}

int polled_request_start(uv_loop_t *loop, struct enf_request *request,
                         void (*done)(void *arg, struct enf_request *request), void *arg, struct polled_request **ret,
                         struct err *err)
{
    struct polled_request *p = calloc(1, sizeof(*p));
    if (p == NULL) {
        enf_request_free(request);
        return err_nomem(err);
    }

    *p = (struct polled_request){.request = request, .done = done, .arg = arg};
    int rc = begin(loop, p, err);
    if (rc != 0) {
        enf_request_free(request);
        free(p);
        return rc;
    }
    *ret = p;
    return 0;
}

static void on_closed(uv_handle_t *handle)
{
    struct polled_request *p = handle->data;
    enf_request_free(p->request);
    free(p);
}

void polled_request_close(struct polled_request *p)
{
    if (p != NULL)
        uv_close((uv_handle_t *)&p->poll, on_closed);
}
