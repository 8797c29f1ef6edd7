/* store: LMDB behind the tables of the node. */
#include "node/store/store.h"
#include "common/base/cleanup.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/macros.h"
#include "node/store/store_crash.h"
#include "node/store/store_dir.h"
#include "node/store/store_space.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <lmdb.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define MIB (1024u * 1024u)
#define LMDB_MAGIC 0xbeefc0deu
#define LMDB_PAGE_HEADER_LEN (sizeof(size_t) + 8)
#define KEY_MAX 511u /* LMDB's own */
/* LMDB cuts a full page in half unless the new row is the last in it. Each author's entries grow at their own end, so
 * they are spread over databases by the author's name: in one for all, six authors' pages stay half empty. */
#define SPREAD 32u
#define DATABASES (STORE_MIRROR_ENTRIES + SPREAD)

static const char *const names[STORE_TABLE_COUNT] = {
    [STORE_ENTRIES] = "entries",
    [STORE_NODES] = "nodes",
    [STORE_CHECKPOINTS] = "checkpoints",
    [STORE_GRANTS] = "grants",
    [STORE_DOCUMENTS] = "documents",
    [STORE_DENIALS] = "denials",
    [STORE_SALTS] = "salts",
    [STORE_QUOTAS] = "quotas",
    [STORE_META] = "meta",
    [STORE_MIRRORS] = "mirrors",
    [STORE_MIRROR_ENTRIES] = "mirror-entries",
    [STORE_MIRROR_NODES] = "mirror-nodes",
    [STORE_FORKS] = "forks",
    [STORE_LOST] = "lost",
    [STORE_HOLDERS] = "holders",
    [STORE_BOARD] = "board",
    [STORE_APPROVED] = "approved",
    [STORE_INPUTS] = "inputs",
    [STORE_FEED] = "feed",
    [STORE_RESERVATIONS] = "reservations",
    [STORE_ITEMS] = "items",
    [STORE_REPAIRS] = "repairs",
    [STORE_NAMES] = "names",
};

struct store {
    MDB_env *env;
    MDB_dbi database[DATABASES]; /* one for each table; the last table has the rest */
    int folder;                  /* open and locked for the one writer, else -1 */
    size_t map_bytes;
    uint64_t version;
    atomic_bool stuck;
    atomic_bool has_failed_commit; /* until store_check_writes has succeeded */
    atomic_int damage;             /* why LMDB could not make sense of what it read; 0: it could */
    char path[];
};

struct store_txn {
    struct store *store;
    struct store_txn *parent;
    MDB_txn *txn;
    bool write, dead; /* dead: something failed in it; it can only be given up */
};

static void note_damage(struct store *s, int mdb_rc)
{
    if (mdb_rc == MDB_CORRUPTED || mdb_rc == MDB_PAGE_NOTFOUND || mdb_rc == MDB_INVALID || mdb_rc == MDB_INCOMPATIBLE ||
        mdb_rc == MDB_CURSOR_FULL || mdb_rc == MDB_PAGE_FULL)
        atomic_store(&s->damage, mdb_rc);
}

int store_damage(const struct store *s, struct err *err)
{
    int mdb_rc = atomic_load(&s->damage);
    return mdb_rc == 0 ? 0 : err_set(err, ERR_INTEGRITY, STORE_DAMAGED, s->path, mdb_strerror(mdb_rc));
}

static int storage_error(struct store *s, int mdb_rc, const char *what, struct err *err)
{
    note_damage(s, mdb_rc);
    if (mdb_rc == MDB_MAP_FULL) {
        struct store_space room;
        (void)err_set(err, ERR_STORAGE,
                      "%s: %s: %zu MiB are full; raise store_gib in the limits of node.yaml and restart", s->path, what,
                      s->map_bytes / MIB);
        if (GUARDED(store_space_measure(s->env, UINT64_MAX, &room)) == 0)
            store_space_explain(&room, err);
        return ERR_STORAGE;
    }
    if (mdb_rc == ENOSPC || mdb_rc == EDQUOT)
        return err_set(err, ERR_STORAGE, "%s: %s: the disk is full; free some space and restart", s->path, what);
    if (mdb_rc == MDB_PANIC) {
        atomic_store(&s->stuck, true);
        return err_set(err, ERR_STORAGE,
                       "%s: %s: a write was interrupted and LMDB accepts no more; check the disk and restart", s->path,
                       what);
    }
    return err_set(err, ERR_STORAGE, "%s: %s: %s", s->path, what, mdb_strerror(mdb_rc));
}

