/* collateral_reply: builds a page of labels or a batch of items. */
#include "node/collateral/collateral_reply.h"

static void list_labels(const struct collateral_set *s, const struct msg_collateral_list_get *q,
                        struct collateral_reply *a)
{
    size_t count = 0;
    collateral_set_digest(s, a->digest);
    size_t end = bytes_equal(q->unless, BYTES_OF(a->digest)) ? 0 : collateral_set_count(s);
    for (size_t i = collateral_set_after(s, q->after); i < end && count < COLLATERAL_REPLY_LABELS_MAX; i++) {
        const struct collateral_item *item = collateral_set_at(s, i);
        const struct collateral_label *l = &item->label;
        a->labels[count++] =
            (struct msg_collateral_label){bytes_str(l->name), l->serial, l->issued_ms, l->expires_ms, item->size};
    }
    a->message =
        (struct message){.type = MESSAGE_COLLATERAL_LIST, .collateral_list = {BYTES_OF(a->digest), {a->labels, count}}};
}

static void list_items(const struct collateral_set *s, const struct msg_collateral_get *q, struct collateral_reply *a)
{
    size_t count = 0, bytes = 0;
    for (size_t i = 0; i < q->names.count && i < COLLATERAL_BATCH_MAX && bytes < COLLATERAL_BATCH_BYTES; i++) {
        const struct collateral_item *item = collateral_set_find(s, q->names.at[i].name);
        if (item == NULL || item->size == 0)
            continue;
        a->items[count++] = item->piece;
        bytes += item->size;
    }
    a->message = (struct message){.type = MESSAGE_COLLATERAL, .collateral = {{a->items, count}}};
}

void collateral_reply(const struct collateral_set *s, const struct message *question, struct collateral_reply *ret)
{
    if (question->type == MESSAGE_COLLATERAL_LIST_GET)
        list_labels(s, &question->collateral_list_get, ret);
    else
        list_items(s, &question->collateral_get, ret);
}
