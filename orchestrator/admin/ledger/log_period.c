/* log_period: looks for the entries that allow a skip, and then hashes those same entries into the log's root. */
#include "orchestrator/admin/ledger/log_period.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/ledger/cosign.h"

#define BOUNDARIES_MAX 64u /* two for each reset of the clock; the log before those resets is read whole */
#define SEARCH_STEP 16u    /* entries; reading this many is cheaper than searching among them */

struct boundary { /* an entry that the proof depends on */
    struct message *page, *parsed;
    uint64_t index, skip_from; /* the entries [skip_from, index) are skipped */
};

struct proof {
    struct log_reader *reader;
    const struct history *history;
    uint64_t since_ms, until_ms;
    struct checkpoint confirmed;
    uint64_t reset_index;
    struct boundary boundaries[BOUNDARIES_MAX]; /* the last entry first */
    size_t count;
};

static void boundary_done(struct boundary *b)
{
    message_free(b->page);
    message_free(b->parsed);
}

static void proof_release(struct proof *f)
{
    for (size_t i = 0; i < f->count; i++)
        boundary_done(&f->boundaries[i]);
}

/* ---- searching. After any failure, less is skipped. */

/* An older status may lack a reset. So may one with a future date, which is what a reset undoes. */
static bool knows_all_resets(const struct history *h)
{
    const uint64_t now_ms = cli_now_s_ms();
    if (h->status == NULL || h->shelf->sync_error.code != 0)
        return false;
    return h->status->issued_ms <= now_ms + CLOCK_SKEW_MS && now_ms < h->status->expires_ms;
}

static int fetch_confirmed(struct proof *f)
{
    const struct log_reader *p = f->reader;
    const struct document *roster = history_roster_of(f->history, p->author->name);
    struct mirrors mirrors;
    mirrors.count = roster_mirrors(roster, bytes_str(p->author->name), mirrors.key);
    if (mirrors.count == 0)
        return ERR_QUORUM;

    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(log_ask_confirmed(p->holder, p->author->name, &m));
    f->reset_index = m->subtrees.reset_index;
    return checkpoint_confirmed(m->subtrees.confirmed, &p->author->log, &mirrors, &f->confirmed, NULL);
}

/* Call boundary_done also after a failure. */
static int fetch_boundary(const struct log_reader *p, uint64_t index, struct boundary *ret)
{
    *ret = (struct boundary){.index = index, .skip_from = index};
    TRY(log_ask_page(p->holder, p->author->name, index, 1, &ret->page, NULL));
    if (ret->page->entries.entries.count != 1)
        return ERR_NOT_FOUND;
    return entry_parse(ret->page->entries.entries.at[0].entry, &ret->parsed, NULL);
}

/* Adds a late entry of [first, end) that is older than the period. The steps grow from the end, so that their number
 * depends on the period and not on the log. */
static void add_last_old(struct proof *f, uint64_t first, uint64_t end)
{
    struct boundary found = {.index = first};
    for (uint64_t step = SEARCH_STEP; end - found.index > SEARCH_STEP; step *= 4) {
        step = min_u64(step, (end - found.index) / 2);
        struct boundary tried;
        const int rc = fetch_boundary(f->reader, end - step, &tried);
        if (rc == 0 && tried.parsed->entry.time_ms < f->since_ms) {
            boundary_done(&found);
            found = tried;
        } else {
            boundary_done(&tried);
            end -= step;
        }
    }

    found.skip_from = first;
    if (found.page != NULL)
        f->boundaries[f->count++] = found;
}

/* Adds an early entry that is later than the period, and the last confirmed one. Those between them are skipped.
 * Returns the end of the entries before them. */
static uint64_t add_first_late(struct proof *f, uint64_t first)
{
    const uint64_t end = f->confirmed.size;
    struct boundary found = {.index = end - 1}, last = {0};
    while (found.index - first > SEARCH_STEP) {
        struct boundary tried;
        const int rc = fetch_boundary(f->reader, first + (found.index - first) / 2, &tried);
        if (rc == 0 && tried.parsed->entry.time_ms >= f->until_ms) {
            boundary_done(&found);
            found = tried;
        } else {
            first = tried.index;
            boundary_done(&tried);
        }
    }

    if (found.page == NULL || fetch_boundary(f->reader, end - 1, &last) != 0) {
        boundary_done(&found);
        boundary_done(&last);
        return end;
    }

    last.skip_from = found.index + 1;
    f->boundaries[f->count++] = last;
    f->boundaries[f->count++] = found;
    return found.index;
}

/* Goes back from one CLOCK entry to the one before it, as long as no number is missing. */
static void find_boundaries(struct proof *f, uint64_t minimum)
{
    uint64_t end = f->confirmed.size, index = f->reset_index;
    const uint64_t resets = f->history->status->status.clock_resets;
    if (f->until_ms > 0 && resets == 0) /* after a reset, entries of the period can follow later ones */
        end = add_first_late(f, minimum);

    for (uint64_t number = resets; number > 0; number--) {
        if (index < minimum || index >= end || f->count + 3 > BOUNDARIES_MAX)
            return;

        struct boundary reset;
        const int rc = fetch_boundary(f->reader, index, &reset);
        if (rc != 0 || reset.parsed->entry.type != ENTRY_CLOCK || reset.parsed->entry.count != number) {
            boundary_done(&reset);
            return;
        }

        add_last_old(f, index + 1, end);
        f->boundaries[f->count++] = reset;
        end = index;
        index = reset.parsed->entry.minimum;
    }

    /* The first entry of a restored log accounts for its late start, so it is read. */
    if (index == 0 && minimum < end)
        add_last_old(f, minimum + (minimum > 0), end);
}

/* ---- reading */

static int read_confirmed(struct log_reader *r, uint64_t end, struct err *err)
{
    TRY(log_reader_read_to(r, end, err));
    return r->range->size == end ? 0 : err_set(err, ERR_UNAVAILABLE, "its copy lacks confirmed entries");
}

static int read_with_skips(const struct proof *f, struct err *err)
{
    for (size_t i = f->count; i-- > 0;) {
        const struct boundary *b = &f->boundaries[i];
        TRY(read_confirmed(f->reader, b->skip_from, err));
        TRY(log_reader_skip_to(f->reader, b->index, err));
        TRY(log_reader_take(f->reader, b->page->entries.entries.at[0].entry, err));
    }

    TRY(read_confirmed(f->reader, f->confirmed.size, err));
    return log_check_range(f->reader->range, &f->confirmed, err);
}

int log_period_read(struct log_reader *r, const struct history *h, uint64_t since_ms, uint64_t until_ms,
                    struct err *err)
{
    CLEANUP(proof_release) struct proof f = {r, h, since_ms, .until_ms = until_ms};
    const bool is_ordered = (since_ms > 0 || until_ms > 0) && knows_all_resets(h) && fetch_confirmed(&f) == 0;
    TRY(log_reader_open(r, err));

    if (is_ordered && r->minimum < f.confirmed.size && f.confirmed.size <= r->head.size) {
        find_boundaries(&f, r->minimum);
        TRY(read_with_skips(&f, err));
    }
    return log_reader_finish(r, err);
}
