/* counts: adds to the lines of the record in place. It compares and adds their text, and parses none of it. */
#include "node/tokend/counts.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/file.h"
#include "common/base/log.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/walk/context.h"
#include "proto/counts_state.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define DAY_LEN 10 /* 2026-11-24 */
#define DIGITS 15
#define LINE_LEN 128 /* divides a disk's sector, so a line is written whole or not at all */
#define BUCKET_LINES 128
#define BUCKET_LEN ((off_t)BUCKET_LINES * LINE_LEN)
#define COUNTS_FILE_LEN (8 << 20)
#define BEGAN "began "
#define FULL_WARNING_MS (7 * DAY_MS)

enum use { USE_RELEASE, USE_REPAIR, USE_KEY, USE_COUNT };

struct line { /* each field ends with a space */
    char first[DAY_LEN + 1], last[DAY_LEN + 1], id[2 * ENVELOPE_ID_LEN + 1], uses[USE_COUNT][DIGITS + 1], rest[25];
};
_Static_assert(sizeof(struct line) == LINE_LEN, "a line has no padding");

struct record { /* the open and locked file */
    int fd;
    off_t len;
    struct line began, unnamed; /* its first two lines */
};

struct shared {       /* by all workers */
    bool is_unsynced; /* changed under the lock; a worker thus syncs what another wrote before it crashed */
    bool has_failed;  /* the last use could not be counted */
};

static struct { /* set by the parent process, and inherited by the workers */
    char path[TOKEND_PATH_MAX + sizeof(COUNTS_FILE)];
    bool is_kept;
    uint64_t boot_ms; /* the wall clock minus the monotonic one */
    struct shared *shared;
} counts;

/* A clock that is set back while tokend runs must not date a use before the break-in. */
static uint64_t time_ms(void)
{
    return max_u64(clock_system_now_ms(), counts.boot_ms + clock_system_monotonic_ms());
}

/* ---- the file */

/* A short transfer sets no errno. */
static int check_transfer(ssize_t done, size_t len)
{
    if (done < 0)
        return errno;
    return (size_t)done == len ? 0 : EIO;
}

/* These and the other functions that use the file return 0 or an errno. */
static int read_lines(const struct record *r, off_t at, struct line *ret, size_t count)
{
    return check_transfer(pread(r->fd, ret, count * LINE_LEN, at), count * LINE_LEN);
}

static int write_line(const struct record *r, off_t at, const void *line)
{
    return check_transfer(pwrite(r->fd, line, LINE_LEN, at), LINE_LEN);
}

static int begin(struct record *r)
{
    char now[CLOCK_TEXT_LEN + 1], text[LINE_LEN + 1];
    clock_text(time_ms(), now);
    (void)snprintf(text, sizeof(text), BEGAN "%-121s\n", now);

    const off_t old_len = r->len;
    r->len = old_len > COUNTS_FILE_LEN ? old_len : COUNTS_FILE_LEN;
    int error = posix_fallocate(r->fd, 0, r->len);
    if (error != 0) {
        (void)!ftruncate(r->fd, old_len); /* the node needs what little room there is */
        return error;
    }

    counts.shared->is_unsynced = true;
    TRY(file_sync_folder(counts.path, NULL) != 0 ? EIO : 0);
    return write_line(r, 0, text);
}

/* The file is opened for each request, so one that was moved away is followed by a new one. Close r->fd afterwards,
 * also after an error. */
static int record_open(struct record *r)
{
    struct stat file;
    *r = (struct record){.fd = open(counts.path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)};
    if (r->fd < 0 || TEMP_FAILURE_RETRY(flock(r->fd, LOCK_EX)) != 0 || fstat(r->fd, &file) != 0)
        return errno;
    if (file.st_uid != geteuid() || (file.st_mode & (S_IRWXG | S_IRWXO)) != 0) /* a reader could hold the lock */
        return EPERM;

    r->len = file.st_size;
    if (r->len > 0)
        TRY(read_lines(r, 0, &r->began, 1));
    if (r->began.first[0] == '\0')
        TRY(begin(r));
    else if (memcmp(&r->began, BEGAN, strlen(BEGAN)) != 0 || r->len < COUNTS_FILE_LEN)
        return EBADMSG;
    return read_lines(r, LINE_LEN, &r->unnamed, 1);
}

