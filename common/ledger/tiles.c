/* tiles: writes and checks a folder of C2SP tlog-tiles. */
#include "common/ledger/tiles.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/value_text.h"
#include "common/ledger/entry.h"
#include "common/ledger/pruned.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LEVEL_BITS 8u
#define TILE_LEVELS (64u / LEVEL_BITS)
#define TILE_LEN (TILE_HASHES * HASH_LEN)
#define BUNDLE_MAX (TILE_HASHES * (2u + ENTRY_MAX))
#define ENTRIES (-1)
#define CHECKPOINT "checkpoint"
#define FOLDER_MODE 0755
#define FILE_MODE 0644

void tiles_path(int level, uint64_t index, unsigned width, char ret[TILES_PATH_MAX])
{
    unsigned groups[7], count = 0;
    size_t n = level < 0 ? (size_t)snprintf(ret, TILES_PATH_MAX, "tile/entries")
                         : (size_t)snprintf(ret, TILES_PATH_MAX, "tile/%d", level);
    do {
        groups[count++] = (unsigned)(index % 1000);
        index /= 1000;
    } while (index > 0);
    while (count-- > 0)
        n += (size_t)snprintf(ret + n, TILES_PATH_MAX - n, count > 0 ? "/x%03u" : "/%03u", groups[count]);
    if (width < TILE_HASHES)
        (void)snprintf(ret + n, TILES_PATH_MAX - n, ".p/%u", width);
}

/* How many hashes tile `index` of a level has in a tree of this size. */
static unsigned width_of(uint64_t size, unsigned level, uint64_t index)
{
    uint64_t nodes = level < TILE_LEVELS ? size >> (LEVEL_BITS * level) : 0;
    uint64_t left = nodes - index * TILE_HASHES;
    return left < TILE_HASHES ? (unsigned)left : TILE_HASHES;
}

/* ---- files */

static int io_error(const char *path, struct err *err)
{
    return err_set(err, ERR_IO, "%s: %s", path, strerror(errno));
}

/* Leaves space for the suffix of a temporary name. */
static int tile_path(const char *folder, const char *name, char ret[PATH_MAX], struct err *err)
{
    return file_join(folder, name, ret, PATH_MAX - 8, err) == 0
               ? 0
               : err_set(err, ERR_IO, "%s: the path is too long", folder);
}

int tiles_make_folder(const char *folder, struct err *err)
{
    bool is_new = access(folder, F_OK) != 0;
    TRY(file_make_folder(folder, FOLDER_MODE, err));
    return !is_new || chmod(folder, FOLDER_MODE) == 0 ? 0 : io_error(folder, err);
}

