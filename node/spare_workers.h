/* spare_workers: a second connection to tokend, for requests that must not wait behind a flood or a long release.
 *
 * tokend's workers serve requests in order and cannot interrupt one. If all of them are busy, a visit waits for a
 * worker three times: for its share, for the signature of its checkpoint, and at each mirror for the cosignature.
 * tokend therefore offers spare workers on a second socket. The flooding tenant's shares are never sent there, and
 * neither are releases of several shares.
 *
 *   closed ──needed──> connecting ──a worker answers──> open ──failure, or not needed for SPARE_LINGER_MS──> closed
 *
 * The spare workers exist only while this connection does, so they hold no HSM sessions in normal operation. If the
 * second socket does not exist (`spare_workers: 0`), all requests use the main connection.
 * Reserving one of the ordinary workers instead would halve the throughput of a token that has two. */
#ifndef ENFILADE_NODE_SPARE_WORKERS_H
#define ENFILADE_NODE_SPARE_WORKERS_H

#include "node/token/ask.h"

#define SPARE_LINGER_MS 60000u /* HSM logins are slow, and floods tend to recur */
#define SPARE_RETRY_MS 10000u  /* between two connection attempts */

struct spare_workers {
    struct token token;          /* sends signature requests to the spare workers while they are in use */
    struct token priority_token; /* sends all requests to the spare workers while they are in use */
    struct ask *main;            /* borrowed; takes all other requests */
    struct ask *spare;           /* NULL while closed */
    uv_loop_t *loop;
    const char *path; /* of tokend's main socket; borrowed */
    unsigned peer_uid;
    bool is_open, is_needed;
    bool is_newly_open;        /* opened since the last tick */
    uint64_t needed_ms;        /* when they were last needed */
    uint64_t without_batch_ms; /* when the main connection last had no release of several shares */
    uint64_t retry_ms;         /* earliest time of the next connection attempt */
};

void spare_workers_init(struct spare_workers *s, uv_loop_t *loop, struct ask *main, const char *path,
                        unsigned peer_uid);
/* Opens or closes the connection. Call it several times a second. Returns true if the spare workers are in use. */
bool spare_workers_tick(struct spare_workers *s, bool is_needed, uint64_t now_ms);
/* Call this before stopping the main connection. Pending requests fail with ERR_CLOSED. stopped may be NULL, and may
 * be called before this function returns. s may also be all zeros. */
void spare_workers_stop(struct spare_workers *s, void (*stopped)(void *arg), void *arg);

#endif
