/* walk_history: reads each log from the first node that has a complete copy, and saves its entries as events. */
#include "orchestrator/admin/ledger/walk_history.h"
#include "common/base/cleanup.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/ledger/entry.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/candidates.h"
#include "orchestrator/admin/ledger/log_period.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/ledger/progress.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define NEW_LOG_MS 600000u  /* a new log records the earlier resets of the clock within this time */
#define STARTING_MS 600000u /* after its start, a node logs within this time what has happened while it was down */

struct reading {
    struct walk_history *walks;
    size_t node;
    struct log_reader copy;
    struct merkle_range range;
    struct time_span span;
    uint64_t count, first_ms;
    uint64_t pruned_below; /* according to the PRUNE entries that were read */
    uint64_t reset_ms, last_ms, new_until_ms, starting_until_ms;
    bool is_restored;
    bool has_local_error; /* a local error, which another copy of the log would not fix */
};

const char *walk_history_caller(const struct walk_record *p)
{
    if (p->device != NULL)
        return p->device;
    if (p->subject != NULL)
        return p->subject;
    if (p->builds != NULL && p->builds->version > 0)
        return p->builds->name;
    return p->has_details ? "guest" : NULL;
}

const char *walk_history_secret(const struct walk_record *p)
{
    return p->secret == NULL && p->is_opened ? p->operation : p->secret;
}

/* Includes a margin on each side of the period, so that no walk is cut in two. */
static bool is_wanted(const struct walk_history *c, const struct msg_entry *e)
{
    if (e->type == ENTRY_DOCUMENT && e->time_ms >= c->filter.until_ms && rule_documents_need_later(c))
        return true;
    return e->type != ENTRY_FRONTIER && e->time_ms + WALK_LONGEST_MS >= c->filter.since_ms &&
           e->time_ms - min_u64(e->time_ms, WALK_LONGEST_MS) < c->filter.until_ms;
}

static void widen(struct time_span *s, uint64_t from_ms, uint64_t to_ms)
{
    s->from_ms = min_u64(s->from_ms, from_ms);
    s->to_ms = max_u64(s->to_ms, to_ms);
}

static int add_event(struct reading *r, uint64_t index, const struct msg_entry *e, struct bytes entry, struct err *err)
{
    struct walk_history *c = r->walks;
    struct log_event v;
    memset(&v, 0, sizeof(v)); /* its padding is written to the file too */

    v.node = r->node;
    v.index = index;
    v.time_ms = e->time_ms;
    v.type = e->type;
    v.code = e->code;
    v.count = e->count > 0 ? e->count : 1;

    v.follows_start = e->time_ms < r->starting_until_ms;

    v.has_walk = e->walk_id.len == WALK_ID_LEN;
    if (v.has_walk)
        memcpy(v.walk_id, e->walk_id.p, WALK_ID_LEN);
    v.has_policy = e->policy_hash.len == HASH_LEN;
    if (v.has_policy && shelf_find_hash(c->shelf->shelf, DOCUMENT_POLICY, e->policy_hash.p) == NULL)
        history_fetch_policy(&c->history, "", e->policy_hash);
    if (v.has_policy) {
        memcpy(v.policy_hash, e->policy_hash.p, HASH_LEN);
        v.policy = shelf_find_hash(c->shelf->shelf, DOCUMENT_POLICY, v.policy_hash);
    }
    if (e->subject.len == HASH_LEN && e->secret.len == HASH_LEN) {
        memcpy(v.subject, e->subject.p, HASH_LEN);
        memcpy(v.secret, e->secret.p, HASH_LEN);
    }
    if (e->link_hash.len == HASH_LEN)
        memcpy(v.link_hash, e->link_hash.p, HASH_LEN);

    /* The entries that different nodes have logged for one document are grouped like those of a walk. */
    if (e->type == ENTRY_DOCUMENT && e->document_hash.len == HASH_LEN && c->changes.are_wanted) {
        v.has_walk = true;
        memcpy(v.walk_id, e->document_hash.p, WALK_ID_LEN);
        memcpy(v.link_hash, e->document_hash.p, HASH_LEN);
    }

    if (walk_history_is_in_period(&c->filter, v.time_ms))
        widen(&r->span, v.time_ms, v.time_ms);

    if (e->approvers.count > 0 || e->builds.count > 0) {
        v.entry_at = c->entries.len;
        v.entry_len = entry.len;
        TRY(temp_file_append(&c->entries, entry, err));
    }
    return temp_file_append(&c->event_file, BYTES_OF_VALUE(v), err);
}

/* The first entry of a restored log has the roster's date, so a log's age is counted from its second. */
static void note_reset(struct reading *r, uint64_t index, const struct msg_entry *e)
{
    if (index == r->copy.minimum + 1 && (r->copy.minimum == 0 || r->is_restored))
        r->new_until_ms = e->time_ms + NEW_LOG_MS;

    const bool is_old_reset = e->time_ms >= r->last_ms && e->time_ms < r->new_until_ms;
    if (e->type == ENTRY_CLOCK && !is_old_reset)
        r->reset_ms = e->time_ms;
    r->last_ms = e->time_ms;
}

