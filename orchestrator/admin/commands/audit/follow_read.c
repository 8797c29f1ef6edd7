/* follow_read: fetches the next page of a log with its details, and verifies it against the position and a checkpoint.
 *
 * A page takes a bounded time, so that one node cannot keep the feed from reading the others. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/documents/restore_floor.h"
#include "common/ledger/entry.h"
#include "common/ledger/pruned.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/audit/follow.h"
#include "orchestrator/admin/ledger/log_period.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define PAGE_COUNT 1000u
#define UNCONFIRMED_MS 20000u /* the longest time for hashing the entries after a page */
#define PRINTING_MS 2000u     /* a page ends early if the lookups for its events take longer */
#define DENIAL_LEAD_MS 10000u /* a denial's record is dated before its entry */
#define DENIAL_PAGES_MAX 16u
#define POLICY_LOOKUPS_MAX 16u
#define JOINING_MS 600000u

struct page {
    struct follow *follow;
    struct follow_log *log;
    const struct client_node *holder;
    bool is_copy, is_reported_unnamed;
    struct message *answer;
    struct row_finder rows;
    struct checkpoint head;
    struct merkle_range before; /* the entries before the page */
    struct follow_entry *entries;
    size_t count, parsed_count;
    uint64_t last_denial_ms;
    unsigned *denial_pages_left;
};

static void page_done(struct page *p)
{
    for (size_t i = 0; i < p->parsed_count; i++)
        message_free(p->entries[i].parsed);
    free(p->entries);
    message_free(p->answer);
    row_finder_done(&p->rows);
}

/* ---- verifying */

/* Verifies a page of a long backlog with the hashes of the confirmed entries after it. */
static int verify_by_skipping(const struct page *p, struct merkle_range range)
{
    struct log_reader r = {p->holder, p->log->covered->author, .range = &range};
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(log_ask_confirmed(p->holder, r.author->name, &m));
    TRY(log_check_open(m->subtrees.confirmed, &r.author->log, &r.head, NULL));
    TRY(log_reader_skip_to(&r, r.head.size, NULL));
    return log_check_range(&range, &r.head, NULL);
}

static int check_deadline(void *deadline_ms, uint64_t index, struct bytes, struct err *err)
{
    if (clock_system_monotonic_ms() > *(const uint64_t *)deadline_ms)
        return err_set(err, ERR_DEADLINE, "too many entries are unconfirmed, such as entry %" PRIu64, index);
    return 0;
}

/* The range begins with the entries that were verified earlier, so this also finds a log that was rewritten. */
static int verify_page(const struct page *p, struct err *err)
{
    uint64_t deadline_ms = clock_system_monotonic_ms() + UNCONFIRMED_MS;
    struct merkle_range range = p->before;
    for (size_t i = 0; i < p->count; i++)
        merkle_range_append(&range, p->entries[i].leaf, NULL, NULL);
    if (range.size < p->head.size && verify_by_skipping(p, range) == 0)
        return 0;

    struct log_reader r = {p->holder, p->log->covered->author, &range, check_deadline, &deadline_ms, .head = p->head};
    return log_reader_finish(&r, err);
}

/* ---- fetching */

static int ask_entries(struct page *p, uint64_t from, struct err *err)
{
    message_free(p->answer);
    p->answer = NULL;
    return log_ask_page(p->holder, p->log->covered->name, from, PAGE_COUNT, &p->answer, err);
}

