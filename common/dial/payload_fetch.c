/* payload_fetch: sends PayloadGet, and checks the length of each answer. */
#include "common/dial/payload_fetch.h"
#include "common/base/minmax.h"
#include "common/dial/dial_ask.h"
#include "common/documents/payload_holders.h"
#include <stdlib.h>

#define ANSWER_MS 10000u

struct payload_fetch {
    struct dial_ask ask;
    struct payload_fetch_order order;
    uint64_t asked_len, received_len;
};

static size_t chunk_len(const struct payload_fetch *f, uint64_t offset)
{
    return (size_t)min_u64(f->order.len - offset, PAYLOAD_TRANSFER_LEN);
}

static int ask_for_chunk(struct payload_fetch *f, struct err *err)
{
    const struct message m = {
        .type = MESSAGE_PAYLOAD_GET,
        .payload_get = {BYTES_OF(f->order.envelope_hash), f->asked_len, chunk_len(f, f->asked_len)}};
    f->asked_len += m.payload_get.length;
    return dial_ask(&f->ask, &m, MESSAGE_PAYLOAD, ANSWER_MS, err);
}

/* A node answers the requests of one connection in their order, and reads the next when it has sent an answer. */
int payload_fetch_next(struct payload_fetch *f, struct err *err)
{
    const uint64_t last_offset = f->received_len + (uint64_t)f->order.ahead_count * PAYLOAD_TRANSFER_LEN;
    while (f->asked_len < f->order.len && f->asked_len <= last_offset)
        TRY(ask_for_chunk(f, err));
    return 0;
}

static void on_answer(void *arg, struct message *m, const struct err *why)
{
    static const struct err no_copy = {ERR_NOT_FOUND, "it has no copy"};
    static const struct err wrong_length = {ERR_PAYLOAD, "it sent a chunk of the wrong length"};
    struct payload_fetch *f = arg;
    if (m == NULL) {
        f->order.on_chunk(f->order.arg, BYTES_NONE, why->code == ERR_NOT_FOUND ? &no_copy : why);
    } else if (m->payload.data.len != chunk_len(f, f->received_len)) {
        f->order.on_chunk(f->order.arg, BYTES_NONE, &wrong_length);
    } else {
        f->received_len += m->payload.data.len;
        f->order.on_chunk(f->order.arg, m->payload.data, NULL);
    }
    message_free(m);
}

int payload_fetch_start(uv_loop_t *loop, struct tls_context *tls, const struct dial_target *from,
                        const struct payload_fetch_order *order, struct payload_fetch **ret, struct err *err)
{
    struct payload_fetch *f = malloc(sizeof(*f));
    if (f == NULL)
        return err_nomem(err);

    *f = (struct payload_fetch){.order = *order};
    f->ask = (struct dial_ask){.on_answer = on_answer, .arg = f};
    int rc = dial_ask_open(&f->ask, loop, tls, from, err);
    if (rc == 0)
        rc = ask_for_chunk(f, err);
    if (rc != 0) {
        payload_fetch_free(f);
        return rc;
    }

    *ret = f;
    return 0;
}

void payload_fetch_free(struct payload_fetch *f)
{
    if (f == NULL)
        return;
    dial_ask_close(&f->ask);
    free(f);
}
