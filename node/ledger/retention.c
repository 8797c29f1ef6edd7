/* retention: the tiles of a log that are old enough, confirmed, and said to be pruned. */
#include "node/ledger/retention.h"
#include "common/base/cleanup.h"
#include "common/ledger/entry.h"
#include "node/ledger/held.h"
#include "node/ledger/tree_rows.h"
#include <inttypes.h>
#include <string.h>

#define TILE (UINT64_C(1) << MIRROR_NODE_LEVEL)

bool retention_is_default(uint64_t retention_days, bool is_store_new)
{
    return retention_days == 0 && is_store_new;
}

unsigned retention_percent(const struct store_fill *fill)
{
    return fill->used < fill->limit ? (unsigned)(100 * fill->used / fill->limit) : 100;
}

unsigned retention_percent_with_names(const struct store_fill *fill)
{
    return retention_percent(&(struct store_fill){.used = fill->used + fill->names, .limit = fill->limit});
}

uint64_t retention_default_ms(const struct store_fill *fill)
{
    unsigned percent = retention_percent(fill);
    if (percent < RETENTION_LONG_PERCENT)
        return 0;
    return (percent < RETENTION_SHORT_PERCENT ? RETENTION_LONG_DAYS : RETENTION_SHORT_DAYS) * RETENTION_DAY_MS;
}

/* Half the least age, since the first entry that stays is younger than the last that left. */
bool retention_allows_snapshot(uint64_t retention_days, const struct msg_segment *snapshot, uint64_t now_ms)
{
    CLEANUP_POINTER(message_free) struct message *first = NULL;
    if (retention_days > 0)
        return true;
    if (snapshot->entries.count == 0 || entry_parse(snapshot->entries.at[0].entry, &first, NULL) != 0)
        return false;
    uint64_t old_at_ms = first->entry.time_ms + RETENTION_SHORT_DAYS * RETENTION_DAY_MS / 2;
    return old_at_ms < now_ms;
}

/* The tiles that are old enough come first: by halves. One that a wrong clock has dated ahead goes with the next that
 * is old enough. */
int retention_minimum(uint64_t minimum, uint64_t confirmed, uint64_t keep_ms, uint64_t now_ms, retention_time read,
                      void *arg, uint64_t *ret)
{
    uint64_t low = minimum / TILE, high = confirmed > 0 ? (confirmed - 1) / TILE : 0; /* tiles that may go, must not */
    *ret = minimum;
    while (low < high) {
        uint64_t middle = low + (high - low + 1) / 2, time_ms = 0;
        TRY(read(arg, middle * TILE - 1, &time_ms));
        if (time_ms < now_ms && now_ms - time_ms > keep_ms)
            low = middle;
        else
            high = middle - 1;
    }
    *ret = low * TILE > minimum ? low * TILE : minimum;
    return 0;
}

struct look {
    struct held_log log;
    struct mirror_record record;
    uint64_t size; /* entries that are here */
    struct err *err;
};

static int cannot(struct look *l, int rc, uint64_t index)
{
    return err_set(l->err, rc, "%.*s: entry %" PRIu64 " cannot be read",
                   l->log.author.len > 0 ? (int)l->log.author.len : (int)strlen(OWN_LOG_NAME),
                   l->log.author.len > 0 ? (const char *)l->log.author.p : OWN_LOG_NAME, index);
}

static int read_time(void *arg, uint64_t index, uint64_t *ret_ms)
{
    struct look *l = arg;
    struct bytes bytes;
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    int rc = held_entry(&l->log, index, &bytes);
    if (rc == 0 && (entry_parse(bytes, &m, l->err) != 0 || m->entry.index != index))
        rc = ERR_INTEGRITY;
    if (rc == 0)
        *ret_ms = m->entry.time_ms;
    return rc == 0 ? 0 : cannot(l, rc, index);
}

static int take_said(struct look *l, uint64_t index, struct bytes bytes, struct retention_said *io)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    uint8_t root[HASH_LEN];
    int rc = entry_parse(bytes, &m, l->err) == 0 ? 0 : ERR_INTEGRITY;
    const struct msg_entry *e = rc == 0 ? &m->entry : NULL;
    if (e != NULL && e->minimum % TILE == 0 && e->minimum > io->minimum && e->size >= l->record.low.size &&
        e->size <= index) {
        rc = held_root(&l->log, e->size, root);
        if (rc == 0 && bytes_equal(e->root, BYTES_OF(root)))
            *io = (struct retention_said){.index = index, .minimum = e->minimum};
    }
    return rc == 0 ? 0 : cannot(l, rc, index);
}

