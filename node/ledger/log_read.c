/* log_read: entries as they are stored, for who asks on the loop. */
#include "common/base/cleanup.h"
#include "node/ledger/log_inside.h"
#include "node/ledger/mirror.h"
#include "node/ledger/tree_rows.h"
#include "node/store/store_rows.h"
#include <stdlib.h>

struct read {
    struct worker_job worker;
    struct node_log *log;
    uint64_t from, count;
    size_t *end; /* of each entry in data */
    struct buf data, note;
    struct segment_out low; /* only its range is used */
    size_t entry_count, range_count;
    void (*done)(void *arg, const struct message *entries, const struct err *err);
    void *arg;
    struct err err;
};

static bool read_one(void *arg, struct bytes key, struct bytes value)
{
    struct read *r = arg;
    if (tree_index(key) != r->from + r->entry_count || r->entry_count == r->count ||
        value.len > LOG_READ_MAX - r->data.len)
        return false;
    buf_put(&r->data, value);
    r->end[r->entry_count++] = r->data.len;
    return buf_ok(&r->data);
}

static void read_run(struct worker_job *worker)
{
    struct read *r = (struct read *)worker;
    CLEANUP_POINTER(store_abort) struct store_txn *txn = NULL;
    if (store_begin(r->log->store, false, &txn, &r->err) != 0)
        return;
    int rc = segment_begin(txn, BYTES_NONE, &r->from, &r->low, &r->range_count, &r->err);
    if (rc == 0)
        rc = store_scan(txn, STORE_ENTRIES, STORE_NUMBER(r->from), read_one, r);
    if (rc == 0 && !buf_ok(&r->data))
        rc = ERR_NOMEM;
    if (rc != 0 && r->err.code == 0)
        (void)err_set(&r->err, rc, "the entries cannot be read");
}

static void read_free(struct read *r)
{
    buf_done(&r->data);
    buf_done(&r->note);
    free(r->end);
    free(r);
}

static int read_answer(struct read *r)
{
    struct msg_entry_bytes *at = calloc(r->entry_count + 1, sizeof(*at));
    if (at == NULL)
        return err_set(&r->err, ERR_NOMEM, "no memory for the entries");
    for (size_t i = 0; i < r->entry_count; i++) {
        size_t begin = i > 0 ? r->end[i - 1] : 0;
        at[i].entry = BYTES(r->data.p + begin, r->end[i] - begin);
    }
    const struct message m = {.type = MESSAGE_ENTRIES,
                              .entries = {.from = r->from,
                                          .entries = {at, r->entry_count},
                                          .checkpoint = buf_view(&r->note),
                                          .range = {r->low.range, r->range_count}}};
    r->done(r->arg, &m, NULL);
    free(at);
    return 0;
}

static void read_done(struct worker_job *worker, bool cancelled)
{
    struct read *r = (struct read *)worker;
    struct node_log *l = r->log;
    if (cancelled)
        (void)err_set(&r->err, ERR_CLOSED, "the log is stopping");
    if (r->err.code != 0 || read_answer(r) != 0)
        r->done(r->arg, NULL, &r->err);
    read_free(r);
    l->reads--;
    log_step(l);
}

int node_log_read(struct node_log *l, uint64_t from, uint64_t count,
                  void (*done)(void *arg, const struct message *entries, const struct err *err), void *arg)
{
    if (l->state != LOG_OPEN)
        return ERR_BUSY;
    struct read *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return ERR_NOMEM;
    *r = (struct read){.worker = {.run = read_run, .done = read_done},
                       .log = l,
                       .from = from,
                       .count = count < LOG_READ_COUNT_MAX ? count : LOG_READ_COUNT_MAX,
                       .done = done,
                       .arg = arg};
    r->end = calloc(r->count + 1, sizeof(*r->end));
    buf_init(&r->data, LOG_READ_MAX);
    buf_init(&r->note, CHECKPOINT_MAX);
    buf_put(&r->note, buf_view(&l->head_note));
    int rc = r->end != NULL && buf_ok(&r->note) ? 0 : ERR_NOMEM;
    if (rc == 0)
        rc = worker_submit(l->store_thread, &r->worker) == 0 ? 0 : ERR_BUSY;
    if (rc != 0)
        read_free(r);
    else
        l->reads++;
    return rc;
}
