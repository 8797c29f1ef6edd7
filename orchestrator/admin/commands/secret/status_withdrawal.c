/* status_withdrawal: posts the request, waits for the status that lists it, and delivers that status to the nodes. */
#include "orchestrator/admin/commands/secret/status_withdrawal.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/documents/revoked.h"
#include "common/documents/withdrawal_request.h"
#include "orchestrator/admin/commands/secret/fence.h"
#include "orchestrator/admin/remote/remote_items.h"
#include <poll.h>

#define REQUEST_LIFETIME_MS (7 * DAY_MS) /* a signer service that is down enters it later */
#define POLL_MS 250
#define PROGRESS_MS 3000
#define REASON_MAX 300u
#define REFUSAL_HEAD_LEN (2u * HASH_LEN + 1) /* the hash of the request, and a space */

static int post(const struct status_withdrawal *w, struct err *err)
{
    char topic[WITHDRAWAL_TOPIC_SIZE];
    withdrawal_request_topic(&w->row, topic);

    CLEANUP(buf_done) struct buf note = {0};
    TRY(withdrawal_request_sign(w->remote->network, &w->row, &w->remote->key->signer, &note, err));

    const struct msg_item item = {
        .topic = bytes_str(topic), .body = buf_view(&note), .expires_ms = now_ms() + REQUEST_LIFETIME_MS};
    return remote_items_put(w->remote, &item, err);
}

static bool is_entered(const struct status_withdrawal *w)
{
    const struct withdrawal *row = &w->row;
    return w->remote->status_count > 0 &&
           revoked_is_withdrawn(w->remote->statuses[0], row->owner, row->envelope, row->least_generation - 1);
}

/* Anybody who may publish can write a refusal, so it only explains the timeout. */
static int explain_timeout(const struct status_withdrawal *w, struct err *err)
{
    char topic[WITHDRAWAL_TOPIC_SIZE], refused[WITHDRAWAL_TOPIC_SIZE + sizeof(WITHDRAWAL_TOPIC_REFUSED)];
    withdrawal_request_topic(&w->row, topic);
    (void)snprintf(refused, sizeof(refused), "%s" WITHDRAWAL_TOPIC_REFUSED, topic);

    struct remote_items items = {0};
    struct buf reason;
    buf_init(&reason, ERR_TEXT_MAX * (size_t)2);
    if (remote_items_list(w->remote, refused, true, &items, &(struct err){0}) == 0 && items.count > 0) {
        struct bytes body = items.at[0].body;
        if (body.len > REFUSAL_HEAD_LEN + 1) /* without the final newline */
            body = BYTES(body.p + REFUSAL_HEAD_LEN, body.len - REFUSAL_HEAD_LEN - 1);
        buf_str(&reason, "It has reported: ");
        buf_printable(&reason, BYTES(body.p, min_size(body.len, REASON_MAX)));
    } else {
        buf_str(&reason, "The request stays pending for 7 days; `enfilade network status` shows whether it runs");
    }

    err_set(err, ERR_UNAVAILABLE, "'%s' is still readable: the signer service has not entered the withdrawal. %.*s",
            w->name, PRINTF_BYTES(reason));
    buf_done(&reason);
    remote_items_done(&items);
    return ERR_UNAVAILABLE;
}

static int await_status(const struct status_withdrawal *w, uint64_t until_ms, struct err *err)
{
    bool has_said = w->is_quiet;
    for (uint64_t began_ms = clock_system_monotonic_ms(); !is_entered(w);) {
        const uint64_t spent_ms = clock_system_monotonic_ms() - began_ms;
        if (began_ms + spent_ms >= until_ms)
            return explain_timeout(w, err);

        if (spent_ms >= PROGRESS_MS && !has_said) {
            (void)fputs("enfilade: waiting for the signer service\n", stderr);
            has_said = true;
        }

        (void)poll(NULL, 0, POLL_MS);
        (void)!remote_sync(w->remote, &(struct err){0}); /* the next one may succeed */
    }
    return 0;
}

static int deliver_status(const struct status_withdrawal *w, struct err *err)
{
    struct document *status = document_ref(w->remote->statuses[0]);
    int rc = fence_publish(w->remote, status->note, w->fewest_nodes, err);
    document_unref(status);
    return rc;
}

int status_withdrawal_run(const struct status_withdrawal *w, struct err *err)
{
    const uint64_t until_ms = clock_system_monotonic_ms() + w->timeout_ms;
    if (!is_entered(w))
        TRY(post(w, err));

    for (;;) {
        TRY(await_status(w, until_ms, err));
        int rc = deliver_status(w, err);
        if (rc == 0)
            return 0;

        /* Nodes that have an even newer status refuse this one. That one should list the withdrawal too. */
        if (rc != ERR_BUSY || clock_system_monotonic_ms() >= until_ms)
            return err_wrap(err, ERR_UNAVAILABLE,
                            "the withdrawal is signed, but '%s' may stay readable until more nodes have received it",
                            w->name);
        (void)poll(NULL, 0, POLL_MS);
        (void)!remote_sync(w->remote, &(struct err){0});
    }
}
