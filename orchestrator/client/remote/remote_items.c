/* remote_items: copies each node's items into one arena, and merges those with the same topic and hash. */
#include "orchestrator/client/remote/remote_items.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/delta.h"
#include "orchestrator/client/remote/remote_deltas.h"
#include "orchestrator/client/remote/remote_pages.h"
#include <stdlib.h>
#include <string.h>

/* ---- writing */

static int post(struct remote *r, struct message *question, const char *what, struct err *err)
{
    const bool is_delete = question->type == MESSAGE_ITEM_DELETE;
    const struct remote_round round = {.question = question,
                                       .expected = MESSAGE_POSTED,
                                       .need = r->majority,
                                       .limit_ms = is_delete ? 0 : REMOTE_TRANSFER_MS};
    size_t done = 0;
    if (is_delete)
        (void)remote_round_run(r, &round);
    else
        remote_deltas_run(r, &round, &question->item_put.item.body);

    for (size_t i = 0; i < r->count; i++) {
        struct remote_node *n = r->nodes[i];
        if (n->answer == NULL)
            continue;
        bool is_gone = is_delete && remote_code(n->answer->posted.code) == ERR_NOT_FOUND;
        done += is_gone || remote_connection_set_error(n, &n->answer->posted) == 0;
    }

    return done >= r->majority ? 0 : remote_explain(r, what, err);
}

int remote_items_put(struct remote *r, const struct msg_item *item, struct err *err)
{
    uint8_t hash[HASH_LEN];
    sha256(item->body, hash);
    struct message question = {.type = MESSAGE_ITEM_PUT, .item_put = {*item}};
    question.item_put.item.hash = BYTES_OF(hash); /* by which a node recognises a delta */
    return post(r, &question, "no majority of the nodes stored it", err);
}

int remote_items_delete(struct remote *r, const char *topic, const uint8_t hash[HASH_LEN], struct err *err)
{
    struct message question = {.type = MESSAGE_ITEM_DELETE, .item_delete = {bytes_str(topic), BYTES(hash, HASH_LEN)}};
    return post(r, &question, "no majority of the nodes deleted it", err);
}

/* ---- listing */

struct copy { /* one node's copy of an item */
    struct msg_item item;
    size_t node;
};

struct usage {
    size_t count, bytes;
};

struct listing {
    const struct msg_items_get *request;
    struct arena *memory;
    struct usage *usage; /* for each node */
    struct buf copies;   /* an array of struct copy */
    const struct shelf *shelf;
    bool is_out_of_memory;
    bool lacks_base; /* of a delta */
};

/* The copy ends with a NUL that is not counted. */
static struct bytes keep(struct listing *l, struct bytes data)
{
    uint8_t *copy = arena_alloc(l->memory, data.len + 1, 1);
    l->is_out_of_memory = l->is_out_of_memory || copy == NULL;
    if (copy != NULL && data.len > 0)
        memcpy(copy, data.p, data.len);
    return BYTES(copy, copy != NULL ? data.len : 0);
}

static bool is_as_requested(const struct msg_items_get *request, const struct msg_item *item)
{
    uint8_t hash[HASH_LEN];
    if (item->hash.len != HASH_LEN || item->topic.len < request->prefix.len ||
        !bytes_equal(BYTES(item->topic.p, request->prefix.len), request->prefix))
        return false;

    if (request->with_bodies == 0)
        return true;
    sha256(item->body, hash);
    return bytes_equal(item->hash, BYTES_OF(hash));
}

static void keep_item(struct listing *l, size_t node, const struct msg_item *item)
{
    struct copy c = {.node = node,
                     .item = {.topic = keep(l, item->topic),
                              .body = keep(l, l->request->with_bodies != 0 ? item->body : BYTES_NONE),
                              .expires_ms = item->expires_ms,
                              .author = keep(l, item->author),
                              .hash = keep(l, item->hash)}};

    c.item.readers.at = arena_alloc(l->memory, item->readers.count + 1, sizeof(*item->readers.at));
    l->is_out_of_memory = l->is_out_of_memory || c.item.readers.at == NULL;
    for (; !l->is_out_of_memory && c.item.readers.count < item->readers.count; c.item.readers.count++)
        c.item.readers.at[c.item.readers.count].hash = keep(l, item->readers.at[c.item.readers.count].hash);

    if (!l->is_out_of_memory)
        buf_put(&l->copies, BYTES_OF_VALUE(c));
}