static int fetch_entries(struct page *p, bool may_skip, struct err *err)
{
    int rc = ask_entries(p, p->before.size, err);
    if (rc == ERR_NOT_FOUND && may_skip)
        rc = ask_entries(p, 0, err); /* for the hashes of the pruned entries */
    TRY(rc);

    const struct msg_entries *e = &p->answer->entries;
    TRY(log_check_open(e->checkpoint, &p->log->covered->author->log, &p->head, err));
    if (e->from != p->before.size) {
        const bool begins_later = may_skip && e->from > p->before.size && e->from < p->head.size;
        if (!begins_later || !pruned_range(e->range.at, e->range.count, e->from, &p->before))
            return err_set(err, ERR_UNAVAILABLE, "it did not return the next entry");
    }

    p->count = min_u64(min_u64(e->entries.count, PAGE_COUNT), p->head.size - min_u64(e->from, p->head.size));
    if (p->count == 0 && p->head.size > e->from)
        return err_set(err, ERR_UNAVAILABLE, "it did not return the next entry");
    p->entries = alloc_zeroed(p->count + 1, sizeof(*p->entries));

    for (; p->parsed_count < p->count; p->parsed_count++) {
        struct follow_entry *one = &p->entries[p->parsed_count];
        one->index = e->from + p->parsed_count;
        merkle_leaf(e->entries.at[p->parsed_count].entry, one->leaf);
        if (entry_parse(e->entries.at[p->parsed_count].entry, &one->parsed, NULL) == ERR_NOMEM)
            return err_nomem(err);
    }
    return 0;
}

/* A node that lost its disk is behind until its mirrors have returned its log. It writes nothing meanwhile. */
static int explain_short_log(const struct page *p, struct err *err)
{
    const uint64_t last_ms = p->head.size > 0 ? log_ask_time(p->holder, p->log->covered->name, p->head.size - 1) : 0;
    return err_set(err, last_ms > p->log->last_ms ? ERR_INTEGRITY : ERR_UNAVAILABLE,
                   "it has %" PRIu64 " entries, but %" PRIu64 " were verified earlier", p->head.size, p->before.size);
}

static uint64_t type_of(const struct follow_entry *e)
{
    return e->parsed != NULL ? e->parsed->entry.type : ENTRY_FRONTIER;
}

static int ask_denials(const void *page, const struct message *question, struct message **ret, struct err *err)
{
    const struct page *p = page;
    if (*p->denial_pages_left == 0)
        return ERR_FULL;

    --*p->denial_pages_left;
    return node_access_ask_denials(p->holder, question, ret, err);
}

static void take_denial(void *page, const struct msg_explain *x)
{
    struct page *p = page;
    const uint64_t at = x->entry_index - p->before.size;
    if (x->time_ms > p->last_denial_ms + DENIAL_LEAD_MS)
        *p->denial_pages_left = 0;
    if (at >= p->count || type_of(&p->entries[at]) != ENTRY_DENY || p->entries[at].parsed->entry.code != x->code)
        return;

    struct follow_entry *e = &p->entries[at];
    memcpy(e->denial.id, x->denial_id.p, DENIAL_ID_LEN);
    e->denial.stage = x->stage;
    WORDS_COPY_BYTES(e->denial.device, x->device);
    WORDS_COPY_BYTES(e->denial.address, x->address);
    WORDS_COPY_BYTES(e->denial.text, x->text);
}

static int fetch_denials(struct page *p, struct err *err)
{
    uint64_t first_ms = UINT64_MAX;
    for (const struct follow_entry *e = p->entries; e < p->entries + p->count; e++) {
        if (type_of(e) != ENTRY_DENY)
            continue;
        first_ms = min_u64(first_ms, e->parsed->entry.time_ms);
        p->last_denial_ms = max_u64(p->last_denial_ms, e->parsed->entry.time_ms);
    }
    if (first_ms == UINT64_MAX)
        return 0;

    const struct denials_reader reader = {ask_denials, p, take_denial, p};
    const int rc = denials_each(&reader, first_ms - min_u64(first_ms, DENIAL_LEAD_MS), err);
    return rc == ERR_FULL ? 0 : rc;
}

