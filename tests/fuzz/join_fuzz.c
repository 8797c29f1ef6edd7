/* join_fuzz: a request that is accepted as a node's or a workload's means the same when it is written again. */
#include "orchestrator/admin/join/join_lines.h"
#include "orchestrator/client/join/join_request.h"
#include "orchestrator/client/join/join_workload.h"
#include <stdlib.h>
#include <string.h>

#define NETWORK "example.net"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_node(const struct join_request *q)
{
    struct buf again;
    if (join_request_of_node(q->node, NETWORK, &again, NULL) != 0 || !bytes_equal(buf_view(&again), buf_view(&q->body)))
        abort();
    buf_done(&again);
}

static void check_workload(const struct join_request *q)
{
    struct join_workload w;
    struct join_request again;
    struct buf body;
    join_workload_init(&w);
    if (join_workload_parse(buf_view(&q->body), NETWORK, &w, NULL) != 0 ||
        join_workload_write(&w, NETWORK, &body, NULL) != 0 ||
        join_request_parse(buf_view(&body), NETWORK, JOIN_WORKLOAD, &again, NULL) != 0)
        abort();
    bool has_tpm = !bytes_is_zero(BYTES_OF(q->device.ak_hash));
    if (!name_ok(bytes_str(q->device.id)) || strcmp(q->device.id, again.device.id) != 0 ||
        memcmp(q->device.key_hash, again.device.key_hash, HASH_LEN) != 0 ||
        memcmp(q->device.ak_hash, again.device.ak_hash, HASH_LEN) != 0 ||
        !bytes_equal(buf_view(&q->evidence), buf_view(&again.evidence)) || has_tpm != (q->evidence.len > 0))
        abort();
    join_request_done(&again);
    join_workload_done(&w);
    buf_done(&body);
}

/* A text that is read again adds no line, and conflicts with none. */
static void check_lines(struct bytes text)
{
    json_auto_t *lines = json_object();
    if (join_lines_parse(text, lines, NULL) != 0)
        return;

    const size_t count = json_object_size(lines);
    if (join_lines_parse(text, lines, NULL) != 0 || json_object_size(lines) != count)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_lines(BYTES(data, size));

    unsigned accepted = 0;
    for (enum join_kind kind = JOIN_NODE; kind <= JOIN_DEVICE_CA; kind++) {
        struct join_request q;
        struct err err = {0};
        if (join_request_parse(BYTES(data, size), NETWORK, kind, &q, &err) == 0) {
            accepted++;
            if (kind == JOIN_NODE)
                check_node(&q);
            if (kind == JOIN_WORKLOAD)
                check_workload(&q);
        }
        join_request_done(&q);
    }
    if (accepted > 1) /* a fingerprint must not stand for two kinds of request */
        abort();
    return 0;
}