static int take_item(struct listing *l, size_t node, struct msg_item item, struct err *err)
{
    CLEANUP(buf_done) struct buf decoded = {0};
    if (l->request->with_bodies == DELTA_BODIES && bytes_equal(item.hash, delta_hash(item.body))) {
        l->lacks_base |= delta_decode(delta_base_of(l->shelf), item.body, &decoded) != 0;
        item.body = buf_view(&decoded);
    }

    struct usage *used = &l->usage[node];
    used->bytes += item.body.len + item.readers.count * 2 * HASH_LEN;
    used->count++;
    if (used->count > REMOTE_ITEMS_PER_NODE_MAX || used->bytes > REMOTE_ITEMS_BYTES_PER_NODE_MAX)
        return err_set(err, ERR_FULL, "it lists too many items");

    if (!is_as_requested(l->request, &item))
        return err_set(err, ERR_FORMAT, "it sent an item that does not match its hash or the request");
    keep_item(l, node, &item);
    return 0;
}

static int take_page(void *listing, size_t node, const struct message *page, struct err *err)
{
    for (size_t i = 0; i < page->items.items.count; i++)
        TRY(take_item(listing, node, page->items.items.at[i], err));
    return 0;
}

static int compare_items(const struct msg_item *a, const struct msg_item *b)
{
    int order = strcmp((const char *)a->topic.p, (const char *)b->topic.p);
    return order != 0 ? order : memcmp(a->hash.p, b->hash.p, HASH_LEN);
}

/* The copies of one item are ordered by expiry, so that the one in the middle is not a single node's invention. */
static int compare_copies(const void *x, const void *y)
{
    const struct copy *a = x, *b = y;
    int order = compare_items(&a->item, &b->item);
    if (order == 0 && a->item.expires_ms != b->item.expires_ms)
        return a->item.expires_ms < b->item.expires_ms ? -1 : 1;
    return order;
}

static int merge(struct copy *copies, size_t count, size_t node_count, struct remote_items *ret)
{
    ret->at = arena_alloc(&ret->memory, count + 1, sizeof(*ret->at));
    if (ret->at == NULL)
        return ERR_NOMEM;

    if (count > 0)
        qsort(copies, count, sizeof(*copies), compare_copies);
    for (size_t first = 0, end = 0; first < count; first = end) {
        struct remote_item *item = &ret->at[ret->count];
        bool *holders = arena_alloc(&ret->memory, node_count, sizeof(*holders));
        if (holders == NULL)
            return ERR_NOMEM;

        for (; end < count && compare_items(&copies[first].item, &copies[end].item) == 0; end++) {
            item->holder_count += !holders[copies[end].node];
            holders[copies[end].node] = true;
        }

        item->holders = holders;
        item->stored = copies[first + (end - first) / 2].item;
        item->topic = (const char *)item->stored.topic.p;
        item->body = item->stored.body;
        memcpy(item->hash, item->stored.hash.p, HASH_LEN);
        ret->count++;
    }
    return 0;
}

int remote_items_list(struct remote *r, const char *prefix, bool with_bodies, struct remote_items *ret, struct err *err)
{
    const struct msg_items_get request = {.prefix = bytes_str(prefix), .with_bodies = with_bodies};
    return remote_items_get(r, request, ret, err);
}

static int list_once(struct remote *r, struct msg_items_get request, struct remote_items *ret, bool *ret_lacks_base,
                     struct err *err)
{
    struct listing l = {.memory = &ret->memory, .shelf = r->shelf};
    const struct remote_pages pages = {.question = {.type = MESSAGE_ITEMS_GET, .items_get = request},
                                       .what = "no majority of the nodes sent its pending items",
                                       .take = take_page,
                                       .arg = &l};

    *ret = (struct remote_items){.count = 0};
    bool *has_answered = arena_alloc(&ret->memory, r->count, sizeof(*has_answered));
    l.request = &pages.question.items_get;
    l.usage = arena_alloc(&ret->memory, r->count, sizeof(*l.usage));
    if (has_answered == NULL || l.usage == NULL)
        return err_nomem(err);

    buf_init(&l.copies, r->count * REMOTE_ITEMS_PER_NODE_MAX * sizeof(struct copy));
    int rc = remote_pages_read(r, &pages, has_answered, err);
    ret->has_answered = has_answered;
    for (size_t i = 0; i < r->count; i++)
        ret->node_count += has_answered[i];

    if (l.is_out_of_memory || !buf_ok(&l.copies) ||
        merge((struct copy *)(void *)l.copies.p, l.copies.len / sizeof(struct copy), r->count, ret) != 0)
        rc = err_nomem(err);
    buf_done(&l.copies);
    *ret_lacks_base = l.lacks_base;
    return rc;
}

int remote_items_get(struct remote *r, struct msg_items_get request, struct remote_items *ret, struct err *err)
{
    bool lacks_base = false;
    const int rc = list_once(r, request, ret, &lacks_base, err);
    if (!lacks_base)
        return rc;

    remote_items_done(ret);
    request.with_bodies = 1;
    return list_once(r, request, ret, &lacks_base, err);
}

void remote_items_done(struct remote_items *items)
{
    arena_done(&items->memory);
    *items = (struct remote_items){.count = 0};
}
