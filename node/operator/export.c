/* export: a node's ledger, read piece by piece. */
#include "node/operator/export.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/ledger/entry.h"
#include "common/ledger/policy_file.h"
#include "common/ledger/tiles.h"
#include "node/ledger/names.h"
#include "node/ledger/own_checkpoints.h"
#include "node/ledger/tree_rows.h"
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SALTS_AT_ONCE 1024u
#define SALT_LINE_MAX 96u
#define ROWS_AT_ONCE 4096u
#define PROGRESS_MS 1000u

struct reading {
    struct store *store;
    const struct node_config *config;
    enum checkpoint_set_kind until;
    struct checkpoint_set newest;
    struct bytes note; /* the checkpoint at which it ends */
    struct checkpoint head;
    uint64_t minimum;
    uint64_t read_count, say_ms; /* rows; when the next line of progress is due */
    uint8_t entry[ENTRY_MAX];    /* the last one */
};

/* Ends the transaction, and reports the progress of a long export from time to time. */
static void end_read(struct reading *r, struct store_txn *t, const char *what, uint64_t index)
{
    bool is_step = ++r->read_count % ROWS_AT_ONCE == 0;
    store_abort(t);
    if (!is_step || clock_system_monotonic_ms() < r->say_ms)
        return;

    if (r->say_ms > 0)
        (void)fprintf(stderr, "exporting %s: %s %llu of %llu\n", r->config->name, what, (unsigned long long)index,
                      (unsigned long long)r->head.size);
    r->say_ms = clock_system_monotonic_ms() + PROGRESS_MS;
}

/* Returns the hash as it is stored, because it is the verifier's job to check it. */
static int read_node(void *arg, unsigned level, uint64_t index, uint8_t ret[HASH_LEN])
{
    struct reading *r = arg;
    struct store_txn *t = NULL;
    TRY(store_begin(r->store, false, &t, NULL));
    int rc = tree_node(t, level, index, ret);
    end_read(r, t, "hash", index << level);
    return rc;
}

static int read_entry(void *arg, uint64_t index, struct bytes *ret_view)
{
    struct reading *r = arg;
    struct store_txn *t = NULL;
    struct bytes entry = BYTES_NONE;

    TRY(store_begin(r->store, false, &t, NULL));
    int rc = tree_entry(t, index, &entry);
    if (rc == 0 && entry.len > sizeof(r->entry))
        rc = ERR_TOO_LONG;
    if (rc == 0) {
        memcpy(r->entry, entry.p, entry.len);
        *ret_view = BYTES(r->entry, entry.len);
    }

    end_read(r, t, "entry", index);
    return rc;
}

static int read_newest(void *arg, struct checkpoint_set *ret, struct err *err)
{
    const struct reading *r = arg;
    for (size_t i = 0; i < r->config->witness_count; i++)
        policy_file_witness(&r->config->witnesses[i].key, &ret->witnesses);
    return own_checkpoints_read(r->store, ret, err);
}

static bool has_file(const char *folder, const char *name)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    return access(path, F_OK) == 0;
}

/* If a pruned log was restored from a snapshot, it has only those old hashes that later roots need. If the pruned part
 * has two or more tiles, the tiles above them cannot be built. That is not damage. */
static int check_upper(struct store_txn *t, uint64_t minimum, struct err *err)
{
    uint8_t hash[HASH_LEN];
    if (minimum < 2 * TILE_HASHES || tree_node(t, 8, 0, hash) != ERR_INTEGRITY ||
        tree_node(t, 8, 1, hash) != ERR_INTEGRITY)
        return 0;
    return err_set(err, ERR_NOT_FOUND,
                   "this log cannot be exported as tiles: it was pruned and later restored from a mirror's snapshot, "
                   "so it lacks hashes below entry %llu; audit the other nodes' copies instead",
                   (unsigned long long)minimum);
}

static int open_store(const struct node_config *config, struct store **ret, struct err *err)
{
    char path[PATH_MAX];
    TRY(file_join(config->state, "store", path, sizeof(path), err));
    return store_open(path, (size_t)config->store_gib << 30, true, ret, err);
}

/* Chooses what to export. The log only grows, so later transactions still read the same entries. */
static int read_head(struct reading *r, struct err *err)
{
    const struct checkpoint_source source = {read_newest, r, has_file(r->config->state, "control")};
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    TRY(checkpoint_set_choose(&source, r->until, &r->newest, &r->note, &r->head, err));

    TRY(store_begin(r->store, false, &t, err));
    TRY(tree_minimum(t, &r->minimum, err));
    TRY(check_upper(t, r->minimum, err));
    if (r->minimum > 0 && r->head.size <= r->minimum)
        return err_set(err, ERR_UNAVAILABLE, "that checkpoint has %llu entries, and all of them are pruned",
                       (unsigned long long)r->head.size);
    return 0;
}

