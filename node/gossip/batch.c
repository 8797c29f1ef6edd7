/* batch: collects the core's actions until its owner takes them. */
#include "node/gossip/inside.h"
#include <stdlib.h>
#include <string.h>

#define FIRST_CAP 4u

static int make_room(struct gossip_batch *b)
{
    if (b->count == GOSSIP_BATCH_MAX)
        return ERR_FULL;
    if (b->count < b->cap)
        return 0;

    size_t cap = b->cap == 0 ? FIRST_CAP : 2 * b->cap;
    struct gossip_action *grown = realloc(b->at, cap * sizeof(*grown));
    if (grown == NULL)
        return ERR_NOMEM;

    b->at = grown;
    b->cap = cap;
    return 0;
}

static int append(struct gossip_batch *b, const struct gossip_action *a)
{
    struct gossip_item *items = NULL;
    TRY(make_room(b));
    if (a->item_count > 0) {
        items = calloc(a->item_count, sizeof(*items));
        if (items == NULL)
            return ERR_NOMEM;
        memcpy(items, a->items, a->item_count * sizeof(*items));
    }

    b->at[b->count] = *a;
    b->at[b->count].items = items;
    b->count++;
    return 0;
}

void batch_add(struct gossip *g, const struct gossip_action *a)
{
    if (g->batch_error == 0)
        g->batch_error = append(&g->batch, a);
}

int gossip_take(struct gossip *g, struct gossip_batch *ret)
{
    if (g->batch_error != 0)
        gossip_batch_done(&g->batch);
    *ret = g->batch;
    g->batch = (struct gossip_batch){.count = 0};
    return g->batch_error;
}

void gossip_batch_done(struct gossip_batch *b)
{
    for (size_t i = 0; i < b->count; i++)
        free((void *)b->at[i].items);
    free(b->at);
    *b = (struct gossip_batch){.count = 0};
}