/* LMDB calls a file of another format invalid, like one that is damaged. Its magic number then follows a page header of
 * another size: 12 bytes on 32-bit CPUs, 16 on 64-bit ones, and 24 in LMDB 1.0. */
static bool has_other_format(const struct store *s, int mdb_rc)
{
    if (mdb_rc != MDB_INVALID)
        return mdb_rc == MDB_VERSION_MISMATCH;

    char path[PATH_MAX];
    uint32_t words[16] = {};
    (void)snprintf(path, sizeof(path), "%s/data.mdb", s->path);
    CLEANUP(descriptor_close) int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (read(fd, words, sizeof(words)) != sizeof(words))
        return false;

    for (size_t i = 0; i < COUNT_OF(words); i++)
        if (words[i] == LMDB_MAGIC)
            return i * sizeof(words[0]) != LMDB_PAGE_HEADER_LEN;
    return false;
}

static int open_env(struct store *s, bool read_only, struct err *err)
{
    int rc = mdb_env_create(&s->env);
    if (rc == 0)
        rc = mdb_env_set_maxdbs(s->env, DATABASES);
    if (rc == 0)
        rc = mdb_env_set_mapsize(s->env, s->map_bytes);
    /* No MDB_NOSYNC, MDB_NOMETASYNC, MDB_WRITEMAP: a commit returns when the disk has it. */
    if (rc == 0)
        rc = GUARDED(mdb_env_open(s->env, s->path, MDB_NOTLS | (read_only ? MDB_RDONLY : 0u), 0600));
    if (has_other_format(s, rc))
        return err_set(err, ERR_CONFIG,
                       "%s: this program's LMDB 0.9 cannot read the store, because another version of LMDB or another "
                       "kind of CPU wrote it. Keep the directory. Run the build that wrote it, or convert it with that "
                       "LMDB's `mdb_dump -a` and this one's `mdb_load`",
                       s->path);
    if (rc != 0)
        return storage_error(s, rc, "cannot be opened", err);
    return 0;
}

static MDB_val to_val(struct bytes b)
{
    return (MDB_val){.mv_size = b.len, .mv_data = (void *)(uintptr_t)b.p};
}

static struct bytes to_bytes(MDB_val v)
{
    return BYTES(v.mv_data, v.mv_size);
}

/* Before any other table is touched: a later release may keep them otherwise. */
static int read_version(struct store *s, MDB_txn *txn, struct err *err)
{
    MDB_val key = to_val(bytes_str(STORE_VERSION_KEY)), value;
    MDB_dbi meta;
    int rc = GUARDED(mdb_dbi_open(txn, names[STORE_META], 0, &meta));
    if (rc == 0)
        rc = GUARDED(mdb_get(txn, meta, &key, &value));
    s->version = 1;
    if (rc != 0)
        return rc == MDB_NOTFOUND ? 0 : storage_error(s, rc, "its version", err);
    struct cursor c = {to_bytes(value)};
    if (cursor_u64be(&c, &s->version) != 0 || s->version == 0)
        return storage_error(s, MDB_CORRUPTED, "its version", err);
    if (s->version > STORE_VERSION)
        return err_set(
            err, ERR_CONFIG,
            "%s: written by a later release (store version %llu; this one reads up to %u): install that release again",
            s->path, (unsigned long long)s->version, STORE_VERSION);
    return 0;
}

static int open_tables(struct store *s, bool read_only, struct err *err)
{
    MDB_txn *txn = NULL;
    int rc = mdb_txn_begin(s->env, NULL, read_only ? MDB_RDONLY : 0u, &txn);
    int refused = rc == 0 ? read_version(s, txn, err) : 0;
    if (refused != 0) {
        mdb_txn_abort(txn);
        return refused;
    }
    for (unsigned i = 0; i < DATABASES && rc == 0; i++) {
        char name[32];
        unsigned table = i < STORE_MIRROR_ENTRIES ? i : STORE_MIRROR_ENTRIES;
        (void)snprintf(name, sizeof(name), "%s%.0u", names[table], i - table); /* no digit for 0 */
        rc = GUARDED(mdb_dbi_open(txn, name, read_only ? 0u : MDB_CREATE, &s->database[i]));
        if (rc == MDB_NOTFOUND && table >= STORE_HOLDERS && table <= STORE_NAMES)
            rc = 0; /* an older store that is only read: LMDB refuses the handle 0 */
        if (rc != 0) {
            mdb_txn_abort(txn);
            return storage_error(s, rc, name, err);
        }
    }
    if (rc == 0)
        rc = GUARDED(mdb_txn_commit(txn));
    return rc == 0 ? 0 : storage_error(s, rc, "its tables cannot be opened", err);
}

