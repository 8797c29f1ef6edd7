/* event_list: a linked list of events that own their strings. */
#include "orchestrator/api/event_list.h"
#include <stdlib.h>
#include <string.h>

static size_t size_of(const char *text)
{
    return strlen(text) + 1;
}

static struct event_list_item *add(struct event_list *n, enum event_list_kind kind, size_t storage)
{
    if (n->counts[kind] >= EVENT_LIST_MAX)
        return NULL;
    struct event_list_item *item = calloc(1, sizeof(*item) + storage);
    if (item == NULL)
        return NULL;

    item->kind = kind;
    n->counts[kind]++;
    if (n->last != NULL)
        n->last->next = item;
    else
        n->first = item;
    n->last = item;
    if (n->undelivered == NULL)
        n->undelivered = item;
    return item;
}

static const void *keep(char **at, const void *p, size_t len)
{
    if (p == NULL)
        return NULL;
    const void *kept = memcpy(*at, p, len);
    *at += len;
    return kept;
}

static const char *keep_text(char **at, const char *text)
{
    return keep(at, text, size_of(text));
}

void event_list_add_visit(struct event_list *n, const struct enf_visit *v)
{
    size_t storage = size_of(v->stage) + size_of(v->node) + size_of(v->detail) + size_of(v->denial_id) +
                     v->link_body_len + v->entry_len + v->receipt_len + 1; /* a zero ends the receipt */
    struct event_list_item *item = add(n, EVENT_LIST_VISIT, storage);
    if (item == NULL)
        return;

    char *at = item->storage;
    item->visit = *v;
    item->visit.stage = keep_text(&at, v->stage);
    item->visit.node = keep_text(&at, v->node);
    item->visit.detail = keep_text(&at, v->detail);
    item->visit.denial_id = keep_text(&at, v->denial_id);
    item->visit.link_body = keep(&at, v->link_body, v->link_body_len);
    item->visit.entry = keep(&at, v->entry, v->entry_len);
    item->visit.receipt = keep(&at, v->receipt, v->receipt_len);
}

void event_list_add_notice(struct event_list *n, const struct enf_notice *notice)
{
    struct event_list_item *item = add(n, EVENT_LIST_NOTICE, size_of(notice->name) + size_of(notice->text));
    if (item == NULL)
        return;

    char *at = item->storage;
    item->notice = *notice; /* `what` is a literal */
    item->notice.name = keep_text(&at, notice->name);
    item->notice.text = keep_text(&at, notice->text);
}

const struct event_list_item *event_list_take(struct event_list *n)
{
    const struct event_list_item *item = n->undelivered;
    if (item != NULL)
        n->undelivered = item->next;
    return item;
}

const struct event_list_item *event_list_at(const struct event_list *n, enum event_list_kind kind, size_t index)
{
    for (const struct event_list_item *item = n->first; item != n->undelivered; item = item->next) {
        if (item->kind != kind)
            continue;
        if (index == 0)
            return item;
        index--;
    }
    return NULL;
}

void event_list_done(struct event_list *n)
{
    while (n->first != NULL) {
        struct event_list_item *next = n->first->next;
        free(n->first);
        n->first = next;
    }
    *n = (struct event_list){0};
}
