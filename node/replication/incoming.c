/* incoming: tracks the peers' unanswered requests and sends the answers. */
#include "common/base/cleanup.h"
#include "node/replication/inside.h"
#include <stdlib.h>

struct incoming *incoming_find(struct mesh *m, uint64_t request)
{
    struct incoming *in = m->incoming;
    while (in != NULL && in->request != request)
        in = in->next;
    return in;
}

static void end_incoming(struct mesh *m, uint64_t request)
{
    for (struct incoming **at = &m->incoming; *at != NULL; at = &(*at)->next) {
        struct incoming *in = *at;
        if (in->request != request)
            continue;

        *at = in->next;
        m->members[in->peer]->serving--;
        message_free(in->message);
        free(in);
        return;
    }
}

/* Returns the length of the record that was sent. */
static size_t send_answer(struct mesh *m, uint64_t request, const struct message *answer)
{
    if (m->carrier == NULL)
        return 0;

    struct message tailored = *answer;
    tailored.level = carrier_request_level(m->carrier, request);

    CLEANUP(buf_done) struct buf record;
    buf_init(&record, RECORD_PEER_MAX);
    int rc = record_pack(&tailored, &record, &(struct err){0});
    carrier_answer(m->carrier, request, rc == 0 ? buf_view(&record) : BYTES_NONE);
    return record.len;
}

/* Answers count against the peer's rate limit, because a request of 100 bytes can ask for 256 KiB. */
static void charge(struct mesh *m, uint64_t request, size_t len)
{
    const struct incoming *in = incoming_find(m, request);
    if (in != NULL)
        m->members[in->peer]->bytes_left -= (int64_t)len * 1000;
}

void incoming_answer(struct mesh *m, uint64_t request, const struct message *answer)
{
    charge(m, request, send_answer(m, request, answer));
    end_incoming(m, request);
}

void incoming_answer_error(struct mesh *m, uint64_t request, int code)
{
    const struct message ok = {.type = MESSAGE_GOSSIP_OK, .gossip_ok.result = err_wire(code)};
    (void)send_answer(m, request, &ok);
    end_incoming(m, request);
}

void incoming_answer_segment(struct mesh *m, uint64_t request, enum gossip_result result)
{
    struct message answer = {.type = MESSAGE_SEGMENT_ANSWER,
                             .segment_answer = {.result = result, .retry_after_ms = MESH_RETRY_MS}};
    if (result != GOSSIP_BUSY)
        answer.segment_answer.retry_after_ms = 0;
    incoming_answer(m, request, &answer);
}

void incoming_drop_all(struct mesh *m)
{
    while (m->incoming != NULL)
        end_incoming(m, m->incoming->request);
}
