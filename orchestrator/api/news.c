/* news: a list of items that hold their own strings. */
#include "orchestrator/api/news.h"
#include <stdlib.h>
#include <string.h>

static size_t size_of(const char *text)
{
    return strlen(text) + 1;
}

static struct news_item *add(struct news *n, enum news_kind kind, size_t room)
{
    struct news_item *item = n->counts[kind] < NEWS_MAX ? calloc(1, sizeof(*item) + room) : NULL;
    if (item == NULL)
        return NULL;
    item->kind = kind;
    n->counts[kind]++;
    *(n->last != NULL ? &n->last->next : &n->first) = item;
    n->last = item;
    if (n->untold == NULL)
        n->untold = item;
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

void news_add_visit(struct news *n, const struct enf_visit *v)
{
    size_t room = size_of(v->stage) + size_of(v->node) + size_of(v->detail) + size_of(v->denial_id) + v->link_body_len +
                  v->entry_len + v->receipt_len + 1; /* a zero ends the receipt */
    struct news_item *item = add(n, NEWS_VISIT, room);
    if (item == NULL)
        return;
    char *at = item->room;
    item->visit = *v;
    item->visit.stage = keep_text(&at, v->stage);
    item->visit.node = keep_text(&at, v->node);
    item->visit.detail = keep_text(&at, v->detail);
    item->visit.denial_id = keep_text(&at, v->denial_id);
    item->visit.link_body = keep(&at, v->link_body, v->link_body_len);
    item->visit.entry = keep(&at, v->entry, v->entry_len);
    item->visit.receipt = keep(&at, v->receipt, v->receipt_len);
}

void news_add_notice(struct news *n, const struct enf_notice *notice)
{
    struct news_item *item = add(n, NEWS_NOTICE, size_of(notice->name) + size_of(notice->text));
    if (item == NULL)
        return;
    char *at = item->room;
    item->notice = *notice; /* `what` is a literal */
    item->notice.name = keep_text(&at, notice->name);
    item->notice.text = keep_text(&at, notice->text);
}

const struct news_item *news_take(struct news *n)
{
    const struct news_item *item = n->untold;
    if (item != NULL)
        n->untold = item->next;
    return item;
}

const struct news_item *news_at(const struct news *n, enum news_kind kind, size_t index)
{
    for (const struct news_item *item = n->first; item != n->untold; item = item->next)
        if (item->kind == kind && index-- == 0)
            return item;
    return NULL;
}

void news_done(struct news *n)
{
    while (n->first != NULL) {
        struct news_item *next = n->first->next;
        free(n->first);
        n->first = next;
    }
    *n = (struct news){0};
}
