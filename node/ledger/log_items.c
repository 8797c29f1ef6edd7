/* log_items: appends on their way from list to list, until they are done. */
#include "node/ledger/log_inside.h"

#include "common/base/cleanup.h"
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

void list_push(struct list *list, struct item *item)
{
    item->next = NULL;
    if (list->last != NULL)
        list->last->next = item;
    else
        list->first = item;
    list->last = item;
    list->count++;
}

struct item *list_pop(struct list *list)
{
    struct item *item = list->first;
    if (item == NULL)
        return NULL;
    list->first = item->next;
    if (list->first == NULL)
        list->last = NULL;
    list->count--;
    return item;
}

void list_move_front(struct list *to, struct list *from)
{
    if (from->first == NULL)
        return;
    from->last->next = to->first;
    if (to->last == NULL)
        to->last = from->last;
    to->first = from->first;
    to->count += from->count;
    *from = (struct list){NULL, NULL, 0};
}

void item_fail(struct item *item, int code, const struct err *err)
{
    item->state = ITEM_FAILED;
    if (err != NULL)
        item->err = *err;
    if (item->err.text[0] == '\0')
        (void)err_set(&item->err, code, "%s", err_advice_text(code));
    item->err.code = code;
}

static void item_free(struct item *item)
{
    buf_done(&item->entry);
    buf_done(&item->under);
    free(item->proof);
    free(item);
}

/* done may do anything but free the log: append again, ask for a receipt, stop. */
static void items_finish(struct node_log *l, struct item *item, const struct err *err)
{
    struct log_append *a = item->a;
    a->entry_index = item->index;
    l->items--;
    a->done(a, err);
    item_free(item);
}

static void items_finish_signed(struct node_log *l, struct item *item, struct bytes note)
{
    CLEANUP(buf_done) struct buf receipt;
    const struct err nomem = {ERR_NOMEM, "no memory for a receipt"};
    assert(item->proof != NULL && item->entry.len > 0); /* nobody is told of what was not proven */
    if (l->on_entry != NULL && !item->receipt_only)
        l->on_entry(l->head_arg, item->index, item->since_ms);
    buf_init(&receipt, RECEIPT_MAX);
    receipt_make(item->index, (const uint8_t(*)[HASH_LEN])item->proof, item->proof_count,
                 item->under.len > 0 ? buf_view(&item->under) : note, &receipt);
    item->a->entry_bytes = buf_view(&item->entry);
    item->a->receipt = buf_view(&receipt);
    items_finish(l, item, buf_ok(&receipt) ? NULL : &nomem);
}

static void finish_all(struct node_log *l, struct list *list, const struct err *err)
{
    struct list now = *list;
    *list = (struct list){NULL, NULL, 0};
    for (struct item *item; (item = list_pop(&now)) != NULL;)
        items_finish(l, item, err);
}

/* The head cannot change before this returns: answers of the token come from the loop. */
void items_finish_all_signed(struct node_log *l, struct list *list)
{
    struct list now = *list;
    *list = (struct list){NULL, NULL, 0};
    for (struct item *item; (item = list_pop(&now)) != NULL;)
        items_finish_signed(l, item, buf_view(&l->head_note));
}

void items_drop_all(struct node_log *l)
{
    finish_all(l, &l->queue, &l->broken);
    finish_all(l, &l->waiting, &l->broken);
    finish_all(l, &l->signing, &l->broken);
}

bool node_log_is_slow(const struct node_log *l)
{
    return l->slow_count == LOG_SLOW_COUNT;
}

void items_expire(struct node_log *l, struct list *list, uint64_t now_ms, const char *why)
{
    struct list keep = {NULL, NULL, 0}, late = {NULL, NULL, 0};
    uint64_t limit_ms = token_wait_ms(l->token, LOG_SIGN_WAIT_MS) + (node_log_is_slow(l) ? LOG_SLOW_PATIENCE_MS : 0);
    for (struct item *item; (item = list_pop(list)) != NULL;)
        list_push(now_ms - item->since_ms > limit_ms ? &late : &keep, item);
    *list = keep;
    for (struct item *item; (item = list_pop(&late)) != NULL;) {
        struct err err = {.code = 0};
        (void)err_set(&err, ERR_TOKEN, "entry %" PRIu64 " is written, but its checkpoint is not signed yet: %s",
                      item->index, why);
        items_finish(l, item, &err);
    }
}

void items_sort(struct node_log *l, struct list *group, struct list *ret_unsigned, struct bytes note, bool cancelled)
{
    const struct err closed = {ERR_CLOSED, "the log is stopping"};
    for (struct item *item; (item = list_pop(group)) != NULL;) {
        if (cancelled)
            items_finish(l, item, &closed);
        else if (l->halted)
            items_finish(l, item, &l->broken);
        else if (item->state == ITEM_FAILED)
            items_finish(l, item, &item->err);
        else if (item->state == ITEM_PROVEN)
            items_finish_signed(l, item, note);
        else
            list_push(ret_unsigned, item);
    }
}