/* Entries may name versions that were replaced before the feed saw them. */
static void fetch_policies(const struct page *p)
{
    struct bytes asked = BYTES_NONE;
    for (size_t i = 0, count = 0; i < p->count && count < POLICY_LOOKUPS_MAX; i++) {
        const struct bytes hash = p->entries[i].parsed != NULL ? p->entries[i].parsed->entry.policy_hash : BYTES_NONE;
        if (hash.len == 0 || bytes_equal(hash, asked) || follow_policy_name(p->follow, hash)[0] != '\0')
            continue;

        follow_fetch_policy(p->follow, p->holder, hash);
        asked = hash;
        count++;
    }
}

/* ---- printing */

static void print_skip(const struct page *p, uint64_t from)
{
    const bool is_restored = from < restore_floor_log_index(restore_floor(p->follow->shelf.shelf));
    char time[CLOCK_TEXT_LEN + 1] = "", text[ERR_TEXT_MAX];
    if (p->entries[0].parsed != NULL)
        clock_text(p->entries[0].parsed->entry.time_ms, time);
    (void)snprintf(text, sizeof(text), "The entries before number %" PRIu64 " of %s are gone, because %s.",
                   p->before.size, time, is_restored ? "the network was restored" : "they were pruned");
    follow_print_loss(p->follow, p->log, from, is_restored ? "restored" : "pruned", text);
}

static bool is_wanted(const struct page *p, const struct follow_entry *e)
{
    const uint64_t time_ms = e->parsed->entry.time_ms;
    const bool is_old = e->index < p->log->old_size && time_ms < p->log->since_ms;

    /* A node that joins logs all present documents. The older logs have them with their true dates. */
    const bool is_joining = p->log->old_size == 0 && time_ms - p->log->since_ms < JOINING_MS;
    if (is_joining && type_of(e) == ENTRY_DOCUMENT)
        return false;
    return type_of(e) != ENTRY_FRONTIER && !is_old && time_ms < p->follow->hidden_from_ms;
}

/* An author could hide entries behind an old checkpoint, but the other logs record what its mirrors hold. */
static void note_frontier(struct follow *f, const struct msg_entry *e)
{
    for (size_t i = 0; i < e->items.count; i++) {
        const struct msg_frontier_item *item = &e->items.at[i];
        for (struct follow_log *log = f->logs; log < f->logs + f->count; log++) {
            if (log->covered == NULL || !bytes_is(item->node, log->covered->name) || item->size <= log->copied.size)
                continue;
            log->recorded_size = max_u64(log->recorded_size, item->size);
            f->has_more = true;
        }
    }
}

bool follow_can_read_all_nodes(const struct follow *f)
{
    for (const struct follow_log *log = f->logs; log < f->logs + f->count; log++)
        if (log->covered != NULL && log->covered->left_ms == UINT64_MAX && log->failure.code != 0)
            return false;
    return true;
}

/* Returns false if the event must wait for a node that does not answer. */
static bool print_entry(struct page *p, const struct follow_entry *e)
{
    const struct msg_entry *entry = &e->parsed->entry;
    struct found_row found;
    row_finder_find(&p->rows, entry, entry_row_expected(entry), &found);

    /* Most grants have no input. A second opinion on the author's own row would let one slow node delay all logs. */
    if (entry_is_grant(entry) && found.holders[0] != '\0')
        row_finder_find(&p->rows, entry, entry_row_expected(entry) | ROW_INPUT, &found);
    if (!p->is_copy && p->rows.author_error.code != 0)
        return false;

    const bool is_unnamed = entry_is_grant(entry) && (found.row.parts & ROW_DETAILS) == 0 && !p->log->is_provisional;
    if (is_unnamed && p->is_copy && !follow_can_read_all_nodes(p->follow)) {
        p->log->is_provisional = true;
        return false;
    }

    follow_print_entry(p->follow, p->log, e, &found);
    if (is_unnamed && !p->is_reported_unnamed)
        follow_print_loss(p->follow, p->log, e->index, "unnamed",
                          "Grants lack their names, because no node supplies them.");
    p->is_reported_unnamed |= is_unnamed;
    return true;
}

