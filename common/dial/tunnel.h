/* tunnel: asks an HTTP proxy for a TCP connection to one address, with the CONNECT method. */
#ifndef ENFILADE_COMMON_DIAL_TUNNEL_H
#define ENFILADE_COMMON_DIAL_TUNNEL_H

#include "common/dial/http_proxy.h"

typedef struct uv_loop_s uv_loop_t;
struct sockaddr;
struct tunnel;

struct tunnel_order {
    const struct sockaddr *at;   /* the proxy: IPv4, IPv6 or vsock */
    const struct sockaddr *from; /* the source address, or NULL */
    const char *credentials;     /* "user:password", or "" */
    const char *target;          /* "host:port" that address_read accepts; the proxy resolves a name */
    unsigned limit_ms;
};

/* Called once, from the loop, and the tunnel is freed afterwards. The callee owns the socket `fd`. If err is not NULL,
 * fd is -1. The code is ERR_UNAVAILABLE if this host has no route to the proxy, else ERR_CLOSED or ERR_DEADLINE. */
typedef void (*tunnel_done)(void *arg, int fd, const struct err *err);

/* The order is needed only during the call. After an error, `done` is not called. */
MUST_CHECK int tunnel_start(uv_loop_t *loop, const struct tunnel_order *order, tunnel_done done, void *arg,
                            struct tunnel **ret, struct err *err);
void tunnel_cancel(struct tunnel *t); /* only before `done`, which is then not called; accepts NULL */

#endif
