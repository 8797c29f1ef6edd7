/* approval_table: reads and writes STORE_BOARD. */
#include "node/approvals/approval_table.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include <stdlib.h>
#include <string.h>

#define VALUE_MAX ((size_t)32 * 1024)
#define SWEEP_MAX 512u

_Static_assert(sizeof(struct row_key) == 1 + HASH_LEN, "the struct is the key");

int approval_table_get(struct store_txn *t, const struct row_key *key, struct bytes *ret_value)
{
    struct cursor c;
    uint64_t end_ms = 0;
    TRY(store_get(t, STORE_BOARD, BYTES_OF_VALUE(*key), &c.left));
    if (cursor_u64be(&c, &end_ms) != 0)
        return ERR_INTEGRITY;
    *ret_value = c.left;
    return 0;
}

int approval_table_put(struct store_txn *t, const struct row_key *key, uint64_t end_ms, struct bytes value,
                       struct err *err)
{
    CLEANUP(buf_done) struct buf row;
    buf_init(&row, VALUE_MAX);
    buf_u64be(&row, end_ms);
    buf_put(&row, value);
    if (!buf_ok(&row))
        return err_nomem(err);
    return store_put(t, STORE_BOARD, BYTES_OF_VALUE(*key), buf_view(&row), false, err);
}

static bool split(struct bytes key, struct bytes row, struct row_key *ret_key, uint64_t *ret_end_ms,
                  struct bytes *ret_value)
{
    struct cursor c = {row};
    if (key.len != sizeof(*ret_key) || cursor_u64be(&c, ret_end_ms) != 0)
        return false;
    memcpy(ret_key, key.p, key.len);
    *ret_value = c.left;
    return true;
}

struct each {
    int (*visit)(void *arg, const struct row_key *key, struct bytes value);
    void *arg;
    int rc;
};

static bool visit_row(void *arg, struct bytes key, struct bytes row)
{
    struct each *e = arg;
    struct row_key k;
    struct bytes value;
    uint64_t end_ms = 0;
    if (split(key, row, &k, &end_ms, &value))
        e->rc = e->visit(e->arg, &k, value);
    return e->rc == 0;
}

int approval_table_each(struct store_txn *t, int (*visit)(void *arg, const struct row_key *key, struct bytes value),
                        void *arg)
{
    struct each e = {visit, arg, 0};
    TRY(store_scan(t, STORE_BOARD, BYTES_NONE, visit_row, &e));
    return e.rc;
}

/* ---- jobs: one transaction each */

struct row_job {
    struct worker_job job; /* first */
    struct store *store;
    int (*work)(struct row_job *j, struct store_txn *t); /* ERR_NOT_FOUND: there was nothing to do */
    struct row_key key;
    uint64_t end_ms;
    struct err err;
    approval_table_done done;
    void *arg;
    size_t len;
    uint8_t value[];
};

static int put_one(struct row_job *j, struct store_txn *t)
{
    return approval_table_put(t, &j->key, j->end_ms, BYTES(j->value, j->len), &j->err);
}

static int delete_one(struct row_job *j, struct store_txn *t)
{
    return store_delete(t, STORE_BOARD, BYTES_OF_VALUE(j->key));
}

struct expired_rows {
    uint64_t before_ms;
    struct row_key key[SWEEP_MAX];
    size_t count;
};

static bool find_expired(void *arg, struct bytes key, struct bytes row)
{
    struct expired_rows *e = arg;
    struct bytes value;
    uint64_t end_ms = 0;
    if (split(key, row, &e->key[e->count], &end_ms, &value) && end_ms + CLOCK_SKEW_MS < e->before_ms)
        e->count++;
    return e->count < SWEEP_MAX;
}

static int delete_expired(struct row_job *j, struct store_txn *t)
{
    struct expired_rows e = {.before_ms = j->end_ms};
    TRY(store_scan(t, STORE_BOARD, BYTES_NONE, find_expired, &e));
    for (size_t i = 0; i < e.count; i++)
        TRY(store_delete(t, STORE_BOARD, BYTES_OF_VALUE(e.key[i])));
    return e.count > 0 ? 0 : ERR_NOT_FOUND;
}

static int transact(struct row_job *j)
{
    struct store_txn *t = NULL;
    TRY(store_begin(j->store, true, &t, &j->err));

    const int rc = j->work(j, t);
    return store_finish(t, rc, true, &j->err);
}

static void run(struct worker_job *job)
{
    struct row_job *j = (struct row_job *)job;
    int rc = transact(j);
    (void)err_complete(&j->err, rc);
}

static void on_job_done(struct worker_job *job, bool cancelled)
{
    struct row_job *j = (struct row_job *)job;
    if (cancelled)
        (void)err_set(&j->err, ERR_CLOSED, "the node is stopping");
    if (j->done != NULL)
        j->done(j->arg, j->err.code != 0 ? &j->err : NULL);
    free(j);
}

static int submit(struct node *n, const struct row_job *template, struct bytes value, struct row_job **ret)
{
    struct row_job *j = malloc(sizeof(*j) + value.len);
    if (j == NULL)
        return ERR_NOMEM;

    *j = *template;
    j->job = (struct worker_job){.run = run, .done = on_job_done};
    j->store = n->store;
    j->len = value.len;
    if (value.len > 0)
        memcpy(j->value, value.p, value.len);

    if (worker_submit(n->store_thread, &j->job) != 0) {
        free(j);
        return ERR_BUSY;
    }
    if (ret != NULL)
        *ret = j;
    return 0;
}

int approval_table_write(struct node *n, const struct row_key *key, uint64_t end_ms, struct bytes value,
                         approval_table_done done, void *arg, struct row_job **ret)
{
    const struct row_job job = {.work = put_one, .key = *key, .end_ms = end_ms, .done = done, .arg = arg};
    return submit(n, &job, value, ret);
}

void approval_table_detach(struct row_job *job)
{
    if (job != NULL)
        job->done = NULL;
}

void approval_table_delete(struct node *n, const struct row_key *key)
{
    const struct row_job job = {.work = delete_one, .key = *key};
    (void)submit(n, &job, BYTES_NONE, NULL);
}

void approval_table_sweep(struct node *n)
{
    const struct row_job job = {.work = delete_expired, .end_ms = node_log_last_time(n->log)};
    (void)submit(n, &job, BYTES_NONE, NULL);
}