static void note_entry(const struct page *p, const struct follow_entry *e)
{
    note_frontier(p->follow, &e->parsed->entry);
    if (e->index == 0 && p->log->old_size == 0)
        p->log->since_ms = e->parsed->entry.time_ms;
    if (!p->log->is_provisional)
        p->log->last_ms = e->parsed->entry.time_ms;
}

static void print_page(struct page *p, struct merkle_range *position)
{
    struct follow_log *log = p->log;
    if (p->before.size > position->size)
        print_skip(p, position->size);
    *position = p->before;

    const uint64_t end_ms = clock_system_monotonic_ms() + PRINTING_MS;
    for (const struct follow_entry *e = p->entries; e < p->entries + p->count && clock_system_monotonic_ms() < end_ms;
         e++) {
        if (e->parsed == NULL) {
            follow_print_altered(p->follow, log, e->index, log->covered->name, "a signed entry is malformed");
        } else {
            note_entry(p, e);
            if (is_wanted(p, e) && !print_entry(p, e))
                break;
        }
        merkle_range_append(position, e->leaf, NULL, NULL);
        p->follow->has_moved = true;
    }

    if (log->copied.size < log->named.size)
        log->copied = log->named;
}

static int read_page(struct page *p, struct merkle_range *position, bool may_skip, struct err *err)
{
    TRY(fetch_entries(p, may_skip, err));
    if (p->head.size < p->before.size)
        return p->is_copy ? 0 : explain_short_log(p, err);
    TRY(verify_page(p, err));

    if (!p->is_copy)
        TRY(fetch_denials(p, err));
    fetch_policies(p);
    print_page(p, position);
    if (p->is_copy)
        return 0;

    if (p->rows.author_error.code != 0)
        return err_set(err, p->rows.author_error.code, "%s", p->rows.author_error.text);
    if (p->head.size < p->log->recorded_size)
        return err_set(err, ERR_UNAVAILABLE, "it shows fewer entries than another log records for it");
    return 0;
}

int follow_read(struct follow *f, struct follow_log *log, const struct client_node *holder, bool may_skip,
                bool *ret_has_more, struct err *err)
{
    if (log->old_size == FOLLOW_NOT_STARTED)
        TRY(follow_start(f, log, holder, log->since_ms, err));

    unsigned denial_pages_left = DENIAL_PAGES_MAX;
    const bool is_copy = !str_equal(holder->node, log->covered->name);
    struct merkle_range *position = log->is_provisional ? &log->copied : &log->named;
    CLEANUP(page_done)
    struct page p = {f, log, holder, is_copy, .before = *position, .denial_pages_left = &denial_pages_left};
    row_finder_init(&p.rows, &f->history, log->covered->name);

    const int rc = read_page(&p, position, may_skip, err);
    *ret_has_more = (log->is_provisional ? log->copied.size : log->named.size) < p.head.size;
    return rc;
}

/* ---- the first position */

struct search {
    struct merkle_range range, found;
    uint64_t since_ms;
    bool has_older, is_found;
};

static int find_first(void *arg, uint64_t, struct bytes entry, struct err *err)
{
    struct search *s = arg;
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(entry_parse(entry, &m, err));

    /* Without an older entry, the position stays 0, and follow_read reports whatever was pruned. */
    if (!s->is_found && m->entry.time_ms >= s->since_ms) {
        s->is_found = true;
        if (s->has_older)
            s->found = s->range;
    }
    s->has_older = true;
    return 0;
}

int follow_start(struct follow *f, struct follow_log *log, const struct client_node *holder, uint64_t since_ms,
                 struct err *err)
{
    struct search s = {.since_ms = since_ms};
    CLEANUP(log_reader_close) struct log_reader r = {holder, log->covered->author, &s.range, find_first, .arg = &s};
    TRY(log_period_read(&r, &f->history, since_ms, 0, err));

    log->since_ms = since_ms;
    log->old_size = r.head.size;
    log->named = s.is_found ? s.found : s.range;
    log->copied = log->named;
    f->has_moved = true;
    return 0;
}
