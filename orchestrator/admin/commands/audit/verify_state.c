/* verify_state: reads and writes the files. A missing file does not fail the run, but an unwritable one does.
 */
#include "orchestrator/admin/commands/audit/verify_state.h"
#include "common/base/cleanup.h"
#include "common/base/duration.h"
#include "common/base/file.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/restore_floor.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/client/path.h"
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define PLACE_VERSION 1u
#define PLACE_MAX (1u + 3 * 8 + (64 + 2) * HASH_LEN)
#define PLACE_EVERY 65536u /* entries */
#define PLACE ".place"
#define RUN_LEN (2 * 8 + HASH_LEN)
#define NAME_LEN 12u /* bytes of a hash in a file's name */

bool verify_state_is_enabled(const struct verify_state *v)
{
    return v->directory[0] != '\0';
}

static void fail_unsaved(struct verify_state *v, const char *why)
{
    if (!v->is_unsaved)
        (void)fprintf(stderr,
                      "enfilade: this run cannot be remembered, so the next one cannot resume or notice a "
                      "rewritten log: %s. Name a directory that you can write with --state.\n",
                      why);
    v->is_unsaved = true;
}

static void save(struct verify_state *v, const char *path, struct bytes data)
{
    struct err err = {0};
    if (verify_state_is_enabled(v) && file_write(path, data, 0600, &err) != 0)
        fail_unsaved(v, err.text);
}

static void delete_places(const struct verify_state *v)
{
    DIR *directory = opendir(v->directory);
    if (directory == NULL)
        return;

    for (const struct dirent *e; (e = readdir(directory)) != NULL;) {
        const char *dot = strrchr(e->d_name, '.');
        if (dot != NULL && str_equal(dot, PLACE))
            (void)unlinkat(dirfd(directory), e->d_name, 0);
    }
    (void)closedir(directory);
}

void verify_state_open(struct verify_state *v, const char *state, bool rereads_all)
{
    struct err err = {0};
    *v = (struct verify_state){.rereads_all = rereads_all, .oldest_ms = UINT64_MAX};
    if (state == NULL || strlen(state) + sizeof("/verified") > sizeof(v->directory)) {
        fail_unsaved(v, state == NULL ? "there is no home directory" : "the path is too long");
        return;
    }

    (void)snprintf(v->directory, sizeof(v->directory), "%s/verified", state);
    if (path_make_directories(v->directory, 0700, &err) != 0)
        fail_unsaved(v, err.text);
    if (rereads_all)
        delete_places(v);
}

static void name_of(struct bytes what, char ret[2 * NAME_LEN + 1])
{
    uint8_t hash[HASH_LEN];
    sha256(what, hash);
    hex_encode(BYTES(hash, NAME_LEN), ret);
}

static void path_of(const struct verify_state *v, struct bytes what, const char *ending, char ret[PATH_MAX])
{
    char name[2 * NAME_LEN + 1];
    name_of(what, name);
    (void)snprintf(ret, PATH_MAX, "%s/%s.%.16s", v->directory, name, ending);
}

/* ---- checkpoints */

static struct checkpoint read_head(const struct verify_state *v, const struct note_key *log, char ret_path[PATH_MAX])
{
    struct checkpoint head;
    CLEANUP(buf_done) struct buf file = {0};
    path_of(v, BYTES_OF(log->public), "checkpoint", ret_path);
    if (!verify_state_is_enabled(v) || file_read(ret_path, CHECKPOINT_ANY_MAX, &file, NULL) != 0 ||
        checkpoint_open_any(buf_view(&file), log, log->name, &head, NULL) != 0)
        head = (struct checkpoint){.size = 0};
    return head;
}

uint64_t verify_state_size(const struct verify_state *v, const struct note_key *log)
{
    char path[PATH_MAX];
    return read_head(v, log, path).size;
}