static int read_said(struct look *l, struct retention_said *io)
{
    uint64_t at = io->next > l->record.low.size ? io->next : l->record.low.size;
    uint64_t end = l->size - at < RETENTION_SCAN ? l->size : at + RETENTION_SCAN;
    for (; at < end; at++) {
        struct bytes bytes;
        int rc = held_entry(&l->log, at, &bytes);
        if (rc != 0)
            return cannot(l, rc, at);
        if (pruned_is_said(bytes))
            TRY(take_said(l, at, bytes, io));
    }
    io->next = end;
    return 0;
}

static int decide(struct look *l, uint64_t keep_ms, uint64_t now_ms, struct retention_said *io,
                  struct retention_next *ret)
{
    const struct mirror_record *r = &l->record;
    uint64_t may = 0, low = r->low.size, confirmed = r->confirmed.head.size;
    if (io->next > l->size)
        return 0; /* the disk was set back: a new start reads it again */
    TRY(read_said(l, io));
    ret->step = RETENTION_AGAIN;
    if (io->next < l->size)
        return 0;
    ret->step = RETENTION_NOTHING;
    if (l->log.author.len > 0 && r->covered.head.size < confirmed)
        confirmed = r->covered.head.size;
    TRY(retention_minimum(low, confirmed, keep_ms, now_ms, read_time, l, &may));
    uint64_t to = io->minimum < may ? io->minimum : may;
    ret->head = r->confirmed.head;
    if (io->minimum > low && io->index >= confirmed)
        ret->step = RETENTION_WAIT;
    else if (to > low) {
        ret->step = RETENTION_REMOVE;
        ret->minimum = to - low > RETENTION_STEP ? low + RETENTION_STEP : to;
    } else if (l->log.author.len == 0 && may > low && may > io->minimum) {
        ret->step = RETENTION_SAY;
        ret->minimum = may;
    }
    return 0;
}

/* Proofs that a log forked stand under its author's name, the own log's too; its newest checkpoint says which that is:
 * the part of the origin between the last two slashes. */
static int own_forks(struct store_txn *t, uint64_t *ret, struct err *err)
{
    struct noted newest;
    TRY(tree_newest(t, &newest, err));
    struct cursor c = {newest.note};
    struct bytes name;
    if (newest.note.len == 0)
        return 0; /* nothing was signed */
    TRY(cursor_line(&c, &name));
    const uint8_t *end = memrchr(name.p, '/', name.len);
    const uint8_t *slash = end != NULL ? memrchr(name.p, '/', (size_t)(end - name.p)) : NULL;
    name = slash != NULL ? BYTES(slash + 1, (size_t)(end - slash - 1)) : BYTES_NONE;
    if (name.len == 0 || !author_is_good(name))
        return err_set(err, ERR_INTEGRITY, OWN_LOG_NAME ": its newest checkpoint names no node");
    CLEANUP(record_done) struct mirror_record r;
    TRY(record_get(t, name, &r, err));
    *ret = r.forks;
    return 0;
}

int retention_next(struct store *s, struct bytes author, uint64_t keep_ms, uint64_t now_ms, struct retention_said *io,
                   struct retention_next *ret, struct err *err)
{
    struct look l = {.log.author = author, .err = err};
    *ret = (struct retention_next){.step = RETENTION_NOTHING};
    if (!author_is_good(author))
        return err_set(err, ERR_NOT_FOUND, "no such author");
    TRY(store_begin(s, false, &l.log.txn, err));
    int rc = record_get(l.log.txn, author, &l.record, err);
    l.size = l.record.held.size;
    if (rc == 0 && author.len == 0)
        rc = tree_size(l.log.txn, &l.size, err);
    if (rc == 0 && author.len == 0)
        rc = own_forks(l.log.txn, &l.record.forks, err);
    if (rc == 0 && keep_ms > 0 && l.record.forks == 0 && l.size > l.record.low.size)
        rc = decide(&l, keep_ms, now_ms, io, ret);
    record_done(&l.record);
    store_abort(l.log.txn);
    return rc;
}

static void count_log(struct look *l, uint64_t age_ms, uint64_t now_ms, struct retention_count *io)
{
    const struct mirror_record *r = &l->record;
    const uint64_t low = r->low.size;
    uint64_t confirmed = r->confirmed.head.size, first_young = 0;
    if (l->log.author.len > 0 && r->covered.head.size < confirmed)
        confirmed = r->covered.head.size;
    if (confirmed <= low || retention_minimum(low, confirmed, age_ms, now_ms, read_time, l, &first_young) != 0)
        return;

    io->all += confirmed - low;
    io->old += first_young - low;
}

void retention_count_add(struct store *s, struct bytes author, uint64_t age_ms, uint64_t now_ms,
                         struct retention_count *io)
{
    struct look l = {.log.author = author};
    if (store_begin(s, false, &l.log.txn, NULL) != 0)
        return;

    if (record_get(l.log.txn, author, &l.record, NULL) == 0)
        count_log(&l, age_ms, now_ms, io);
    record_done(&l.record);
    store_abort(l.log.txn);
}