/* All folders above the file; in an export of release 0.1 they are private. */
static int make_folders(char *path, size_t from, struct err *err)
{
    for (char *slash = strchr(path + from, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        int rc = file_make_folder(path, FOLDER_MODE, err);
        if (rc == 0) /* not ours, or a link: as its owner wants it */
            (void)!fchmodat(AT_FDCWD, path, FOLDER_MODE, AT_SYMLINK_NOFOLLOW);
        *slash = '/';
        TRY(rc);
    }
    return 0;
}

/* Everything of the folder onto the disk: one wait instead of one per file. */
static int sync_folder(const char *folder, struct err *err)
{
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return io_error(folder, err);
    int rc = syncfs(fd) == 0 ? 0 : io_error(folder, err);
    close(fd);
    return rc;
}

/* Under its name there is the old file or the whole new one. */
static int put_file(const char *folder, const char *name, struct bytes data, struct err *err)
{
    char path[PATH_MAX], fresh[PATH_MAX + 8];
    TRY(tile_path(folder, name, path, err));
    TRY(make_folders(path, strlen(folder) + 1, err));
    (void)snprintf(fresh, sizeof(fresh), "%s.new", path);
    int fd = open(fresh, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, FILE_MODE);
    if (fd < 0)
        return io_error(fresh, err);
    (void)!fchmod(fd, FILE_MODE); /* whatever the umask; some file systems have no modes */
    int rc = io_write_all(fd, data) == 0 ? 0 : io_error(fresh, err);
    if (close(fd) != 0 && rc == 0)
        rc = io_error(fresh, err);
    if (rc == 0 && rename(fresh, path) != 0)
        rc = io_error(path, err);
    if (rc != 0)
        (void)unlink(fresh);
    return rc;
}

int tiles_put(const char *folder, const char *name, struct bytes data, struct err *err)
{
    char path[PATH_MAX];
    if (data.len > 0)
        return put_file(folder, name, data, err);
    TRY(tile_path(folder, name, path, err));
    return unlink(path) == 0 || errno == ENOENT ? 0 : io_error(path, err);
}

/* A missing file is a folder that does not hold; a longer one than max likewise. */
static int get_file(const char *folder, const char *name, size_t max, struct buf *ret, struct err *err)
{
    char path[PATH_MAX];
    TRY(tile_path(folder, name, path, err));
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT || errno == ENOTDIR ? err_set(err, ERR_INTEGRITY, "%s is missing", path)
                                                   : io_error(path, err);
    buf_init(ret, max);
    int rc = io_read_all(fd, ret);
    if (rc == ERR_TOO_LONG)
        rc = err_set(err, ERR_INTEGRITY, "%s is longer than %zu bytes", path, max);
    else if (rc != 0)
        rc = io_error(path, err);
    close(fd);
    if (rc != 0)
        buf_done(ret);
    return rc;
}

/* ---- writing */

/* One that is there already stays untouched, so that a check can resume, and a web server's caches hold. */
static int put_tile(const char *folder, const char *name, struct bytes data, struct err *err)
{
    char path[PATH_MAX];
    struct stat st;
    CLEANUP(buf_done) struct buf there = {0};
    TRY(tile_path(folder, name, path, err));
    const bool is_readable = lstat(path, &st) == 0 && st.st_mode == (S_IFREG | FILE_MODE) &&
                             get_file(folder, name, data.len, &there, NULL) == 0;
    if (is_readable && bytes_equal(buf_view(&there), data))
        return make_folders(path, strlen(folder) + 1, err);
    return put_file(folder, name, data, err);
}

static int write_tile(const char *folder, const struct tiles_source *source, unsigned level, uint64_t index,
                      unsigned width, struct err *err)
{
    uint8_t hash[TILE_HASHES][HASH_LEN];
    char name[TILES_PATH_MAX];
    tiles_path((int)level, index, width, name);
    for (unsigned i = 0; i < width; i++) {
        int rc = source->node(source->arg, level * LEVEL_BITS, index * TILE_HASHES + i, hash[i]);
        if (rc != 0)
            return err_set(err, rc, "node %" PRIu64 " of level %u cannot be read", index * TILE_HASHES + i,
                           level * LEVEL_BITS);
    }
    return put_tile(folder, name, BYTES(hash, (size_t)width * HASH_LEN), err);
}

static int write_bundle(const char *folder, const struct tiles_source *source, uint64_t index, unsigned width,
                        struct err *err)
{
    char name[TILES_PATH_MAX];
    tiles_path(ENTRIES, index, width, name);
    CLEANUP(buf_done) struct buf data;
    buf_init(&data, BUNDLE_MAX);

    for (unsigned i = 0; i < width; i++) {
        struct bytes entry;
        int rc = source->entry(source->arg, index * TILE_HASHES + i, &entry);
        if (rc == 0 && entry.len > ENTRY_MAX)
            rc = ERR_TOO_LONG;
        if (rc != 0)
            return err_set(err, rc, "entry %" PRIu64 " cannot be read", index * TILE_HASHES + i);
        buf_u16be(&data, (uint16_t)entry.len);
        buf_put(&data, entry);
    }
    return buf_ok(&data) ? put_tile(folder, name, buf_view(&data), err) : err_set(err, ERR_NOMEM, "%s", name);
}

static bool has_bundle(const char *folder, uint64_t index)
{
    char path[PATH_MAX], name[TILES_PATH_MAX];
    tiles_path(ENTRIES, index, TILE_HASHES, name);
    return tile_path(folder, name, path, NULL) == 0 && access(path, F_OK) == 0;
}

/* An export may lack its beginning, but nothing in the middle. */
static int check_no_hole(const char *folder, uint64_t minimum, struct err *err)
{
    struct buf note = {0};
    struct checkpoint old;
    if (get_file(folder, CHECKPOINT, CHECKPOINT_ANY_MAX, &note, NULL) != 0 ||
        checkpoint_peek(buf_view(&note), &old, NULL) != 0)
        old.size = 0;
    buf_done(&note);

    if (old.size < TILE_HASHES || old.size >= minimum || !has_bundle(folder, old.size / TILE_HASHES - 1))
        return 0;
    return err_set(err, ERR_UNAVAILABLE,
                   "%s ends at entry %" PRIu64 ", and the node has pruned those below %" PRIu64
                   ": keep that directory, and export into a new one",
                   folder, old.size, minimum);
}

int tiles_write(const char *folder, const struct tiles_source *source, uint64_t size, struct bytes checkpoint,
                struct err *err)
{
    TRY(tiles_make_folder(folder, err));
    TRY(check_no_hole(folder, source->minimum, err));
    uint64_t pruned = source->minimum / TILE_HASHES;
    for (uint64_t i = pruned; i * TILE_HASHES < size; i++)
        TRY(write_bundle(folder, source, i, width_of(size, 0, i), err));
    for (unsigned level = 0; level < TILE_LEVELS && size >> (LEVEL_BITS * level) > 0; level++)
        for (uint64_t i = level == 0 ? pruned : 0; width_of(size, level, i) > 0; i++) {
            unsigned width = width_of(size, level, i);
            TRY(write_tile(folder, source, level, i, width, err));
            if (width < TILE_HASHES)
                break;
        }
    TRY(sync_folder(folder, err));
    TRY(put_file(folder, CHECKPOINT, checkpoint, err));
    return sync_folder(folder, err);
}

/* ---- checking */

struct check {
    const char *folder;
    uint64_t size;
    struct tiles_place at;
    const struct tiles_place *from; /* or NULL, as is the next */
    void (*tell)(void *arg, const struct tiles_place *place, bool is_first);
    void *arg;
    struct tiles_report *report;
    struct err *err;
    int rc;
    struct entry_order order;
    uint64_t disorder; /* the first entry that is out of order, or 0 */
    struct {
        struct buf hashes; /* the tile that the walk is in */
        bool is_open;
        uint64_t index;
    } tile[TILE_LEVELS];
};

static int open_tile(struct check *c, unsigned level, uint64_t index)
{
    char name[TILES_PATH_MAX];
    unsigned width = width_of(c->size, level, index);
    if (c->tile[level].is_open && c->tile[level].index == index)
        return 0;
    buf_done(&c->tile[level].hashes);
    c->tile[level].is_open = false;
    tiles_path((int)level, index, width, name);
    TRY(get_file(c->folder, name, TILE_LEN, &c->tile[level].hashes, c->err));
    c->tile[level].is_open = true;
    c->tile[level].index = index;
    if (c->tile[level].hashes.len != (size_t)width * HASH_LEN)
        return err_set(c->err, ERR_INTEGRITY, "%s/%s has %zu bytes instead of %zu", c->folder, name,
                       c->tile[level].hashes.len, (size_t)width * HASH_LEN);
    return 0;
}

static int differs(struct check *c, const struct tiles_difference *d)
{
    char what[64];
    if (d->is_root)
        (void)snprintf(what, sizeof(what), "the root of %" PRIu64 " entries", d->index);
    else if (d->level == 0)
        (void)snprintf(what, sizeof(what), "the leaf of entry %" PRIu64, d->index);
    else
        (void)snprintf(what, sizeof(what), "node %" PRIu64 " of level %u", d->index, d->level);
    c->report->is_difference = true;
    c->report->difference = *d;
    return err_set(c->err, ERR_INTEGRITY, "%s: %s is %s, but the entries give %s", c->folder, what,
                   hex_text(BYTES_OF(d->stored)).text, hex_text(BYTES_OF(d->recomputed)).text);
}

static void compare_node(void *arg, unsigned level, uint64_t index, const uint8_t hash[HASH_LEN])
{
    struct check *c = arg;
    if (c->rc != 0 || level % LEVEL_BITS != 0)
        return;
    c->rc = open_tile(c, level / LEVEL_BITS, index / TILE_HASHES);
    if (c->rc != 0)
        return;
    const uint8_t *stored = c->tile[level / LEVEL_BITS].hashes.p + (index % TILE_HASHES) * HASH_LEN;
    if (memcmp(stored, hash, HASH_LEN) == 0)
        return;
    struct tiles_difference d = {.level = level, .index = index};
    memcpy(d.stored, stored, HASH_LEN);
    memcpy(d.recomputed, hash, HASH_LEN);
    c->rc = differs(c, &d);
}

/* Before they are read. The time of change is the kernel's: no writer can set it back. */
static void note_files(const struct check *c, uint64_t index, uint8_t io_files[HASH_LEN])
{
    for (int level = ENTRIES; level <= 0; level++) {
        char path[PATH_MAX], name[TILES_PATH_MAX];
        struct stat st = {.st_ino = 0};
        uint8_t all[HASH_LEN + 4 * 8];
        tiles_path(level, index, TILE_HASHES, name);
        if (tile_path(c->folder, name, path, NULL) == 0)
            (void)!stat(path, &st); /* reading it will say what is wrong */
        const uint64_t facts[] = {st.st_ino, (uint64_t)st.st_size, (uint64_t)st.st_ctim.tv_sec,
                                  (uint64_t)st.st_ctim.tv_nsec};
        memcpy(all, io_files, HASH_LEN);
        memcpy(all + HASH_LEN, facts, sizeof(facts));
        sha256(BYTES_OF(all), io_files);
    }
}

/* The verdict waits for the root, because the hashes say more about an entry that was altered. */
static void follow_order(struct check *c, struct bytes entry)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    if (c->disorder != 0 || entry_parse(entry, &m, NULL) != 0)
        return;
    if (entry_order_add(&c->order, &m->entry) != 0)
        c->disorder = c->at.range.size;
}