void verify_state_set_aside(struct verify_state *v, const struct note_key *log, uint64_t root_version)
{
    char path[PATH_MAX], aside[PATH_MAX + 32];
    path_of(v, BYTES_OF(log->public), "checkpoint", path);
    (void)snprintf(aside, sizeof(aside), "%s.before-%" PRIu64, path, root_version);
    if (rename(path, aside) != 0)
        fail_unsaved(v, strerror(errno));
}

/* ---- the last run */

void verify_state_read_last_run(const struct verify_state *v, const char *network, struct verify_last_run *ret)
{
    char path[PATH_MAX];
    CLEANUP(buf_done) struct buf file = {0};
    *ret = (struct verify_last_run){.is_known = false};
    path_of(v, bytes_str(network), "run", path);

    if (verify_state_is_enabled(v) && file_read(path, RUN_LEN, &file, NULL) == 0) {
        struct cursor c = {buf_view(&file)};
        ret->is_known = cursor_u64be(&c, &ret->root_version) == 0 && cursor_copy(&c, ret->root_hash, HASH_LEN) == 0 &&
                        cursor_u64be(&c, &ret->time_ms) == 0;
    }
}

void verify_state_write_last_run(struct verify_state *v, const char *network, const struct verify_last_run *run)
{
    char path[PATH_MAX];
    uint8_t file[RUN_LEN];
    u64be_put(run->root_version, file);
    memcpy(file + 8, run->root_hash, HASH_LEN);
    u64be_put(run->time_ms, file + 8 + HASH_LEN);

    path_of(v, bytes_str(network), "run", path);
    save(v, path, BYTES_OF(file));
}

/* ---- resume points */

static void save_place(struct verify_resume *r, const struct tiles_place *p)
{
    CLEANUP(buf_done) struct buf b;
    uint8_t sum[HASH_LEN];

    buf_init(&b, PLACE_MAX);
    buf_u8(&b, PLACE_VERSION);
    buf_u64be(&b, r->since_ms);
    buf_u64be(&b, p->said);
    buf_put(&b, BYTES_OF(p->files));
    buf_u64be(&b, p->range.size);
    buf_put(&b, BYTES(p->range.hash, (size_t)p->range.count * HASH_LEN));

    sha256(buf_view(&b), sum);
    buf_put(&b, BYTES_OF(sum));

    if (buf_ok(&b))
        save(r->verified, r->place_path, buf_view(&b));
}

static int parse_place(struct bytes file, uint64_t *ret_since_ms, struct tiles_place *ret)
{
    struct cursor c = {file};
    struct bytes hashes;
    uint8_t version = 0, sum[HASH_LEN];
    TRY(cursor_u8(&c, &version));
    TRY(cursor_u64be(&c, ret_since_ms));
    TRY(cursor_u64be(&c, &ret->said));
    TRY(cursor_copy(&c, ret->files, HASH_LEN));
    TRY(cursor_u64be(&c, &ret->range.size));
    ret->range.count = (unsigned)__builtin_popcountll(ret->range.size);
    TRY(cursor_take(&c, (size_t)ret->range.count * HASH_LEN, &hashes));

    sha256(BYTES(file.p, file.len - c.left.len), sum);
    if (version != PLACE_VERSION || !bytes_equal(c.left, BYTES_OF(sum)) || ret->range.size % TILE_HASHES != 0 ||
        ret->range.size >= MERKLE_SIZE_MAX / 2)
        return ERR_FORMAT;

    memcpy(ret->range.hash, hashes.p, hashes.len);
    return 0;
}

void verify_resume_open(struct verify_resume *r, struct verify_state *v, const struct note_key *log, const char *copy,
                        struct tiles_place *ret_place)
{
    char log_name[2 * NAME_LEN + 1], copy_name[2 * NAME_LEN + 1];
    CLEANUP(buf_done) struct buf file = {0};
    struct err err = {0};
    const uint64_t now_ms = cli_now_s_ms();
    *r = (struct verify_resume){.verified = v, .since_ms = now_ms};
    *ret_place = (struct tiles_place){.said = 0};
    if (!verify_state_is_enabled(v))
        return;

