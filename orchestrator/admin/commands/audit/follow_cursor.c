/* follow_cursor: saves the feed's position in each log.
 *
 *   file    "enfilade: audit-cursor/v1 NETWORK\n" ‖ logs ‖ SHA-256 of these
 *   log     key ‖ u64 since_ms ‖ u64 old_size ‖ u64 last_ms ‖ range named ‖ range copied
 *   range   u64 size ‖ one hash for each bit that is set in it */
#include "common/base/cleanup.h"
#include "orchestrator/admin/commands/audit/follow.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

#define FIRST_LINE "enfilade: audit-cursor/v1 "
#define CURSOR_MAX (COVERAGE_LOGS_MAX * sizeof(struct follow_log))

static int take_range(struct cursor *c, struct merkle_range *ret)
{
    TRY(cursor_u64be(c, &ret->size));
    ret->count = (unsigned)__builtin_popcountll(ret->size);
    TRY(cursor_copy(c, ret->hash, (size_t)ret->count * HASH_LEN));
    return ret->size < MERKLE_SIZE_MAX ? 0 : ERR_FORMAT;
}

static int take_log(struct cursor *c, struct follow_log *ret)
{
    TRY(cursor_copy(c, ret->key, sizeof(ret->key)));
    TRY(cursor_u64be(c, &ret->since_ms));
    TRY(cursor_u64be(c, &ret->old_size));
    TRY(cursor_u64be(c, &ret->last_ms));
    TRY(take_range(c, &ret->named));
    return take_range(c, &ret->copied);
}

static int parse(struct follow *f, struct bytes file)
{
    struct cursor c = {file};
    struct bytes start, network;
    TRY(cursor_take(&c, strlen(FIRST_LINE), &start));
    TRY(cursor_line(&c, &network));
    while (c.left.len > HASH_LEN && f->count < COVERAGE_LOGS_MAX)
        TRY(take_log(&c, &f->logs[f->count++]));

    uint8_t sum[HASH_LEN];
    sha256(BYTES(file.p, file.len - c.left.len), sum);
    const bool is_ours = bytes_is(start, FIRST_LINE) && bytes_is(network, f->network);
    return is_ours && bytes_equal(c.left, BYTES_OF(sum)) ? 0 : ERR_FORMAT;
}

int follow_cursor_read(struct follow *f, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    struct err why = {0};
    const int rc = file_read(path, CURSOR_MAX, &file, &why);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : err_set(err, rc, "%s", why.text);

    if (parse(f, buf_view(&file)) != 0)
        return err_set(
            err, ERR_CONFIG,
            "%s is damaged, or is not a cursor of this network. Delete it, and run this once with --since and the time "
            "of the last event that you have",
            path);
    return 0;
}

static void put_range(struct buf *out, const struct merkle_range *r)
{
    buf_u64be(out, r->size);
    buf_put(out, BYTES(r->hash, (size_t)r->count * HASH_LEN));
}

int follow_flush(const struct follow *f, struct err *err)
{
    if (f->has_output_failed)
        return err_set(err, ERR_IO, "the events cannot be written to the standard output");
    if (fsync(STDOUT_FILENO) != 0 && errno != EINVAL && errno != EROFS) /* those mean that it is not a file */
        return err_set(err, ERR_IO, "the events cannot be written: %s", strerror(errno));
    return 0;
}

int follow_cursor_write(const struct follow *f, const char *path, struct err *err)
{
    TRY(follow_flush(f, err));

    CLEANUP(buf_done) struct buf out;
    buf_init(&out, CURSOR_MAX);
    buf_printf(&out, FIRST_LINE "%s\n", f->network);
    for (const struct follow_log *log = f->logs; log < f->logs + f->count; log++) {
        buf_put(&out, BYTES_OF(log->key));
        buf_u64be(&out, log->since_ms);
        buf_u64be(&out, log->old_size);
        buf_u64be(&out, log->last_ms);
        put_range(&out, &log->named);
        put_range(&out, &log->copied);
    }

    uint8_t sum[HASH_LEN];
    sha256(buf_view(&out), sum);
    buf_put(&out, BYTES_OF(sum));
    return buf_ok(&out) ? file_write(path, buf_view(&out), 0600, err) : err_nomem(err);
}
