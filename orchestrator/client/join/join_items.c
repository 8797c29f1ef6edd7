/* join_items: names the topics, and calls the remote library. */
#include "orchestrator/client/join/join_items.h"
#include "common/base/clock.h"
#include "orchestrator/client/join/join_request.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct join_topic join_items_topic(const uint8_t hash[HASH_LEN], const char *part)
{
    struct join_topic topic;
    char hex[JOIN_FINGERPRINT_LEN + 1];
    hex_encode(BYTES(hash, JOIN_FINGERPRINT_LEN / 2), hex);
    (void)snprintf(topic.text, sizeof(topic.text), "request/%s%s%s", hex, part != NULL ? "/" : "",
                   part != NULL ? part : "");
    return topic;
}

int join_items_put(struct remote *r, struct join_topic topic, struct bytes body, uint64_t lifetime_ms, struct err *err)
{
    const struct msg_item item = {
        .topic = bytes_str(topic.text), .body = body, .expires_ms = clock_system_now_ms() + lifetime_ms};
    return remote_items_put(r, &item, err);
}

int join_items_put_request(struct remote *r, struct bytes body, struct err *err)
{
    uint8_t hash[HASH_LEN];
    sha256(body, hash);
    int rc = join_items_put(r, join_items_topic(hash, NULL), body, JOIN_ITEMS_LONG_MS, err);
    if (rc != 0)
        return err_wrap(err, rc, "the request was not posted");
    return 0;
}

static int compare_topic(const void *topic, const void *item)
{
    return strcmp(topic, ((const struct remote_item *)item)->topic);
}

const struct remote_item *join_items_first(const struct remote_items *items, struct join_topic topic)
{
    if (items->count == 0)
        return NULL;

    const struct remote_item *item = bsearch(topic.text, items->at, items->count, sizeof(*item), compare_topic);
    while (item != NULL && item > items->at && str_equal(item[-1].topic, topic.text))
        item--;
    return item;
}

bool join_items_search(const struct remote_items *items, struct join_topic topic, join_items_accept accept, void *arg)
{
    const struct remote_item *item = join_items_first(items, topic);
    for (; item != NULL && item < items->at + items->count && str_equal(item->topic, topic.text); item++)
        if (accept(arg, item->body))
            return true;
    return false;
}

int join_items_find(struct remote *r, struct join_topic topic, join_items_accept accept, void *arg, struct err *err)
{
    struct remote_items items = {0};
    int rc = remote_items_list(r, topic.text, true, &items, err);
    const bool is_found = join_items_search(&items, topic, accept, arg);
    remote_items_done(&items);
    if (is_found)
        return 0;
    return rc != 0 ? rc : ERR_NOT_FOUND;
}