int store_open(const char *folder, size_t map_bytes, bool read_only, struct store **ret, struct err *err)
{
    size_t len = strlen(folder) + 1;
    struct store *s = calloc(1, sizeof(*s) + len);
    if (s == NULL)
        return err_set(err, ERR_NOMEM, "no memory for the store");
    memcpy(s->path, folder, len);
    s->folder = -1;
    s->map_bytes = map_bytes;
    int rc = store_dir_open(folder, read_only, &s->folder, err);
    if (rc == 0)
        rc = open_env(s, read_only, err);
    if (rc == 0)
        rc = open_tables(s, read_only, err);
    if (rc != 0) {
        int damage = store_damage(s, err);
        store_close(s);
        return damage != 0 ? damage : rc;
    }
    *ret = s;
    return 0;
}

void store_close(struct store *s)
{
    if (s == NULL)
        return;
    if (s->env != NULL)
        mdb_env_close(s->env);
    if (s->folder >= 0)
        close(s->folder); /* and its lock goes */
    free(s);
}

uint64_t store_version(const struct store *s)
{
    return s->version;
}

bool store_is_stuck(const struct store *s)
{
    return atomic_load(&s->stuck);
}

static int check_space(const struct store *s, unsigned least, struct err *err)
{
    struct statvfs fs;
    if (fstatvfs(s->folder, &fs) != 0)
        return err_errno(err, ERR_STORAGE, s->path);
    uint64_t left = (uint64_t)fs.f_bavail * fs.f_frsize;
    if (left < least)
        return err_set(err, ERR_STORAGE, "%s: only %u MiB of disk are free, fewer than %u: free some space", s->path,
                       (unsigned)(left / MIB), least / MIB);
    return 0;
}

/* Those of processes that were killed while they read: for LMDB they would read on, and no page that is freed from then
 * on be used again. Without other processes in the table it costs a microsecond. */
static void drop_dead_readers(struct store *s)
{
    int dead = 0;
    (void)mdb_reader_check(s->env, &dead); /* if it fails, the next write tries again */
}

static int begin(struct store *s, struct store_txn *parent, bool write, struct store_txn **ret, struct err *err)
{
    struct store_txn *t = calloc(1, sizeof(*t));
    if (t == NULL)
        return err_set(err, ERR_NOMEM, "no memory for a transaction");
    *t = (struct store_txn){.store = s, .parent = parent, .write = write};
    int rc = mdb_txn_begin(s->env, parent != NULL ? parent->txn : NULL, write ? 0u : MDB_RDONLY, &t->txn);
    if (rc == MDB_READERS_FULL) {
        drop_dead_readers(s);
        rc = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &t->txn);
    }
    if (rc != 0) {
        free(t);
        return storage_error(s, rc, "no transaction", err);
    }
    *ret = t;
    return 0;
}

int store_begin(struct store *s, bool write, struct store_txn **ret, struct err *err)
{
    if (write) {
        TRY(check_space(s, STORE_FREE_MIN, err));
        drop_dead_readers(s);
    }
    return begin(s, NULL, write, ret, err);
}

int store_begin_nested(struct store_txn *t, struct store_txn **ret, struct err *err)
{
    if (t->dead || !t->write)
        return err_set(err, ERR_STORAGE, "%s: the transaction cannot continue", t->store->path);
    int rc = begin(t->store, t, true, ret, err);
    t->dead = rc != 0;
    return rc;
}