static int check_bundle(struct check *c, uint64_t index)
{
    struct merkle_range *range = &c->at.range;
    unsigned width = width_of(c->size, 0, index);
    char name[TILES_PATH_MAX];
    CLEANUP(buf_done) struct buf data = {0};
    tiles_path(ENTRIES, index, width, name);
    note_files(c, index, c->at.files);
    TRY(get_file(c->folder, name, BUNDLE_MAX, &data, c->err));
    struct cursor cursor = {buf_view(&data)};
    for (unsigned i = 0; i < width && c->rc == 0; i++) {
        uint16_t len = 0;
        uint8_t leaf[HASH_LEN];
        struct bytes entry;
        if (cursor_u16be(&cursor, &len) != 0 || cursor_take(&cursor, len, &entry) != 0)
            return err_set(c->err, ERR_INTEGRITY, "%s/%s is truncated in entry %" PRIu64, c->folder, name, range->size);
        follow_order(c, entry);
        merkle_leaf(entry, leaf);
        merkle_range_append(range, leaf, compare_node, c);
        if (c->rc == 0)
            c->rc = pruned_said(entry, &c->at.said, c->err);
        if (c->rc == 0 && c->tell != NULL)
            c->tell(c->arg, &c->at, false);
    }
    if (c->rc == 0 && cursor.left.len != 0)
        c->rc = err_set(c->err, ERR_INTEGRITY, "%s/%s has extra data after its entries", c->folder, name);
    return c->rc;
}

