/* signer_withdrawals: checks each request against the owners, the stored envelopes and the quotas. */
#include "orchestrator/admin/commands/plan/signer/signer_withdrawals.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/documents/parts_build.h"
#include "common/documents/revoked.h"
#include "common/documents/withdrawal_request.h"
#include "orchestrator/admin/change/change_apply.h"
#include "orchestrator/admin/publish/status_publish.h"
#include "orchestrator/admin/remote/remote_items.h"
#include "orchestrator/admin/remote/remote_policies.h"
#include <inttypes.h>
#include <string.h>

#define BATCH_MAX 128u      /* requests in one poll; each costs a round trip or two */
#define OWNER_BATCH_MAX 64u /* of those, from one owner */
#define OWNER_TOPIC_LEN (sizeof(WITHDRAWAL_TOPIC_PREFIX) - 1 + (size_t)2 * ED25519_PUBLIC_LEN)
#define TEXT_ROWS_MAX 256u
#define REFUSAL_MS (10u * 60u * 1000u)

struct batch {
    struct remote *remote;
    struct signer_withdrawals *state;
    struct withdrawal rows[BATCH_MAX];
    size_t row_count;
    const struct remote_item *accepted[BATCH_MAX], *handled[BATCH_MAX];
    size_t accepted_count, handled_count;
    bool has_more;

    uint8_t counted_owner[ED25519_PUBLIC_LEN]; /* of the last request that needed a new row */
    size_t free_rows;
};

static bool is_same_key(const uint8_t *a, const uint8_t *b)
{
    return memcmp(a, b, ED25519_PUBLIC_LEN) == 0;
}

/* ---- who may withdraw what */

/* Reads only the first page of each list, because a secret can have very many versions. */
static int is_stored(struct remote *r, const struct withdrawal *w, bool *ret, struct err *err)
{
    const struct message question = {.type = MESSAGE_SECRETS_GET,
                                     .secrets_get = {.owner = BYTES_OF(w->owner), .id = BYTES_OF(w->envelope)}};
    if (remote_ask_all(r, &question, MESSAGE_SECRETS, REMOTE_WAIT_MAJORITY) < r->majority)
        return remote_explain(r, "no majority of the nodes sent its list of secrets", err);

    *ret = false;
    for (size_t i = 0; i < r->count; i++)
        *ret = *ret || (r->nodes[i]->answer != NULL && r->nodes[i]->answer->secrets.versions.count > 0);
    return 0;
}

/* For a secret that the status does not list yet. Sets *ret_refusal unless it may be added. */
static int check_new_row(struct batch *b, const struct withdrawal *w, const char **ret_refusal, struct err *err)
{
    bool exists = false;
    size_t neighbour_count = 0;
    TRY(is_stored(b->remote, w, &exists, err));

    const struct document *status = shelf_last_status(b->remote->shelf);
    if (!is_same_key(b->counted_owner, w->owner))
        TRY(signer_quota_free_rows(status, w->owner, &b->free_rows, err));
    memcpy(b->counted_owner, w->owner, ED25519_PUBLIC_LEN);
    TRY(signer_quota_count_neighbours(status, w, &neighbour_count, err));

    if (!exists)
        *ret_refusal = "the nodes have no version of this secret";
    else if (b->free_rows <= b->row_count)
        *ret_refusal = "the status lists too many withdrawn secrets; ask the operators to compact it";
    else if (neighbour_count >= SIGNER_OWNER_NEIGHBOURS_MAX)
        *ret_refusal =
            "too many of your withdrawn secrets are in one part of the status; ask the operators to compact it";
    return 0;
}

static bool takes_turn(struct batch *b, const uint8_t owner[ED25519_PUBLIC_LEN])
{
    for (size_t i = 0; i < b->row_count; i++)
        if (is_same_key(b->rows[i].owner, owner))
            return true; /* it has already paid for this status */
    return signer_quota_take_status(&b->state->quota, owner, clock_system_monotonic_ms());
}

/* ---- the requests */

static void delete_request(struct batch *b, const struct remote_item *item)
{
    struct err err = {.code = 0};
    if (remote_items_delete(b->remote, item->topic, item->hash, &err) != 0)
        log_debug("%s", err.text); /* a later poll finds it again */
}

static void refuse(struct batch *b, const struct remote_item *item, const struct withdrawal *w, const char *reason)
{
    char topic[WITHDRAWAL_TOPIC_SIZE + sizeof(WITHDRAWAL_TOPIC_REFUSED)], hash[2 * HASH_LEN + 1], body[256];
    struct err err = {.code = 0};
    hex_encode(BYTES_OF(item->hash), hash);
    (void)snprintf(topic, sizeof(topic), "%s" WITHDRAWAL_TOPIC_REFUSED, item->topic);
    (void)snprintf(body, sizeof(body), "%s %s\n", hash, reason);
    log_warn("refused %s: %s", item->topic, reason);

    /* With the owner as its author, the answer does not use the quota that the signer needs for claims. */
    const struct msg_item answer = {.topic = bytes_str(topic),
                                    .body = bytes_str(body),
                                    .expires_ms = clock_system_now_ms() + REFUSAL_MS,
                                    .author = BYTES_OF(w->owner)};
    if (remote_items_put(b->remote, &answer, &err) != 0)
        log_debug("%s", err.text);

    delete_request(b, item);
}