int store_commit(struct store_txn *t, struct err *err)
{
    if (t->dead) {
        int rc = err_set(err, ERR_STORAGE, "%s: a write of this transaction failed", t->store->path);
        store_abort(t);
        return rc;
    }
    int rc = GUARDED(mdb_txn_commit(t->txn));
    struct store *s = t->store;
    if (rc != 0 && t->parent != NULL)
        t->parent->dead = true;
    free(t);
    if (rc != 0)
        atomic_store(&s->has_failed_commit, true);
    return rc == 0 ? 0 : storage_error(s, rc, "commit", err);
}

int store_check_writes(struct store *s, struct err *err)
{
    if (!atomic_load(&s->has_failed_commit))
        return 0;

    struct store_txn *t = NULL;
    TRY(store_begin(s, true, &t, err));
    if (store_put(t, STORE_META, bytes_str("room"), bytes_str("?"), false, err) == 0)
        (void)!store_delete(t, STORE_META, bytes_str("room")); /* a failure makes the commit fail */
    TRY(store_commit(t, err));

    atomic_store(&s->has_failed_commit, false);
    return 0;
}

void store_abort(struct store_txn *t)
{
    if (t == NULL)
        return;
    mdb_txn_abort(t->txn);
    if (t->dead && t->parent != NULL)
        t->parent->dead = true;
    free(t);
}

bool store_is_dead(const struct store_txn *t)
{
    return t->dead;
}

/* Where rows with this key are; without a key, the first of the table's databases. */
static const MDB_dbi *database_of(const struct store_txn *t, enum store_table table, struct bytes key)
{
    unsigned sum = 0;
    for (size_t i = 0; table == STORE_MIRROR_ENTRIES && i < key.len && i <= key.p[0]; i++)
        sum = 33 * sum + key.p[i];
    return &t->store->database[table + sum % SPREAD];
}

static size_t database_count(enum store_table table)
{
    return table == STORE_MIRROR_ENTRIES ? SPREAD : 1;
}

/* ERR_NOT_FOUND is an answer; everything else ends the transaction. */
static int outcome(struct store_txn *t, int mdb_rc)
{
    if (mdb_rc == 0)
        return 0;
    if (mdb_rc == MDB_NOTFOUND)
        return ERR_NOT_FOUND;
    t->dead = true;
    note_damage(t->store, mdb_rc);
    return ERR_STORAGE;
}

int store_get(struct store_txn *t, enum store_table table, struct bytes key, struct bytes *ret_value)
{
    MDB_val k = to_val(key), v;
    if (t->dead)
        return ERR_STORAGE;
    if (key.len == 0 || key.len > KEY_MAX)
        return ERR_NOT_FOUND; /* no such key can have been put */
    TRY(outcome(t, GUARDED(mdb_get(t->txn, *database_of(t, table, key), &k, &v))));
    *ret_value = to_bytes(v);
    return 0;
}

int store_put(struct store_txn *t, enum store_table table, struct bytes key, struct bytes value, bool only_new,
              struct err *err)
{
    MDB_val k = to_val(key), v = to_val(value);
    if (t->dead)
        return err_set(err, ERR_STORAGE, "%s: an earlier write of this transaction failed", t->store->path);
    int rc = GUARDED(mdb_put(t->txn, *database_of(t, table, key), &k, &v, only_new ? MDB_NOOVERWRITE : 0u));
    if (rc == MDB_KEYEXIST)
        return err_set(err, ERR_INTEGRITY, "%s: table %s already has this key", t->store->path, names[table]);
    if (rc != 0) {
        t->dead = true;
        return storage_error(t->store, rc, names[table], err);
    }
    return 0;
}

int store_delete(struct store_txn *t, enum store_table table, struct bytes key)
{
    MDB_val k = to_val(key);
    if (t->dead)
        return ERR_STORAGE;
    return outcome(t, GUARDED(mdb_del(t->txn, *database_of(t, table, key), &k, NULL)));
}