static int record_close(const struct record *r, int error)
{
    if (error == 0 && counts.shared->is_unsynced) {
        error = fdatasync(r->fd) == 0 ? 0 : errno;
        counts.shared->is_unsynced = error != 0;
    }
    if (r->fd >= 0)
        (void)close(r->fd);
    return error;
}

/* ---- lines */

static bool is_free(const struct line *l)
{
    return l->first[0] == '\0';
}

static bool is_before(const char *day, const char *other)
{
    return memcmp(day, other, DAY_LEN) < 0;
}

static bool is_same_secret(const struct line *a, const struct line *b)
{
    return memcmp(a->id, b->id, sizeof(a->id)) == 0;
}

static void add_number(char *sum, const char *number)
{
    int carry = 0;
    for (size_t i = DIGITS; i-- > 0; carry /= 10) {
        carry += (sum[i] - '0') + (number[i] - '0');
        sum[i] = (char)('0' + carry % 10);
    }
}

/* Adds `from` to the line at that offset, of which *to is a copy. */
static int merge(const struct record *r, off_t at, struct line *to, const struct line *from)
{
    const struct line old = *to;
    if (is_free(to)) {
        *to = *from;
    } else {
        if (is_before(from->first, to->first))
            memcpy(to->first, from->first, DAY_LEN);
        if (is_before(to->last, from->last))
            memcpy(to->last, from->last, DAY_LEN);
        for (size_t i = 0; i < USE_COUNT; i++)
            add_number(to->uses[i], from->uses[i]);
    }

    if (memcmp(&old, to, offsetof(struct line, uses)) != 0)
        counts.shared->is_unsynced = true;
    return write_line(r, at, to);
}

/* Returns the earliest other line of the same secret that does not end before this one, or NULL. */
static struct line *find_next(struct line *bucket, const struct line *l)
{
    struct line *next = NULL;
    for (struct line *other = bucket; other < bucket + BUCKET_LINES; other++) {
        const bool follows = other != l && is_same_secret(other, l) && !is_before(other->last, l->last);
        if (follows && (next == NULL || is_before(other->last, next->last)))
            next = other;
    }
    return next;
}

/* Returns a free line, or else the oldest one that can be merged into a later one, or NULL. */
static struct line *find_spare(struct line *bucket)
{
    struct line *oldest = NULL;
    for (struct line *l = bucket; l < bucket + BUCKET_LINES; l++) {
        if (is_free(l))
            return l;
        if ((oldest == NULL || is_before(l->last, oldest->last)) && find_next(bucket, l) != NULL)
            oldest = l;
    }
    return oldest;
}

static int add_line(struct record *r, uint32_t hash, struct line *use)
{
    struct line bucket[BUCKET_LINES], *own = NULL;
    const off_t at = (1 + hash % (r->len / BUCKET_LEN - 1)) * BUCKET_LEN;
    TRY(read_lines(r, at, bucket, BUCKET_LINES));

    for (struct line *l = bucket; l < bucket + BUCKET_LINES; l++) {
        if (!is_same_secret(l, use))
            continue;
        own = l;
        if (!is_before(use->last, l->first) && !is_before(l->last, use->last))
            return merge(r, at + (l - bucket) * LINE_LEN, l, use);
    }

    struct line *spare = find_spare(bucket);
    if (spare != NULL && !is_free(spare)) { /* its counts are copied before they are overwritten */
        struct line *next = find_next(bucket, spare);
        TRY(merge(r, at + (next - bucket) * LINE_LEN, next, spare));
        memset(spare, 0, sizeof(*spare));
    }

    struct line *to = spare != NULL ? spare : own;
    if (to != NULL)
        return merge(r, at + (to - bucket) * LINE_LEN, to, use);

    memset(use->id, ' ', sizeof(use->id));
    use->id[0] = '*';
    return merge(r, LINE_LEN, &r->unnamed, use);
}

