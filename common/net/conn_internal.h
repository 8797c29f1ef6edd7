/* conn_internal: what conn.c and conn_start.c share. The states are drawn in conn.c. */
#ifndef ENFILADE_COMMON_NET_CONN_INTERNAL_H
#define ENFILADE_COMMON_NET_CONN_INTERNAL_H

#include "common/net/conn.h"
#include "common/net/proxy.h"
#include <uv.h>

#define CONN_CHUNK 65536 /* bytes read at once, and held at most */

enum state { STATE_CONNECTING, STATE_SHAKING, STATE_OPEN, STATE_CLOSING, STATE_CLOSED };

struct conn {
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    } u;
    uv_timer_t guard, owner;
    uv_idle_t kick;
    uv_connect_t connect;
    uv_shutdown_t shutdown;
    int not_begun; /* why no connection could be asked for: libuv's error */
    enum state state;
    bool accepted, is_tcp, was_reached;
    bool silent; /* the owner never got this conn: tell nothing */
    bool told_ready, paused, reading, has_peer_ended;
    unsigned handles;  /* not closed yet */
    unsigned frame_ms; /* how long a frame may take */
    size_t queued;     /* bytes that uv_write holds */
    struct tls_context *context;
    struct tls *tls;             /* NULL: plain */
    struct frame_reader *reader; /* NULL: nothing is read any more */
    struct buf held;
    size_t arrived;             /* bytes of the frame under way, or of the message that the owner paused for */
    size_t *shared, shared_max; /* conn_share's */
    const struct conn_events *events;
    void *arg;
    struct err why;
    char deadline_what[64];
    uint8_t address[16];
    char address_text[64];
    conn_proxied on_proxied; /* not NULL: a PROXY header comes before anything else */
    struct proxy_header proxy;
};

void conn_free(struct conn *c);               /* one that has no handles */
void conn_guard(struct conn *c, unsigned ms); /* it must be open by then */
void conn_name_address(struct conn *c);       /* address_text from address */
/* The socket is connected: shake hands, or be ready in the next round of the loop. */
MUST_CHECK int conn_connected(struct conn *c);

#endif
