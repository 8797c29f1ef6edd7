/* collateral_reply: builds a page of labels or a batch of items. */
#include "node/collateral/collateral_reply.h"
#include "common/net/limits.h"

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

static void list_items(const struct collateral_set *s, const struct collateral_missing *missing,
                       const struct msg_collateral_get *q, struct collateral_reply *a)
{
    size_t count = 0, bytes = 0;
    for (size_t i = 0; i < q->names.count && i < COLLATERAL_BATCH_MAX && bytes < COLLATERAL_BATCH_BYTES; i++) {
        const struct collateral_item *item = collateral_set_find(s, q->names.at[i].name);
        if (item == NULL && missing != NULL)
            item = collateral_missing_find(missing, q->names.at[i].name);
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
        list_items(s, NULL, &question->collateral_get, ret);
}

void collateral_reply_with_missing(struct node *n, const struct message *question, struct collateral_reply *ret)
{
    if (question->type != MESSAGE_COLLATERAL_GET) {
        collateral_reply(n->stock, question, ret);
        return;
    }

    collateral_missing_prune(&n->missing, n->stock, clock_now_ms(&n->clock));
    list_items(n->stock, &n->missing, &question->collateral_get, ret);
}

void collateral_reply_note(struct node *n, struct collateral_notes *notes, const uint8_t address[16], bool is_guest)
{
    uint8_t source[16];
    if (notes->count == 0)
        return;

    limits_source(address, source);
    collateral_missing_prune(&n->missing, n->stock, clock_now_ms(&n->clock));
    collateral_missing_add(&n->missing, notes, source, is_guest);
}