    name_of(BYTES_OF(log->public), log_name);
    name_of(bytes_str(copy), copy_name);
    (void)snprintf(r->place_path, PATH_MAX, "%s/%s-%s" PLACE, v->directory, log_name, copy_name);
    r->head = read_head(v, log, r->head_path);

    bool has_place = file_read(r->place_path, PLACE_MAX, &file, &err) == 0 && !v->rereads_all &&
                     parse_place(buf_view(&file), &r->since_ms, ret_place) == 0;
    bool is_recent = r->since_ms <= now_ms && now_ms - r->since_ms <= VERIFY_STATE_DAYS * DAY_MS;
    if (!has_place || !is_recent)
        *ret_place = (struct tiles_place){.said = 0};
}

/* ---- reading one copy */

static void compare_head(struct verify_resume *r, const struct merkle_range *range)
{
    uint8_t root[HASH_LEN];
    if (r->head.size == 0 || range->size != r->head.size)
        return;
    merkle_range_root(range, root);
    r->contradicts = !hash_equal(root, r->head.root) && !mutant("VERIFY_REWRITTEN");
}

void verify_resume_begin(struct verify_resume *r, const struct tiles_place *place, uint64_t minimum)
{
    r->from = place->range.size > minimum ? place->range.size : 0;
    r->contradicts = false;
    if (r->from == 0)
        r->since_ms = cli_now_s_ms();
    compare_head(r, &place->range);
}

void verify_resume_step(struct verify_resume *r, const struct tiles_place *place, uint64_t size)
{
    const uint64_t at = place->range.size;
    compare_head(r, &place->range);
    if (!verify_state_is_enabled(r->verified) || r->contradicts || size < VERIFY_STATE_LONG)
        return;

    uint64_t last = (size - VERIFY_STATE_TAIL) / TILE_HASHES * TILE_HASHES;
    if (at == last || (at < last && at % PLACE_EVERY == 0))
        save_place(r, place);
}

/* A copy that begins after the earlier checkpoint cannot be compared with it. Pruning can cause that, but never moves
 * a log as far as a restore does. */
static int check_hole(const struct verify_resume *r, const char *log, uint64_t minimum, struct err *err)
{
    if (r->head.size == 0 || minimum <= r->head.size)
        return 0;

    const bool is_like_restore = minimum % restore_floor_log_index(RESTORE_FLOOR_STEP) == 0;
    if (r->verified->forbids_holes || is_like_restore)
        return err_set(err, ERR_INTEGRITY,
                       "it begins at entry %" PRIu64 ", after the %" PRIu64 " entries that were verified earlier, and "
                       "neither pruning nor a signed restore explains that. The earlier checkpoint is %s",
                       minimum, r->head.size, r->head_path);

    (void)fprintf(stderr,
                  "enfilade: note: the entries %" PRIu64 " to %" PRIu64 " of %s were pruned before they were verified "
                  "here, so this log cannot be compared with the earlier checkpoint. Verify more often.\n",
                  r->head.size, minimum - 1, log);
    return 0;
}

int verify_resume_finish(struct verify_resume *r, struct bytes note, uint64_t minimum, struct err *err)
{
    struct verify_state *v = r->verified;
    struct checkpoint c;
    if (r->contradicts)
        return err_set(err, ERR_INTEGRITY,
                       "its first %" PRIu64 " entries differ from those that were verified earlier, and both versions "
                       "are signed: the log was rewritten. The earlier checkpoint is %s",
                       r->head.size, r->head_path);

    TRY(checkpoint_peek(note, &c, err));
    TRY(check_hole(r, c.origin, minimum, err));

    if (r->from > 0) {
        v->skipped += r->from - minimum;
        v->oldest_ms = min_u64(v->oldest_ms, r->since_ms);
    }

    if (c.size > r->head.size)
        save(v, r->head_path, note);
    return 0;
}

void verify_resume_forget(const struct verify_resume *r)
{
    if (verify_state_is_enabled(r->verified))
        (void)unlink(r->place_path);
}
