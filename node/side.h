/* side: a second way to the token, for what must not wait behind a flood of shares.
 *
 * tokend's workers take requests in order, and a share that has begun cannot be put aside. While they are all at work,
 * a visit waits for one three times: for its share, for its checkpoint's signature, and at each mirror for the
 * cosignature. So tokend has spare workers behind a side door, which the flood never gets.
 *
 *   closed ──needed──> knocking ──a worker answers──> open ──not needed for SIDE_LINGER_MS, or a failure──> closed
 *
 * The workers live as long as the connection: a node without a flood holds no more sessions in its HSM than it did.
 * Where there is no such door (`spare_workers: 0`, an older tokend) everything takes the main one. Rejected: keeping
 * one of the ordinary workers free, which costs half of a token that has two. */
#ifndef ENFILADE_NODE_SIDE_H
#define ENFILADE_NODE_SIDE_H

#include "node/token/ask.h"

#define SIDE_LINGER_MS 60000u /* logins are slow, and floods come in waves */
#define SIDE_RETRY_MS 10000u

struct side { /* zero at first */
    struct token
        token; /* the node's table: signatures go by the side door while it is in use, all else by the main one */
    struct token aside; /* everything goes by the side door, likewise */
    struct ask *main, *ask;
    uv_loop_t *loop;
    const char *path; /* of the main door; borrowed */
    unsigned peer_uid;
    bool is_open, is_needed;
    uint64_t needed_ms, retry_ms; /* when it last was; not before then */
};

void side_init(struct side *s, uv_loop_t *loop, struct ask *main, const char *path, unsigned peer_uid);
/* Several times a second. -> is it in use? */
bool side_tick(struct side *s, bool is_needed, uint64_t now_ms);
/* Before the main one is stopped. Fails what is pending with ERR_CLOSED. stopped may be called at once. */
void side_stop(struct side *s, void (*stopped)(void *arg), void *arg);

#endif