static int on_entry(void *arg, uint64_t index, struct bytes entry, struct err *err)
{
    struct reading *r = arg;
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    r->count++;
    progress_report("reading the log of", r->walks->coverage.logs[r->node].name, index, r->copy.head.size);
    coverage_add_entry(&r->walks->coverage, entry);

    TRY(entry_parse(entry, &m, err));
    if (r->count == 1)
        r->first_ms = m->entry.time_ms;
    note_reset(r, index, &m->entry);
    if (m->entry.type == ENTRY_START)
        r->starting_until_ms = m->entry.time_ms + STARTING_MS;
    if (m->entry.type == ENTRY_PRUNE) {
        r->pruned_below = max_u64(r->pruned_below, m->entry.minimum);
        r->is_restored |= m->entry.minimum == index; /* pruning always keeps some earlier entries */
    }

    int rc = 0;
    if (is_wanted(r->walks, &m->entry))
        rc = add_event(r, index, &m->entry, entry, err);
    r->has_local_error = rc != 0;
    return rc;
}

const char *walk_history_batch_text(struct walk_history *c, struct bytes text)
{
    return text.len > 0 ? alloc_copy(&c->batch_memory, text) : NULL;
}

static int read_copy(struct reading *r, const struct client_node *holder, uint64_t since_ms, uint64_t until_ms,
                     struct err *err)
{
    struct walk_history *c = r->walks;
    *r = (struct reading){.walks = c, .node = r->node, .span = {UINT64_MAX, 0}};
    r->copy = (struct log_reader){holder, c->coverage.logs[r->node].author, &r->range, on_entry, .arg = r};
    temp_file_truncate(&c->event_file, c->source[r->node].at);

    const int rc = log_period_read(&r->copy, &c->history, since_ms, until_ms, err);
    log_reader_close(&r->copy);
    return rc;
}

static bool has_skipped(const struct reading *r)
{
    return r->count < r->range.size - r->copy.minimum;
}

/* A node could hide entries of the period by claiming that they were pruned. So the log must say so itself, unless
 * they lie before a confirmed entry that is older than the period, and the clock was never reset. */
static int read_period(struct reading *r, const struct client_node *holder, struct err *err)
{
    const struct walk_history *c = r->walks;
    const uint64_t since_ms = c->filter.since_ms - min_u64(c->lead_ms, c->filter.since_ms);
    const uint64_t trail_ms = max_u64(c->lead_ms, rule_documents_need_later(c) ? RULE_WAIT_MS : WALK_TRAIL_MS);
    const uint64_t until_ms = c->filter.until_ms < c->coverage.now_ms ? c->filter.until_ms + trail_ms : 0;
    TRY(read_copy(r, holder, since_ms, until_ms, err));
    if (has_skipped(r) && r->copy.minimum > r->pruned_below) {
        if (c->history.status->status.clock_resets == 0 && r->first_ms < since_ms)
            return 0;
        TRY(read_copy(r, holder, 0, 0, err));
    }

    if (r->copy.minimum > r->pruned_below)
        return err_set(err, ERR_UNAVAILABLE, "incomplete: no PRUNE entry accounts for the first %" PRIu64 " entries",
                       r->copy.minimum);
    return 0;
}

struct attempt {
    struct walk_history *walks;
    size_t node;
    struct err local_error; /* which another copy of the log would not fix */
};

/* Reads the log from one node, or keeps nothing of it. Returns false if another node should be tried. */
static bool read_log(void *attempt, const struct client_node *holder)
{
    struct attempt *a = attempt;
    struct walk_history *c = a->walks;
    struct log_source *s = &c->source[a->node];
    struct reading r = {.walks = c, .node = a->node};
    struct err why = {0};

    s->at = c->event_file.len;
    const int rc = read_period(&r, holder, &why);
    if (rc == 0) {
        s->holder = holder->node;
        s->size = r.range.size;
        coverage_mark_read(&c->coverage, c->coverage.logs[a->node].name, s->size);
        s->read_count = r.count;
        s->is_pruned = r.copy.minimum > 0;
        s->is_restored = r.is_restored;
        s->first_ms = r.first_ms;
        c->pruned_ms = max_u64(c->pruned_ms, s->is_pruned ? r.first_ms : 0);
        c->reset_ms = max_u64(c->reset_ms, r.reset_ms);
        c->has_skipped |= has_skipped(&r);
        s->count = (c->event_file.len - s->at) / sizeof(struct log_event);
        widen(&c->span, r.span.from_ms, r.span.to_ms);
        return true;
    }

    if (r.has_local_error) {
        (void)err_set(&a->local_error, rc, "%s", why.text);
        return true;
    }

    /* Discard the events of this copy. Keep the first error, unless a later one shows that a copy was altered. */
    temp_file_truncate(&c->event_file, s->at);
    if (s->err.code == 0 || (log_check_is_altered(rc) && !log_check_is_altered(s->err.code))) {
        s->err = why;
        (void)err_wrap(&s->err, rc, "at %s", holder->node);
    }
    return false;
}

int walk_history_read_logs(struct walk_history *c, struct err *err)
{
    c->span = (struct time_span){UINT64_MAX, 0};
    for (size_t i = 0; i < c->coverage.keyed_count; i++) {
        struct attempt a = {c, .node = i};
        log_reader_choose(c->shelf->config, c->coverage.logs[i].author, read_log, &a);
        if (a.local_error.code != 0)
            return err_set(err, a.local_error.code, "%s", a.local_error.text);
    }
    return 0;
}

void walk_history_done(struct walk_history *c)
{
    free(c->walk_records);
    free(c->totals.at);
    walk_history_changes_done(&c->changes);
    walk_history_rules_done(&c->rules);
    known_keys_done(&c->keys);
    temp_file_done(&c->event_file);
    temp_file_done(&c->entries);
    candidates_free(c->candidates);
    arena_done(&c->batch_memory);
    arena_done(&c->memory);
    coverage_done(&c->coverage);
    history_done(&c->history);
}
