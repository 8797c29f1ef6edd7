/* handlers: what a worker does for each kind of request. Only serve.c uses it. */
#ifndef ENFILADE_NODE_TOKEND_HANDLERS_H
#define ENFILADE_NODE_TOKEND_HANDLERS_H

#include "node/tokend/parts.h"
#include "node/tokend/transfer.h"
#include "proto/frame.h"

struct server {
    const struct tokend_config *config;
    int fd;
    struct parts_queue queue;
    struct part part; /* its fd is -1 unless the record is another worker's */
    struct vault vault;
    struct leaf_key *leaf_key;
    size_t garbage_max;  /* the vault's during a release */
    uint64_t proven_ms;  /* of the last canary; monotonic */
    struct buf identity; /* DER */
    struct buf scratch;  /* what a reply's views point to */
    uint8_t sig[ED25519_SIGNATURE_LEN];
    struct transfer_result transferred;
    size_t record_len;
    uint8_t record[RECORD_MAX + 1];
};

/* Runs the canary, and notes when it has passed. */
MUST_CHECK int handlers_prove(struct server *s, struct err *err);
/* Fills *reply but its id. Its views may point into s->scratch. For a part, only s->scratch is filled. */
MUST_CHECK int handlers_run(struct server *s, const struct message *m, struct message *reply, struct err *err);

#endif