static void compare_upper(void *arg, unsigned level, uint64_t index, const uint8_t hash[HASH_LEN])
{
    if (level > 0)
        compare_node(arg, level + LEVEL_BITS, index, hash);
}

/* What is not read is a tree over the hashes of level 8, and these are in the tiles of level 1. */
static int skip_tile(struct check *c, struct merkle_range *tiles)
{
    TRY(open_tile(c, 1, tiles->size / TILE_HASHES)); /* so the work is bounded by the files, not by the size claimed */
    merkle_range_append(tiles, c->tile[1].hashes.p + (tiles->size % TILE_HASHES) * HASH_LEN, compare_upper, c);
    return c->rc;
}

static int skip_pruned(struct check *c, struct merkle_range *tiles)
{
    char path[PATH_MAX], name[TILES_PATH_MAX];
    while ((tiles->size + 1) * TILE_HASHES < c->size) {
        tiles_path(ENTRIES, tiles->size, TILE_HASHES, name);
        TRY(tile_path(c->folder, name, path, c->err));
        if (access(path, F_OK) == 0)
            break;
        TRY(skip_tile(c, tiles));
    }
    c->report->minimum = tiles->size * TILE_HASHES;
    return 0;
}

static int skip_known(struct check *c, struct merkle_range *tiles)
{
    const struct tiles_place *from = c->from;
    if (from == NULL || from->range.size <= c->report->minimum || from->range.size >= c->size)
        return 0;
    c->report->resumed = from->range.size;
    while (tiles->size < from->range.size / TILE_HASHES) {
        note_files(c, tiles->size, c->at.files);
        TRY(skip_tile(c, tiles));
    }
    c->at.said = from->said;
    bool is_same = memcmp(c->at.files, from->files, HASH_LEN) == 0 &&
                   memcmp(tiles->hash, from->range.hash, (size_t)tiles->count * HASH_LEN) == 0;
    return is_same ? 0 : ERR_INTEGRITY;
}

