/* polled_request: runs one request of libenfilade on a libuv loop. */
#ifndef ENFILADE_BRIDGE_POLLED_REQUEST_H
#define ENFILADE_BRIDGE_POLLED_REQUEST_H

#include "common/base/err.h"
#include "orchestrator/enfilade.h"

typedef struct uv_loop_s uv_loop_t;

struct polled_request;

/* Starts the request and takes it over, also after an error. `done` is called from the loop when the request has ended,
 * and must call polled_request_close. */
MUST_CHECK int polled_request_start(uv_loop_t *loop, struct enf_request *request,
                                    void (*done)(void *arg, struct enf_request *request), void *arg,
                                    struct polled_request **ret, struct err *err);
/* Cancels the request if it still runs. The loop frees it later. NULL is fine. */
void polled_request_close(struct polled_request *p);

#endif