/* ---- entries that are pruned while they are exported */

/* Deletes the tiles of the pruned entries [from, to), which are no valid log without the tiles that follow them. */
static void drop_tiles(const char *folder, uint64_t from, uint64_t to)
{
    char path[PATH_MAX], name[TILES_PATH_MAX];
    for (uint64_t i = from / TILE_HASHES; i < to / TILE_HASHES; i++)
        for (int level = -1; level <= 0; level++) {
            tiles_path(level, i, TILE_HASHES, name);
            (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
            (void)unlink(path);
        }
}

/* `rc` is the result of the last attempt. Sets *ret_again if the log was pruned meanwhile, and the directory is ready
 * for another attempt. */
static int look_again(struct reading *r, const char *folder, bool is_older, int rc, bool *ret_again, struct err *err)
{
    struct err ignored;
    uint64_t before = r->minimum;
    *ret_again = false;
    if (rc != ERR_INTEGRITY || read_head(r, &ignored) != 0 || r->minimum == before)
        return rc;

    if (is_older)
        return err_set(err, ERR_BUSY,
                       "entries below %llu were pruned while they were exported: export again into an empty directory",
                       (unsigned long long)r->minimum);

    drop_tiles(folder, before, r->minimum);
    *ret_again = true;
    return 0;
}

static int write_tiles(struct reading *r, const char *folder, struct err *err)
{
    bool is_older = has_file(folder, "checkpoint"), again = true;
    TRY(read_head(r, err));

    while (again) {
        const struct tiles_source source = {read_node, read_entry, r, r->minimum};
        int rc = tiles_write(folder, &source, r->head.size, r->note, err);
        TRY(look_again(r, folder, is_older, rc, &again, err));
    }
    return checkpoint_set_write(&r->newest, folder, r->head.size, err);
}

int export_run(const struct node_config *config, const char *folder, enum checkpoint_set_kind until, struct err *err)
{
    struct reading *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return err_nomem(err);

    r->config = config;
    r->until = until;
    checkpoint_set_init(&r->newest);

    int rc = open_store(config, &r->store, err);
    if (rc == 0)
        rc = write_tiles(r, folder, err);
    if (rc == 0)
        (void)printf("%s: %llu entries of %s\n", folder, (unsigned long long)r->head.size, r->head.origin);

    store_close(r->store);
    checkpoint_set_done(&r->newest);
    free(r);
    return rc;
}

/* ---- salts */

/* Prints the salts of some rows from *io_from on, and sets that to UINT64_MAX after the last. A slow reader of the
 * output must not hold a transaction open. */
static int print_salts(struct store *store, uint64_t *io_from, struct err *err)
{
    CLEANUP(buf_done) struct buf lines;
    buf_init(&lines, (size_t)SALTS_AT_ONCE * SALT_LINE_MAX);
    struct held_log log = {.author = OWN_LOG};
    TRY(store_begin(store, false, &log.txn, err));

    int rc = 0;
    for (unsigned i = 0; i < SALTS_AT_ONCE && rc == 0; i++) {
        struct names_row r;
        rc = names_next(&log, *io_from, &r);
        *io_from = rc == 0 ? r.row.views.index + 1 : UINT64_MAX;
        if (rc != 0 || r.row.views.salt.len == 0)
            continue;

        rc = r.row.views.salt.len == SALT_LEN ? 0 : ERR_INTEGRITY;
        buf_printf(&lines, "%" PRIu64 " ", r.row.views.index);
        buf_hex(&lines, r.row.views.salt);
        buf_str(&lines, "\n");
    }
    store_abort(log.txn);

    if (rc != 0 && rc != ERR_NOT_FOUND)
        return err_set(err, ERR_INTEGRITY, "the table of salts is damaged");
    if (!buf_ok(&lines))
        return err_nomem(err);
    if ((lines.len > 0 && fwrite(lines.p, 1, lines.len, stdout) != lines.len) || fflush(stdout) != 0)
        return err_set(err, ERR_IO, "cannot write: %s", strerror(errno));
    return 0;
}

int export_salts(const struct node_config *config, struct err *err)
{
    struct store *store = NULL;
    int rc = open_store(config, &store, err);
    for (uint64_t from = 0; rc == 0 && from != UINT64_MAX;)
        rc = print_salts(store, &from, err);
    store_close(store);
    return rc;
}