static int scan(struct store_txn *t, MDB_dbi database, struct bytes from,
                bool (*visit)(void *arg, struct bytes key, struct bytes value), void *arg, bool *more)
{
    MDB_cursor *cursor = NULL;
    MDB_val k = to_val(from), v;
    TRY(outcome(t, GUARDED(mdb_cursor_open(t->txn, database, &cursor))));
    int rc = GUARDED(mdb_cursor_get(cursor, &k, &v, from.len > 0 ? MDB_SET_RANGE : MDB_FIRST));
    while (rc == 0 && (*more = visit(arg, to_bytes(k), to_bytes(v))))
        rc = GUARDED(mdb_cursor_get(cursor, &k, &v, MDB_NEXT));
    mdb_cursor_close(cursor);
    rc = outcome(t, rc);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int store_scan(struct store_txn *t, enum store_table table, struct bytes from,
               bool (*visit)(void *arg, struct bytes key, struct bytes value), void *arg)
{
    const MDB_dbi *database = database_of(t, table, from);
    bool more = true;
    if (t->dead)
        return ERR_STORAGE;
    if (*database == 0)
        return 0; /* an older store that is only read lacks this table */
    for (size_t i = 0; i < (from.len > 0 ? 1 : database_count(table)) && more; i++)
        TRY(scan(t, database[i], from, visit, arg, &more));
    return 0;
}

int store_check_reserve(struct store_txn *t, struct err *err)
{
    const size_t map = t->store->map_bytes;
    struct store_space room;
    TRY(check_space(t->store, 2 * STORE_FREE_MIN, err));
    if (t->dead || outcome(t, GUARDED(store_space_measure(t->store->env, map / STORE_RESERVE, &room))) != 0)
        return err_set(err, ERR_STORAGE, "%s: its free pages cannot be read", t->store->path);
    if (room.free >= map / STORE_RESERVE)
        return 0;
    (void)err_set(
        err, ERR_STORAGE,
        "%s: the last eighth of %zu MiB is reserved for this node's own log; raise store_gib in the limits of "
        "node.yaml and restart",
        t->store->path, map / MIB);
    store_space_explain(&room, err);
    return ERR_STORAGE;
}

static int measure_table(struct store *s, enum store_table table, uint64_t *ret_bytes)
{
    MDB_txn *txn = NULL;
    MDB_stat st;
    int rc = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &txn);
    if (rc == 0)
        rc = mdb_stat(txn, s->database[table], &st);
    if (rc == 0)
        *ret_bytes = (uint64_t)(st.ms_branch_pages + st.ms_leaf_pages + st.ms_overflow_pages) * st.ms_psize;
    mdb_txn_abort(txn);
    return rc;
}

int store_fill(struct store *s, struct store_fill *ret, struct err *err)
{
    struct store_space room;
    struct statvfs fs;
    uint64_t names_bytes = 0;
    int rc = GUARDED(store_space_measure(s->env, UINT64_MAX, &room));
    if (rc == 0)
        rc = GUARDED(measure_table(s, STORE_NAMES, &names_bytes));
    if (rc != 0)
        return storage_error(s, rc, "its free pages", err);
    if (fstatvfs(s->folder, &fs) != 0)
        return err_errno(err, ERR_STORAGE, s->path);
    const uint64_t left = (uint64_t)fs.f_bavail * fs.f_frsize, reserve = 2 * (uint64_t)STORE_FREE_MIN;
    uint64_t disk = room.file + (left > reserve ? left - reserve : 0);
    const uint64_t used = room.map - room.free - room.kept;
    *ret = (struct store_fill){.used = used > names_bytes ? used - names_bytes : 0,
                               .names = names_bytes,
                               .limit = disk < room.map ? disk : room.map,
                               .is_disk = disk < room.map};
    return 0;
}

int store_last(struct store_txn *t, enum store_table table, struct bytes *ret_key, struct bytes *ret_value)
{
    MDB_cursor *cursor = NULL;
    MDB_val k, v;
    if (t->dead)
        return ERR_STORAGE;
    TRY(outcome(t, GUARDED(mdb_cursor_open(t->txn, t->store->database[table], &cursor))));
    int rc = GUARDED(mdb_cursor_get(cursor, &k, &v, MDB_LAST));
    mdb_cursor_close(cursor);
    TRY(outcome(t, rc));
    *ret_key = to_bytes(k);
    *ret_value = to_bytes(v);
    return 0;
}

int store_count(struct store_txn *t, enum store_table table, uint64_t *ret)
{
    uint64_t count = 0;
    if (t->dead)
        return ERR_STORAGE;
    for (size_t i = 0; i < database_count(table); i++) {
        MDB_stat st;
        TRY(outcome(t, GUARDED(mdb_stat(t->txn, t->store->database[table + i], &st))));
        count += st.ms_entries;
    }
    *ret = count;
    return 0;
}
