/* grpc_session: the server's side of one gRPC connection with unary calls, as bytes in and bytes out.
 *
 * Source: doc/PROTOCOL-HTTP2.md in github.com/grpc/grpc. */
#ifndef ENFILADE_BRIDGE_GRPC_SESSION_H
#define ENFILADE_BRIDGE_GRPC_SESSION_H

#include "common/base/bytes.h"

#define GRPC_CALLS_MAX 64u                   /* at once, on one connection */
#define GRPC_REQUEST_MAX ((size_t)64 * 1024) /* bytes of a request message */
#define GRPC_RESPONSE_MAX 4096u

struct grpc_response {
    uint8_t message[GRPC_RESPONSE_MAX];
    size_t len;
};

struct grpc_service {
    /* Returns 0 with a response, an error, or a positive number to get the call again at each grpc_session_retry.
     * `method` is a path such as "/package.Service/Method". ERR_VERSION means that there is no such method. */
    int (*call)(void *arg, const char *method, struct bytes request, struct grpc_response *ret, struct err *err);
    void *arg;
};

struct grpc_session;

/* `service` is copied. ERR_NOMEM. */
MUST_CHECK int grpc_session_new(const struct grpc_service *service, struct grpc_session **ret);
void grpc_session_free(struct grpc_session *s); /* NULL is fine */

/* Takes bytes from the peer and calls the service. After ERR_FORMAT, close the connection. */
MUST_CHECK int grpc_session_feed(struct grpc_session *s, struct bytes input);
void grpc_session_retry(struct grpc_session *s);
/* Returns the next bytes to send, which are valid until the next call, or none. Call it after new, feed and retry until
 * it returns none. ERR_CLOSED when the connection has ended. */
MUST_CHECK int grpc_session_output(struct grpc_session *s, struct bytes *ret_output);

#endif
