/* names_window: compares each entry with the row that is stored for it, or that has arrived. */
#include "node/ledger/names_window.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/ledger/entry.h"
#include <inttypes.h>
#include <string.h>

#define FRESH_MS 600000u /* an author that sends a row later than this is trusted like any other holder */

static void set_bit(uint8_t bits[NAMES_WINDOW / 8], uint64_t at, bool value)
{
    const unsigned mask = 1u << at % 8;
    bits[at / 8] = (uint8_t)(value ? bits[at / 8] | mask : bits[at / 8] & ~mask);
}

/* A missing row is returned as an empty one. */
static int read_entry(const struct held_log *log, uint64_t index, struct message **ret_entry, struct names_row *ret_row,
                      struct err *err)
{
    struct bytes entry;
    *ret_row = (struct names_row){.row.views.index = index};
    int rc = names_get(log, index, ret_row);
    if (rc == 0 || rc == ERR_NOT_FOUND)
        rc = held_entry(log, index, &entry);
    if (rc != 0)
        return err_set(err, rc, "cannot read entry %" PRIu64, index);
    return entry_parse(entry, ret_entry, err);
}

static void note_row(struct names_window *w, const struct msg_entry *e, const struct names_row *r)
{
    set_bit(w->wanted, r->row.views.index - w->from, entry_row_expected(e) != 0 && !r->is_settled);
    set_bit(w->nameless, r->row.views.index - w->from, entry_is_grant(e) && r->row.views.salt.len == 0);
}

int names_window_examine(struct store_txn *t, struct names_window *w, uint64_t *io_first, struct err *err)
{
    const struct held_log log = {t, w->author};
    struct names_erasure erased;
    names_read_erasure(t, &erased);

    for (uint64_t i = w->from; i < w->to; i++) {
        CLEANUP_POINTER(message_free) struct message *m = NULL;
        struct names_row r;
        TRY(read_entry(&log, i, &m, &r, err));
        w->last_ms = m->entry.time_ms;

        const bool is_erased = w->author.len == 0 ? i < erased.own_index : w->last_ms < erased.time_ms;
        if (is_erased && !mutant("NAMES_STAY_ERASED"))
            *io_first = i + 1;
        else
            note_row(w, &m->entry, &r);
    }
    return 0;
}

/* Returns whether two copies of a row have certainly passed through different nodes. Without holders, a copy has come
 * straight from the author. A name that is part of another only makes this node ask one more peer. */
static bool are_independent(struct bytes author, struct bytes stored, struct bytes arrived)
{
    char names[HOLDERS_MAX_LEN + 1], others[HOLDERS_MAX_LEN + 1], *rest = NULL;
    WORDS_COPY_BYTES(names, stored.len > 0 ? stored : author);
    WORDS_COPY_BYTES(others, arrived.len > 0 ? arrived : author);
    if (names[0] == '\0' || strstr(names, HOLDERS_OMITTED) != NULL || strstr(others, HOLDERS_OMITTED) != NULL)
        return false;

    for (const char *name = strtok_r(names, ",", &rest); name != NULL; name = strtok_r(NULL, ",", &rest))
        if (strstr(others, name) != NULL && !mutant("NAMES_INDEPENDENT"))
            return false;
    return true;
}

static int take_row(const struct held_log *log, struct names_window *w, struct names_delivery *d,
                    const struct msg_salt *sent, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    struct names_row r;
    TRY(read_entry(log, sent->index, &m, &r, err));

    /* False details mean a false salt too, or one that cannot be told from a false one. */
    struct entry_row arrived = entry_row_verify(d->network, &m->entry, sent);
    d->has_false_row |= arrived.false_parts != 0;
    if (arrived.parts == 0 || (arrived.false_parts & ROW_DETAILS) != 0)
        return 0;

    const struct msg_salt *views = &arrived.views;
    const size_t len = entry_row_len(views);
    d->true_bytes += len;

    char holders[HOLDERS_MAX_LEN + 1];
    const bool is_original = d->is_from_author && sent->holders.len == 0;
    if (!is_original && !mutant("NAMES_HOLDERS"))
        arrived.views.holders = entry_row_add_holder(sent->holders, d->sender, holders);

    const bool is_complete = (entry_row_expected(&m->entry) & ~arrived.parts) == 0 || mutant("NAMES_COMPLETE");
    const bool is_fresh = is_original && m->entry.time_ms + FRESH_MS > d->now_ms;
    const bool is_second =
        (r.row.parts & ROW_DETAILS) != 0 && are_independent(w->author, r.row.views.holders, arrived.views.holders);
    r.is_settled = is_complete && (is_fresh || is_second || mutant("NAMES_SECOND_HOLDER"));
    const bool has_news = entry_row_merge(&r.row, &arrived);
    note_row(w, &m->entry, &r);
    if (!has_news && !r.is_settled)
        return 0;

    d->stored_bytes += len;
    return names_put(log, &r, err);
}

int names_window_take(struct store_txn *t, struct names_window *w, struct names_delivery *d, struct err *err)
{
    const struct held_log log = {t, w->author};
    uint64_t next = w->from;
    for (size_t i = 0; i < d->rows->salts.count; i++) {
        const struct msg_salt *sent = &d->rows->salts.at[i];
        const bool is_in_window = sent->index >= next && sent->index < w->to;
        if (!is_in_window || (!names_window_has(w->asked, sent->index - w->from) && !mutant("NAMES_WANTED"))) {
            d->has_false_row = true;
            continue;
        }

        next = sent->index + 1;
        set_bit(w->asked, sent->index - w->from, false);
        TRY(take_row(&log, w, d, sent, err));
    }
    return 0;
}

int names_window_settle(struct store_txn *t, struct names_window *w, struct err *err)
{
    const struct held_log log = {t, w->author};
    for (uint64_t i = w->from; i < w->to; i++) {
        struct names_row r;
        if (!names_window_has(w->wanted, i - w->from) || names_get(&log, i, &r) != 0 ||
            (r.row.parts & ROW_DETAILS) == 0)
            continue;

        r.is_settled = true;
        set_bit(w->wanted, i - w->from, false);
        TRY(names_put(&log, &r, err));
    }
    return 0;
}
