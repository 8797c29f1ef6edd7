/* collateral_batch: runs one batch at a time, because each builds the next collateral set from the previous one.
 *
 *   waiting ── verify the items ── build the next set ── store it ──────── make it current
 *              (worker)            (loop)                (store thread)    (loop) */
#include "node/collateral/collateral_batch.h"
#include "common/base/prefix.h"
#include "common/collateral/collateral_builds.h"
#include "common/collateral/collateral_issuers.h"
#include "common/evidence/evidence.h"
#include "node/collateral/collateral_quota.h"
#include "node/collateral/collateral_store.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct batch_item {
    struct collateral_item *item; /* its label is blank until it has been verified */
    struct err err;
    bool is_new;
};

struct collateral_batch {
    struct worker_job job;
    struct collateral_batch_queue *queue;
    uint64_t now_ms;
    struct batch_item entries[COLLATERAL_BATCH_MAX];
    size_t count;
    struct collateral_set *stock; /* the next collateral set */
    struct err err;               /* of the whole batch */
    bool has_quota;
    struct collateral_quota quota;
    collateral_batch_done done;
    void *arg;
    struct collateral_batch *next;
};

static int begin(struct collateral_batch *d);

static void collateral_batch_free(struct collateral_batch *d)
{
    for (size_t i = 0; i < d->count; i++)
        collateral_item_unref(d->entries[i].item);
    collateral_set_unref(d->stock);
    free(d);
}

/* The batch stays first in the queue while done runs, because done may start another. */
static void finish(struct collateral_batch *d, int rc)
{
    struct collateral_batch_queue *queue = d->queue;
    struct msg_collateral_outcome outcomes[COLLATERAL_BATCH_MAX];
    if (rc != 0)
        (void)err_wrap(&d->err, rc, "cannot store it");

    for (size_t i = 0; i < d->count; i++) {
        const struct batch_item *p = &d->entries[i];
        const struct err *why = p->err.code != 0 ? &p->err : &d->err;
        outcomes[i] = (struct msg_collateral_outcome){p->is_new && rc == 0, err_wire(why->code), bytes_str(why->text)};
    }
    d->done(d->arg, &(struct msg_collateral_taken){{outcomes, d->count}});

    queue->first = d->next;
    collateral_batch_free(d);

    if (queue->first != NULL && begin(queue->first) != 0)
        finish(queue->first, ERR_BUSY);
}

static void save_run(struct worker_job *job)
{
    struct collateral_batch *d = (struct collateral_batch *)job;
    const struct node *n = d->queue->node;
    if (d->has_quota)
        d->err.code = collateral_quota_save(n->store, &d->quota, &d->err);
    if (d->err.code == 0)
        d->err.code = collateral_store_write(n->store, n->stock, d->stock, &d->err);
}

static void save_done(struct worker_job *job, bool cancelled)
{
    struct collateral_batch *d = (struct collateral_batch *)job;
    struct node *n = d->queue->node;
    int rc = cancelled ? ERR_CLOSED : d->err.code;

    if (rc == 0) {
        collateral_set_unref(n->stock);
        n->stock = collateral_set_ref(d->stock);
    }
    finish(d, rc);
}

static int verify_item(struct collateral_item *item, const char *network, uint64_t now_ms, struct err *err)
{
    struct piece piece;
    TRY(piece_view(&item->piece, &piece, err));
    if (bytes_is(piece.format, BUILD_ITEM_FORMAT))
        return build_statement_endorse(&piece, network, now_ms, &item->label, err);
    TRY(collateral_issuers_check_network(&piece, network, err));
    return evidence_endorse(&piece, now_ms, &item->label, err);
}

static void verify_run(struct worker_job *job)
{
    struct collateral_batch *d = (struct collateral_batch *)job;
    for (struct batch_item *p = d->entries; p < d->entries + d->count; p++)
        if (p->err.code == 0)
            p->err.code = verify_item(p->item, d->queue->node->config->network, d->now_ms, &p->err);
}

static int add_item(struct collateral_batch *d, struct batch_item *p)
{
    const struct shelf *shelf = d->queue->node->shelf;
    struct collateral_quota quota = d->quota;

    TRY(collateral_issuers_check(shelf, p->item->label.name, &p->err));
    if (d->has_quota)
        TRY(collateral_quota_take(&quota, d->stock, p->item, &p->err));
    TRY(collateral_builds_put(shelf, d->stock, p->item, d->now_ms, &p->is_new, &p->err));
    d->quota = quota;
    return 0;
}

static void verify_done(struct worker_job *job, bool cancelled)
{
    struct collateral_batch *d = (struct collateral_batch *)job;
    const struct node *n = d->queue->node;
    bool any = false;

    int rc = ERR_CLOSED;
    if (!cancelled)
        rc = collateral_set_copy(n->stock, &d->stock);
    if (rc == 0 && d->has_quota)
        rc = collateral_quota_load(n->store, &d->quota, &d->err);

    for (struct batch_item *p = d->entries; rc == 0 && p < d->entries + d->count; p++) {
        if (p->err.code == 0)
            p->err.code = add_item(d, p);
        any = any || p->is_new;
    }

    d->job = (struct worker_job){.run = save_run, .done = save_done};
    if (!any)
        finish(d, rc);
    else if (worker_submit(n->store_thread, &d->job) != 0)
        finish(d, ERR_BUSY);
}

static int begin(struct collateral_batch *d)
{
    const struct node *n = d->queue->node;
    d->now_ms = node_believed_ms(n);
    d->job = (struct worker_job){.run = verify_run, .done = verify_done};
    return worker_submit(n->workers, &d->job);
}

int collateral_batch_start(struct collateral_batch_queue *queue, const struct msg_collateral *batch,
                           const uint8_t *owner, collateral_batch_done done, void *arg)
{
    static const struct collateral_label blank = {.name = "an item"};
    struct collateral_batch **last = &queue->first;
    assert(batch->items.count <= COLLATERAL_BATCH_MAX);
    for (size_t count = 1; *last != NULL; last = &(*last)->next)
        if (++count > COLLATERAL_BATCHES_MAX)
            return ERR_BUSY;

    struct collateral_batch *d = malloc(sizeof(*d));
    if (d == NULL)
        return ERR_NOMEM;

    *d = (struct collateral_batch){.queue = queue, .count = batch->items.count, .done = done, .arg = arg};
    d->has_quota = owner != NULL;
    if (d->has_quota)
        memcpy(d->quota.owner, owner, sizeof(d->quota.owner));
    for (size_t i = 0; i < d->count; i++) {
        struct batch_item *p = &d->entries[i];
        p->err.code = collateral_item_new(&blank, &batch->items.at[i], &p->item, &p->err);
    }

    if (queue->first == NULL && begin(d) != 0) {
        collateral_batch_free(d);
        return ERR_BUSY;
    }
    *last = d;
    return 0;
}
