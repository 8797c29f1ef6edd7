/* payload_fetch: reads an envelope's payload from one node, chunk by chunk. The caller verifies its hash. */
#ifndef ENFILADE_DIAL_PAYLOAD_FETCH_H
#define ENFILADE_DIAL_PAYLOAD_FETCH_H

#include "common/dial/dial.h"

struct payload_fetch;

struct payload_fetch_order {
    uint8_t envelope_hash[HASH_LEN];
    uint64_t len;         /* of the whole payload; at least 1 */
    unsigned ahead_count; /* chunks to ask for beyond the next one. They arrive without a call of payload_fetch_next */
    /* Runs on the loop, with a borrowed chunk or an error. After an error, only payload_fetch_free may be called. A
     * chunk has PAYLOAD_TRANSFER_LEN bytes unless it is the last, so a node cannot keep the caller waiting with tiny
     * ones. ERR_NOT_FOUND: the node does not have the payload. ERR_VERSION: its release is too old. */
    void (*on_chunk)(void *arg, struct bytes chunk, const struct err *err);
    void *arg;
};

/* Connects, and asks for the first chunk. Its errors are those of dial_start. */
MUST_CHECK int payload_fetch_start(uv_loop_t *loop, struct tls_context *tls, const struct dial_target *from,
                                   const struct payload_fetch_order *order, struct payload_fetch **ret,
                                   struct err *err);
/* Asks for the next chunk, which must exist, and for those ahead. After an error, call only payload_fetch_free. */
MUST_CHECK int payload_fetch_next(struct payload_fetch *f, struct err *err);
void payload_fetch_free(struct payload_fetch *f); /* also cancels, and may be called from on_chunk; NULL is fine */

#endif
