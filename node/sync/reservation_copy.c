/* reservation_copy: converts between reservations and the entries of a Feed. */
#include "node/sync/reservation_copy.h"
#include "common/base/log.h"
#include "common/documents/secret_state.h"
#include "node/coordination/reservation.h"
#include <stdlib.h>
#include <string.h>

#define STATUS_GAP_MAX 65536u /* the numbers of the status have no limit that grows with time */

/* ---- answering */

struct answer {
    struct reservation_page page;
    struct msg_secret_version entries[RESERVATION_PAGE_ROWS];
    uint8_t fences[RESERVATION_PAGE_ROWS][16];
};

static void send_page(struct answer *a, caller_reply reply, void *arg)
{
    for (size_t i = 0; i < a->page.count; i++) {
        const struct reservation_row *row = &a->page.rows[i];
        u64be_put(row->fence.records_below, a->fences[i]);
        u64be_put(row->fence.values_below, a->fences[i] + 8);
        a->entries[i] = (struct msg_secret_version){.owner = BYTES_OF(row->key),
                                                    .id = row->is_secret ? BYTES_OF(row->id) : BYTES_NONE,
                                                    .generation = row->version,
                                                    .hash = BYTES_OF(a->fences[i])};
    }

    const struct message m = {
        .type = MESSAGE_FEED,
        .feed = {.cursor = BYTES(a->page.next, a->page.next_len), .reservations = {a->entries, a->page.count}}};
    reply(arg, &m, NULL);
}

static int read_page(const struct node *n, struct bytes after, struct reservation_page *ret)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    TRY(store_begin(n->store, false, &t, NULL));
    return reservation_list(t, after, ret);
}

void reservation_copy_answer(const struct node *n, struct bytes after, caller_reply reply, void *arg)
{
    struct answer *a = malloc(sizeof(*a));
    int rc = ERR_NOMEM;
    if (a != NULL)
        rc = read_page(n, after, &a->page);

    if (rc == 0) {
        send_page(a, reply, arg);
    } else {
        const struct err err = {rc, "the reservations cannot be read"};
        reply(arg, NULL, &err);
    }
    free(a);
}

/* ---- taking */

struct write {
    struct worker_job job; /* first, so that the callbacks can cast it */
    struct store *store;
    struct err err;
    int rc;
    size_t count;
    struct reservation_row rows[];
};

static void run_write(struct worker_job *job)
{
    struct write *w = (struct write *)job;
    struct store_txn *t = NULL;
    w->rc = store_begin(w->store, true, &t, &w->err);
    for (size_t i = 0; i < w->count && w->rc == 0; i++)
        w->rc = reservation_learn(t, &w->rows[i], &w->err);

    w->rc = store_finish(t, w->rc, true, &w->err);
}

static void on_written(struct worker_job *job, bool cancelled)
{
    struct write *w = (struct write *)job;
    if (w->rc != 0 && !cancelled)
        log_warn("cannot store another node's reservations: %s", err_advice_text(w->rc));
    free(w);
}

static int read_entry(const struct msg_secret_version *v, struct reservation_row *ret)
{
    struct cursor fence = {v->hash};
    *ret = (struct reservation_row){.is_secret = v->id.len > 0, .version = v->generation};
    if (v->owner.len != sizeof(ret->key) || (ret->is_secret && v->id.len != sizeof(ret->id)))
        return ERR_FORMAT;

    memcpy(ret->key, v->owner.p, sizeof(ret->key));
    if (ret->is_secret)
        memcpy(ret->id, v->id.p, sizeof(ret->id));

    if (cursor_u64be(&fence, &ret->fence.records_below) != 0 || cursor_u64be(&fence, &ret->fence.values_below) != 0)
        return ERR_FORMAT;
    return ret->fence.records_below <= ret->version && ret->fence.values_below <= ret->version ? 0 : ERR_FORMAT;
}

/* Nobody signs the pages. These limits keep a lying node from using up all the remaining numbers. */
static bool is_plausible(const struct node *n, const struct reservation_row *row)
{
    if (row->is_secret)
        return secret_state_check_number(row->version, clock_now_ms(&n->clock), NULL) == 0;
    const struct document *status = shelf_last_status(n->shelf);
    return status != NULL && row->version <= status->version + STATUS_GAP_MAX;
}

int reservation_copy_take(const struct node *n, const struct msg_feed *page)
{
    if (page->reservations.count == 0)
        return 0;

    struct write *w = calloc(1, sizeof(*w) + page->reservations.count * sizeof(w->rows[0]));
    if (w == NULL)
        return ERR_NOMEM;
    w->job = (struct worker_job){.run = run_write, .done = on_written};
    w->store = n->store;

    int rc = 0;
    for (size_t i = 0; i < page->reservations.count && rc == 0; i++) {
        rc = read_entry(&page->reservations.at[i], &w->rows[w->count]);
        if (rc == 0 && is_plausible(n, &w->rows[w->count]))
            w->count++;
    }

    if (rc == 0 && worker_submit(n->store_thread, &w->job) != 0)
        rc = ERR_BUSY;
    if (rc != 0)
        free(w);
    return rc;
}