static void accept_request(struct batch *b, const struct remote_item *item, const struct withdrawal *w)
{
    size_t i = 0;
    while (i < b->row_count && !(is_same_key(b->rows[i].owner, w->owner) &&
                                 memcmp(b->rows[i].envelope, w->envelope, sizeof(w->envelope)) == 0))
        i++;

    if (i == b->row_count)
        b->rows[b->row_count++] = *w;
    else if (w->least_generation > b->rows[i].least_generation)
        b->rows[i] = *w;
    b->accepted[b->accepted_count++] = item;
}

/* A node could invent a key, a request and an envelope, but not an owner. */
static int open_request(const struct remote *r, const struct remote_item *item, struct withdrawal *ret)
{
    char topic[WITHDRAWAL_TOPIC_SIZE];
    TRY(withdrawal_request_open(r->network, item->body, ret, NULL));
    withdrawal_request_topic(ret, topic);
    return str_equal(topic, item->topic) && signer_quota_is_owner(r->shelf, ret->owner) ? 0 : ERR_SIGNATURE;
}

/* A number that is too long for a part goes into the text, which every workload must fetch. */
static bool is_text_long(const struct document *status)
{
    return status != NULL && status->status.withdrawal_count >= TEXT_ROWS_MAX;
}

static int handle_request(struct batch *b, const struct remote_item *item, struct err *err)
{
    struct withdrawal w;
    const char *refusal = NULL;
    uint64_t least = 0;
    if (open_request(b->remote, item, &w) != 0) {
        log_warn("deleting an invalid item under %s", item->topic);
        delete_request(b, item);
        return 0;
    }

    TRY(revoked_least_generation(shelf_last_status(b->remote->shelf), w.owner, w.envelope, &least, err));
    if (least >= w.least_generation && change_apply_is_stored(b->remote)) {
        delete_request(b, item);
        return 0;
    }

    if (w.least_generation > PART_NUMBER_MAX && is_text_long(shelf_last_status(b->remote->shelf)))
        refusal = "the status has no room for more version numbers of 19 digits; ask the operators to compact it";
    else if (least == 0)
        TRY(check_new_row(b, &w, &refusal, err));

    if (refusal != NULL)
        refuse(b, item, &w, refusal);
    else if (takes_turn(b, w.owner))
        accept_request(b, item, &w);
    else
        b->has_more = true;
    return 0;
}

static bool is_refusal(const char *topic)
{
    const char *last = strrchr(topic, '/');
    return last != NULL && str_equal(last, WITHDRAWAL_TOPIC_REFUSED);
}

/* Nodes let an owner write only the topics that begin with its key. */
static bool has_room(const struct batch *b, const struct remote_item *item)
{
    size_t own_count = 0;
    for (size_t i = 0; i < b->handled_count; i++)
        own_count += strncmp(b->handled[i]->topic, item->topic, OWNER_TOPIC_LEN) == 0;
    return b->handled_count < BATCH_MAX && own_count < OWNER_BATCH_MAX;
}

/* Handles either the items that several nodes hold, or the others. */
static int handle_requests(struct batch *b, const struct remote_items *items, bool shared, struct err *err)
{
    for (size_t i = 0; i < items->count; i++) {
        const struct remote_item *item = &items->at[(b->state->start + i) % items->count];
        if (is_refusal(item->topic) || (item->holder_count > 1) != shared)
            continue;
        if (!has_room(b, item)) {
            b->has_more = true;
            continue;
        }

        b->handled[b->handled_count++] = item;
        TRY(handle_request(b, item, err));
    }
    return 0;
}

static int publish(struct batch *b, uint64_t status_span_ms, struct err *err)
{
    const struct renew_changes changes = {.withdrawals = b->rows, .withdrawal_count = b->row_count, .is_renewal = true};
    TRY(status_publish(b->remote, &(struct status_request){.changes = &changes, .span_ms = status_span_ms}, NULL, err));

    for (size_t i = 0; i < b->row_count; i++) {
        char topic[WITHDRAWAL_TOPIC_SIZE];
        withdrawal_request_topic(&b->rows[i], topic);
        log_info("withdrew the versions before %" PRIu64 " of %s", b->rows[i].least_generation,
                 topic + strlen(WITHDRAWAL_TOPIC_PREFIX));
    }

    for (size_t i = 0; i < b->accepted_count; i++)
        delete_request(b, b->accepted[i]);
    return 0;
}

int signer_withdrawals_poll(struct signer_withdrawals *w, struct remote *r, uint64_t status_span_ms, bool *ret_has_more,
                            struct err *err)
{
    struct batch b = {.remote = r, .state = w};
    struct remote_items items;
    int rc = remote_items_list(r, WITHDRAWAL_TOPIC_PREFIX, true, &items, err);
    w->has_requests = rc == 0 && items.count > 0;
    if (w->has_requests && remote_policies_are_partial(r->shelf)) {
        remote_items_done(&items);
        *ret_has_more = true;
        return 0;
    }

    if (rc == 0) /* first those that a single node cannot have invented */
        rc = handle_requests(&b, &items, true, err);
    if (rc == 0)
        rc = handle_requests(&b, &items, false, err);
    if (rc == 0 && b.row_count > 0)
        rc = publish(&b, status_span_ms, err);

    remote_items_done(&items);
    w->start += OWNER_BATCH_MAX;
    *ret_has_more = b.has_more;
    return rc;
}