static int check_said(struct check *c)
{
    char name[TILES_PATH_MAX];
    if (c->report->minimum <= c->at.said)
        return 0;
    tiles_path(ENTRIES, 0, TILE_HASHES, name);
    return err_set(c->err, ERR_INTEGRITY,
                   "%s: %s is missing, and no PRUNE entry records that this log begins at entry %" PRIu64, c->folder,
                   name, c->report->minimum);
}

static int check_root(struct check *c, const struct merkle_range *range)
{
    struct tiles_difference d = {.index = range->size, .is_root = true};
    merkle_range_root(range, d.recomputed);
    memcpy(d.stored, c->report->checkpoint.root, HASH_LEN);
    return memcmp(d.stored, d.recomputed, HASH_LEN) == 0 ? 0 : differs(c, &d);
}

static int check_entries(struct check *c)
{
    TRY(skip_pruned(c, &c->at.range));
    TRY(skip_known(c, &c->at.range));
    c->at.range.size *= TILE_HASHES; /* the same hashes, of so many leaves */
    if (c->tell != NULL)
        c->tell(c->arg, &c->at, true);
    for (uint64_t i = c->at.range.size / TILE_HASHES; i <= (c->size - 1) / TILE_HASHES && c->size > 0; i++)
        TRY(check_bundle(c, i));
    TRY(check_root(c, &c->at.range));
    if (c->disorder != 0)
        return err_set(c->err, ERR_INTEGRITY,
                       "%s: the time goes back at entry %" PRIu64 " without a new reset of the clock", c->folder,
                       c->disorder);
    return check_said(c);
}

static int check_folder(struct check c, const struct note_key *log_key)
{
    CLEANUP(buf_done) struct buf note = {0};
    *c.report = (struct tiles_report){.is_difference = false};
    TRY(get_file(c.folder, CHECKPOINT, CHECKPOINT_ANY_MAX, &note, c.err));
    TRY(checkpoint_open_any(buf_view(&note), log_key, log_key->name, &c.report->checkpoint, c.err));
    c.size = c.report->checkpoint.size;
    const int rc = check_entries(&c);
    for (unsigned level = 0; level < TILE_LEVELS; level++)
        buf_done(&c.tile[level].hashes);
    return rc;
}

int tiles_resume(const char *folder, const struct note_key *log_key, const struct tiles_place *from,
                 void (*tell)(void *arg, const struct tiles_place *place, bool is_first), void *arg,
                 struct tiles_report *ret, struct err *err)
{
    struct check c = {.folder = folder, .from = from, .tell = tell, .arg = arg, .report = ret, .err = err};
    int rc = check_folder(c, log_key);
    if (rc == 0 || ret->resumed == 0)
        return rc;
    *err = (struct err){.code = 0};
    c.from = NULL;
    return check_folder(c, log_key);
}
