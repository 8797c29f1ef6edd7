/* store_rewrite: row by row. mdb_env_copy2 with MDB_CP_COMPACT would take pages as they are, and LMDB leaves in the
 * unused end of a page what stood in the memory that it was made in: rows that were removed since. */
#include "node/store/store_rewrite.h"
#include "common/base/file.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define BATCH_BYTES (16u * 1024u * 1024u) /* of rows in one transaction */
#define PATHS 4096u

struct copying {
    struct store *to;
    struct store_txn *t; /* of `to`; NULL once its commit failed */
    enum store_table table;
    size_t bytes;
    int rc;
    struct err *err;
};

static bool copy_row(void *arg, struct bytes key, struct bytes value)
{
    struct copying *c = arg;
    if (c->bytes > BATCH_BYTES) {
        c->rc = store_commit(c->t, c->err);
        c->t = NULL;
        c->bytes = 0;
        if (c->rc == 0)
            c->rc = store_begin(c->to, true, &c->t, c->err);
    }
    if (c->rc == 0)
        c->rc = store_put(c->t, c->table, key, value, true, c->err);
    c->bytes += key.len + value.len;
    return c->rc == 0;
}

static int copy_rows(struct store *from, struct store *to, struct err *err)
{
    struct copying c = {.to = to, .err = err};
    struct store_txn *read = NULL;
    TRY(store_begin(from, false, &read, err));
    c.rc = store_begin(to, true, &c.t, err);
    for (unsigned table = 0; table < STORE_TABLE_COUNT && c.rc == 0; table++) {
        c.table = (enum store_table)table;
        int rc = store_scan(read, c.table, BYTES_NONE, copy_row, &c);
        if (rc != 0 && c.rc == 0)
            c.rc = err_set(err, rc, "the store cannot be read to its end");
    }
    store_abort(read);
    return store_finish(c.t, c.rc, true, err);
}

static int check_space(const char *folder, const char *file, struct err *err)
{
    struct statvfs fs;
    struct stat st;
    if (stat(file, &st) != 0 || statvfs(folder, &fs) != 0)
        return err_errno(err, ERR_STORAGE, file);
    uint64_t left = (uint64_t)fs.f_bavail * fs.f_frsize, needed = (uint64_t)st.st_size + STORE_FREE_MIN;
    if (left < needed)
        return err_set(err, ERR_STORAGE,
                       "%s: deleted data may remain in this file; rewriting it needs %llu MiB of free disk: free some "
                       "space and run the command again",
                       file, (unsigned long long)(needed >> 20) + 1);
    return 0;
}

int store_rewrite(struct store *s, const char *folder, size_t map_bytes, struct err *err)
{
    char file[PATHS], lock[PATHS], fresh[PATHS], fresh_file[PATHS], fresh_lock[PATHS];
    struct store *to = NULL;
    if (strlen(folder) + sizeof("/fresh/data.mdb") > PATHS)
        return err_set(err, ERR_STORAGE, "%s: the path is too long", folder);
    (void)snprintf(file, PATHS, "%s/data.mdb", folder);
    (void)snprintf(lock, PATHS, "%s/lock.mdb", folder);
    (void)snprintf(fresh, PATHS, "%s/fresh", folder);
    (void)snprintf(fresh_file, PATHS, "%s/fresh/data.mdb", folder);
    (void)snprintf(fresh_lock, PATHS, "%s/fresh/lock.mdb", folder);
    (void)unlink(fresh_file); /* of a call that did not end */
    TRY(check_space(folder, file, err));
    (void)mkdir(fresh, 0700); /* made here, it is beside the old file on whatever disk that is (store_dir.h) */
    int rc = store_open(fresh, map_bytes, false, &to, err);
    if (rc == 0)
        rc = copy_rows(s, to, err);
    store_close(to);
    if (rc == 0 && rename(fresh_file, file) != 0)
        rc = err_set(err, ERR_STORAGE, "%s: cannot replace the old file: %s", fresh_file, strerror(errno));
    if (rc == 0)
        (void)unlink(lock); /* it counts the old file's transactions */
    (void)unlink(fresh_file);
    (void)unlink(fresh_lock);
    (void)rmdir(fresh);
    return rc == 0 ? file_sync_folder(file, err) : rc;
}