/* id has ENVELOPE_ID_LEN bytes. */
static int add_use(struct record *r, struct bytes id, enum use kind)
{
    char now[CLOCK_TEXT_LEN + 1], hex[2 * ENVELOPE_ID_LEN + 1], text[LINE_LEN + 1];
    clock_text(time_ms(), now);
    hex_encode(id, hex);
    (void)snprintf(text, sizeof(text), "%.10s %.10s %s %015d %015d %015d%25s\n", now, now, hex, kind == USE_RELEASE,
                   kind == USE_REPAIR, kind == USE_KEY, "");

    struct line use;
    uint32_t hash = 0;
    memcpy(&use, text, sizeof(use));
    for (size_t i = 0; i < id.len; i++) /* an owner may choose ids that differ in any one byte */
        hash = hash * 257 + id.p[i];
    return add_line(r, hash, &use);
}

/* ---- requests */

static int add_request(struct bytes id, const struct msg_token_share *others, size_t other_count, enum use kind,
                       struct err *err)
{
    if (!counts.is_kept || mutant("UNCOUNTED"))
        return 0;

    struct record r;
    int error = record_open(&r);
    if (error == 0)
        error = add_use(&r, id, kind);
    for (size_t i = 0; i < other_count && error == 0; i++)
        error = add_use(&r, others[i].envelope_id, kind);

    error = record_close(&r, error);
    counts.shared->has_failed = error != 0;
    if (error == 0)
        return 0;
    log_error("%s: %s; no share is used until this file can be written, or is moved away", counts.path,
              strerror(error));
    return err_set(err, ERR_STORAGE, "the use cannot be counted in %s: %s", counts.path, strerror(error));
}

int counts_add_release(const struct msg_token_release *m, bool uses_key, struct err *err)
{
    return add_request(m->envelope_id, m->others.at, m->others.count, uses_key ? USE_KEY : USE_RELEASE, err);
}

int counts_add_repair(const struct msg_token_repair *m, struct err *err)
{
    return add_request(m->envelope_id, NULL, 0, USE_REPAIR, err);
}

const char *counts_fault(void)
{
    if (!counts.is_kept)
        return "there is no place for the record";

    struct record r;
    const int rc = record_open(&r);
    if (record_close(&r, rc) != 0 || counts.shared->has_failed)
        return "the record cannot be written";

    char since[CLOCK_TEXT_LEN + 1];
    clock_text(time_ms() - FULL_WARNING_MS, since);
    return is_before(r.unnamed.last, since) ? COUNTS_TEXT_OK : COUNTS_TEXT_FULL;
}

/* ---- the start */

/* Whoever can write the directory can replace the file. A node under tokend's own uid gets another warning. */
static bool is_protected(const struct tokend_config *c, const char *directory)
{
    struct stat s;
    if (c->uid == geteuid())
        return true;
    return stat(directory, &s) == 0 && s.st_uid != c->uid && (s.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

static int prepare(const struct tokend_config *c)
{
    char identity[TOKEND_PATH_MAX];
    memcpy(identity, c->identity, sizeof(identity));
    const char *directory = dirname(identity);
    (void)snprintf(counts.path, sizeof(counts.path), "%s/" COUNTS_FILE, directory);
    if (!is_protected(c, directory))
        return EPERM;

    counts.shared = mmap(NULL, sizeof(struct shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (counts.shared == MAP_FAILED)
        return errno;
    counts.shared->is_unsynced = true; /* an earlier tokend may have crashed */

    struct record r;
    const int error = record_open(&r);
    if (error == 0)
        (void)posix_fallocate(r.fd, 0, r.len); /* a copy of the file may have holes */
    return record_close(&r, error);
}

void counts_start(const struct tokend_config *c)
{
    counts.boot_ms = clock_system_now_ms() - clock_system_monotonic_ms();
    const int error = prepare(c);
    counts.is_kept = error == 0;
    if (error != 0)
        log_warn("%s: %s; releases are not counted. Move that file away if it exists. The directory of `identity` "
                 "needs 8 MiB of room, and only tokend's user may be able to write it. Then restart tokend",
                 counts.path, strerror(error));
}
