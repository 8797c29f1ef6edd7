/* store_space: compares LMDB's list of free pages with its table of readers. */
#include "node/store/store_space.h"
#include <lmdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FREE_PAGES 0 /* LMDB's free list: maps a transaction id to a count and page numbers (mdb_stat -f) */

struct readers {
    size_t newest, oldest; /* transaction ids; they are equal if no reader is behind */
    int pid;
};

/* Each line is "pid thread transaction". An idle reader has no transaction id. */
static int on_reader(const char *line, void *arg)
{
    struct readers *r = arg;
    size_t txn = 0;
    int pid = 0;
    if (sscanf(line, "%d %*s %zu", &pid, &txn) == 2 && txn < r->oldest) {
        r->oldest = txn;
        r->pid = pid;
    }
    return 0;
}

static int count_pages(MDB_txn *txn, const struct readers *r, size_t page, uint64_t enough, struct store_space *ret)
{
    MDB_cursor *cursor = NULL;
    MDB_val key, value;
    int rc = mdb_cursor_open(txn, FREE_PAGES, &cursor);
    if (rc != 0)
        return rc;

    while (ret->free < enough) {
        size_t freed_by = 0, count = 0;
        rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
        if (rc == 0 && (key.mv_size != sizeof(freed_by) || value.mv_size < sizeof(count)))
            rc = MDB_CORRUPTED;
        if (rc != 0)
            break;

        memcpy(&freed_by, key.mv_data, sizeof(freed_by));
        memcpy(&count, value.mv_data, sizeof(count));
        if (r->oldest == r->newest || freed_by < r->oldest)
            ret->free += (uint64_t)count * page;
        else
            ret->kept += (uint64_t)count * page;
    }

    mdb_cursor_close(cursor);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

int store_space_measure(struct MDB_env *env, uint64_t enough, struct store_space *ret)
{
    MDB_envinfo info;
    MDB_stat st;
    MDB_txn *txn = NULL;
    *ret = (struct store_space){.free = 0};
    int rc = mdb_env_info(env, &info);
    if (rc == 0)
        rc = mdb_env_stat(env, &st);
    if (rc != 0)
        return rc;

    ret->map = info.me_mapsize;
    ret->file = (uint64_t)(info.me_last_pgno + 1) * st.ms_psize;
    ret->free = ret->map > ret->file ? ret->map - ret->file : 0;
    if (ret->free >= enough)
        return 0;

    struct readers r = {info.me_last_txnid, info.me_last_txnid, 0};
    (void)mdb_reader_list(env, on_reader, &r);
    rc = mdb_txn_begin(env, NULL, MDB_RDONLY, &txn);
    if (rc == 0)
        rc = count_pages(txn, &r, st.ms_psize, enough, ret);
    mdb_txn_abort(txn);
    ret->reader = r.pid == (int)getpid() ? 0 : r.pid;
    return rc;
}

void store_space_explain(const struct store_space *r, struct err *err)
{
    if (err == NULL || r->kept == 0 || r->reader == 0)
        return;

    size_t len = strlen(err->text);
    (void)snprintf(err->text + len, sizeof(err->text) - len,
                   "; or stop process %d, whose open read transaction keeps %llu MiB from being reused", r->reader,
                   (unsigned long long)(r->kept >> 20));
}
