/* proof_logs: finds the period that a proof covers, from what its logs say about themselves and each other. */
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/ledger/proof.h"
#include <stdarg.h>
#include <stdlib.h>

#define NEW_LOG_MS 600000u      /* a new log records the earlier resets of the clock within this time */
#define FRONTIER_ITEMS_FULL 64u /* a FRONTIER entry with this many items may have left out others */

struct proof_log *proof_log_of(struct proof *p, struct bytes name)
{
    for (size_t i = 0; i < p->log_count; i++)
        if (bytes_is(name, p->logs[i].name))
            return &p->logs[i];
    if (p->log_count == PROOF_ITEMS_MAX || !name_ok(name))
        return NULL;

    struct proof_log *log = &p->logs[p->log_count++];
    memcpy(log->name, name.p, name.len);
    log->named_ms = log->exceeded_ms = UINT64_MAX;
    return log;
}

/* ---- entries */

static int add_item(struct proof *p, const struct msg_frontier_item *item, uint64_t time_ms, bool is_confirmed,
                    struct err *err)
{
    struct proof_log *log = proof_log_of(p, item->node);
    if (log == NULL)
        return err_set(err, ERR_UNAVAILABLE, "it names more than %u logs", PROOF_ITEMS_MAX);

    log->named_ms = min_u64(log->named_ms, time_ms);
    if (item->size > log->head.size)
        log->exceeded_ms = is_confirmed ? 0 : min_u64(log->exceeded_ms, time_ms);

    log->last_item = (struct proof_item){log, item->size, .time_ms = time_ms};
    memcpy(log->last_item.root, item->root.p, HASH_LEN);
    return 0;
}

static void begin_log(struct proof_log *log, const struct msg_entry *e)
{
    const bool is_restored = e->type == ENTRY_PRUNE && e->minimum == e->index;
    log->first_ms = e->time_ms;
    log->is_new = log->from == 0 || is_restored;
    if (log->from > 0)
        log->begin_ms = is_restored ? e->time_ms : e->time_ms + PROOF_MARGIN_MS + 1;
}

/* Until a node has a status, it dates its entries by its previous entry, its root or its roster, however old those are.
 */
static bool has_borrowed_time(const struct proof *p, const struct proof_log *log, const struct msg_entry *e)
{
    bool is_borrowed = e->time_ms == log->order.last_ms;
    for (size_t i = 0; i < p->root_count; i++)
        is_borrowed |= e->time_ms == p->roots[i]->issued_ms;
    for (size_t i = 0; i < p->roster_count; i++)
        is_borrowed |= e->time_ms == p->rosters[i]->issued_ms;
    return is_borrowed;
}

/* Takes a START entry, and the following ones until one shows when the node really started. */
static void date_start(const struct proof *p, struct proof_log *log, const struct msg_entry *e)
{
    if (e->type == ENTRY_START)
        log->start_index = e->index;
    log->start_ms = e->time_ms;
    log->is_start_undated = has_borrowed_time(p, log, e) || mutant("PROOF_BORROWED");

    if (log->is_new && log->start_index <= log->from + 1)
        log->new_until_ms = max_u64(log->new_until_ms, log->start_ms + NEW_LOG_MS);
}

/* A node that starts with an empty store has lost its salts, and logs documents that it has had before. */
struct mention {
    uint8_t hash[HASH_LEN];
    uint64_t index;
    uint64_t start_index; /* for a DOCUMENT entry soon after a start; otherwise 0 */
};

static void add_mention(struct proof *p, const struct proof_log *log, const struct msg_entry *e)
{
    const bool is_document = e->type == ENTRY_DOCUMENT;
    const struct bytes hash = is_document ? e->document_hash : e->policy_hash;
    if (hash.len != HASH_LEN)
        return;

    const struct mention *last = p->mentions.len > 0 ? (struct mention *)(p->mentions.p + p->mentions.len) - 1 : NULL;
    if (!is_document && last != NULL && hash_equal(last->hash, hash.p))
        return;

    const bool follows_start = is_document && e->time_ms < log->start_ms + NEW_LOG_MS;
    struct mention m = {.index = e->index, .start_index = follows_start ? log->start_index : 0};
    memcpy(m.hash, hash.p, HASH_LEN);
    buf_put(&p->mentions, BYTES_OF_VALUE(m));
}

static int by_hash(const void *a, const void *b)
{
    const struct mention *x = a, *y = b;
    const int order = memcmp(x->hash, y->hash, HASH_LEN);
    return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

static void find_repeated_documents(struct proof *p, struct proof_log *log)
{
    struct mention *all = (struct mention *)p->mentions.p;
    const size_t count = p->mentions.len / sizeof(*all);
    if (count > 0)
        qsort(all, count, sizeof(*all), by_hash);

    for (size_t i = 1; i < count; i++)
        if (hash_equal(all[i].hash, all[i - 1].hash))
            log->lost_below = max_u64(log->lost_below, all[i].start_index);
    p->mentions.len = 0;
}

static void end_log(struct proof *p, struct proof_log *ended)
{
    find_repeated_documents(p, ended);
    for (struct proof_log *log = p->logs; log < p->logs + p->head_count; log++) {
        if (log->last_item.size > 0)
            buf_put(&p->last_items, BYTES(&log->last_item, sizeof(log->last_item)));
        log->last_item.size = 0;
    }
}

/* A roster can show that it is old by its date or its version. */
static void add_document(const struct proof *p, struct proof_log *log, const struct msg_entry *e)
{
    for (size_t i = 0; i < p->roster_count; i++) {
        const struct document *roster = p->rosters[i];
        if (!bytes_equal(e->document_hash, BYTES_OF(roster->hash)))
            continue;

        const bool is_old = roster->version <= log->roster_version || roster->issued_ms < log->first_ms;
        if (is_old && e->time_ms < log->start_ms + NEW_LOG_MS)
            log->lost_below = log->start_index;
        log->roster_version = max_u64(log->roster_version, roster->version);
    }
}

int proof_logs_add(struct proof *p, struct proof_log *log, const struct msg_entry *e, struct err *err)
{
    if (e->index == log->from)
        begin_log(log, e);
    if (e->index == log->from + 1 && log->is_new) /* the first entry of a restored log has the roster's date */
        log->new_until_ms = e->time_ms + NEW_LOG_MS;

    if (e->type == ENTRY_START || log->is_start_undated)
        date_start(p, log, e);
    if (e->type == ENTRY_DOCUMENT)
        add_document(p, log, e);
    add_mention(p, log, e);
    if (e->type == ENTRY_CLOCK) {
        const bool is_old_reset = e->time_ms >= log->order.last_ms && e->time_ms < log->new_until_ms;
        if (e->time_ms >= p->since_ms && !is_old_reset)
            log->reset_ms = e->time_ms;
        log->frontier_ms = 0;
    }
    if (entry_order_add(&log->order, e) != 0)
        return err_set(err, ERR_INTEGRITY, "it is out of order");

    const bool is_confirmed = e->index < log->confirmed.size;
    if (is_confirmed) {
        log->confirmed_ms = e->time_ms;
        const bool is_after_resets = e->count >= p->clock_resets || mutant("PROOF_RESET");
        if (e->type == ENTRY_FRONTIER && e->items.count < FRONTIER_ITEMS_FULL && is_after_resets)
            log->frontier_ms = e->time_ms;
    }

    for (size_t i = 0; i < e->items.count; i++)
        TRY(add_item(p, &e->items.at[i], e->time_ms, is_confirmed, err));
    if (e->index + 1 == log->head.size)
        end_log(p, log);
    return 0;
}

/* ---- the covered period */

static bool is_mirror(const struct roster_node *node)
{
    return node != NULL && (node->roles & NODE_MIRROR) != 0;
}

/* Returns the latest time at which so many mirrors had named all that they held that each quorum has an honest one. */
static uint64_t find_named_until(const struct proof *p)
{
    size_t count = 0;
    for (size_t i = 0; i < p->roster->roster.count; i++)
        count += is_mirror(&p->roster->roster.nodes[i]);
    const size_t seats = count < COMMITTEE_MAX ? count : COMMITTEE_MAX;
    const size_t need = mutant("PROOF_FRONTIER") ? 1 : count - seats + committee_quorum(seats);

    uint64_t times[PROOF_ITEMS_MAX], until_ms = 0;
    size_t found = 0;
    for (const struct proof_log *log = p->logs; log < p->logs + p->head_count; log++)
        if (is_mirror(roster_find(p->roster, bytes_str(log->name))))
            times[found++] = log->frontier_ms;

    for (size_t i = 0; i < found; i++) {
        size_t later = 0;
        for (size_t k = 0; k < found; k++)
            later += times[k] >= times[i];
        if (later >= need)
            until_ms = max_u64(until_ms, times[i]);
    }
    return until_ms;
}

__attribute__((format(printf, 4, 5))) static void add_gap(struct proof *p, const char *kind, const char *node,
                                                          const char *format, ...)
{
    struct proof_gap gap = {.kind = kind, .node = node};
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(gap.text, sizeof(gap.text), format, arguments);
    va_end(arguments);
    buf_put(&p->gaps, BYTES(&gap, sizeof(gap)));
}

/* Returns whether the item names the log's first entries as the proof has them. Its size must be above `from`. */
static bool is_shown(const struct proof *p, const struct proof_item *item)
{
    const struct proof_log *log = item->log;
    return item->size <= log->head.size &&
           hash_equal(item->root, p->tree_roots.p + log->roots_at + (item->size - log->from - 1) * HASH_LEN);
}

static void compare_item(const struct proof *p, const struct proof_item *item)
{
    struct proof_log *log = item->log;
    if (item->size <= log->from)
        log->is_backdated |= item->time_ms >= p->since_ms;
    else if (item->size > log->confirmed.size)
        log->is_disputed |= !is_shown(p, item);
    else
        log->has_other_root |= !is_shown(p, item);
}

static void judge_log(struct proof *p, const struct proof_log *log, uint64_t named_until_ms)
{
    const char *name = log->name;
    if (log->exceeded_ms <= named_until_ms && !mutant("PROOF_NAMED"))
        add_gap(p, "log", name, "other logs show entries of %s that the proof lacks", name);
    if (log->head.size == 0)
        return;

    const bool was_named_before = log->first_ms > CLOCK_SKEW_MS && log->named_ms < log->first_ms - CLOCK_SKEW_MS;
    if (log->from == 0 && was_named_before && !mutant("PROOF_REUSED"))
        add_gap(p, "log", name, "the name %s has had an earlier log, which the proof lacks", name);
    if (log->has_other_root && !mutant("PROOF_OTHER_LOG"))
        add_gap(p, "log", name, "other logs show another log of %s than the one in the proof", name);

    if (log->from > 0)
        p->whole_since_ms = max_u64(p->whole_since_ms, log->first_ms + 1);
    if (log->begin_ms > p->since_ms && !mutant("PROOF_START")) {
        p->covered_since_ms = max_u64(p->covered_since_ms, log->begin_ms);
        add_gap(p, "start", name, "the log of %s covers no walk before %s, because it was pruned, restored or cut",
                name, time_text(log->begin_ms).text);
    }
    if (log->is_disputed && !mutant("PROOF_DISPUTED"))
        p->covered_until_ms = min_u64(p->covered_until_ms, log->confirmed_ms);

    if (log->reset_ms > 0 && !mutant("PROOF_CLOCK"))
        add_gap(p, "clock", name, "the clock of %s was reset at %s, so earlier grants may have wrong dates", name,
                time_text(log->reset_ms).text);
    if (log->is_backdated && !mutant("PROOF_CLOCK"))
        add_gap(p, "clock", name,
                "the dates in the log of %s contradict those of its mirrors. If a mirror has just returned, make the "
                "proof again later",
                name);
}

/* Salts that are not known to be lost must be shown, because the maker could otherwise choose which node names each
 * walk. */
static void judge_salts(struct proof *p, uint64_t named_until_ms)
{
    for (struct proof_log *log = p->logs; log < p->logs + p->head_count; log++) {
        const bool has_stopped = log->order.last_ms + CLOCK_SKEW_MS < named_until_ms;
        if (has_stopped || (p->is_pinned && !log->is_member) || mutant("PROOF_LOST"))
            log->lost_below = UINT64_MAX;
        if (log->lost_below > 0 && mutant("PROOF_EMPTIED"))
            log->lost_below = UINT64_MAX;
    }

    proof_walks_find(p);
    for (const struct proof_log *log = p->logs; log < p->logs + p->head_count; log++)
        if (log->missing_salts > 0)
            add_gap(p, "salt", log->name,
                    "%" PRIu64 " grants of %s lack their salts, the values that reveal their secrets and workloads. "
                    "They were erased or lost, or no node that has them has answered. Nodes show them only to an "
                    "auditor or the secret's owner. If a node has just stopped, make the proof again later",
                    log->missing_salts, log->name);
}

int proof_logs_judge(struct proof *p, uint64_t now_ms, struct err *err)
{
    if (!buf_ok(&p->last_items) || !buf_ok(&p->mentions) || !buf_ok(&p->tree_roots))
        return err_nomem(err);
    for (size_t at = 0; at < p->last_items.len; at += sizeof(struct proof_item))
        compare_item(p, (const struct proof_item *)(p->last_items.p + at));

    const uint64_t named_until_ms = find_named_until(p);
    p->covered_since_ms = p->since_ms;
    p->covered_until_ms = min_u64(p->until_ms, named_until_ms);
    for (size_t i = 0; i < p->log_count; i++)
        judge_log(p, &p->logs[i], named_until_ms);
    judge_salts(p, named_until_ms);

    const bool ends_early = p->until_ms != PROOF_NO_END && p->covered_until_ms < p->until_ms;
    if (ends_early || p->covered_until_ms <= p->since_ms)
        add_gap(
            p, "end", NULL,
            "the confirmed logs do not reach the %s of the period. Make the proof again later, while most nodes run. "
            "The logs advance soon after each walk or change, and twice a day in an idle network",
            p->covered_until_ms <= p->since_ms ? "beginning" : "end");
    p->covered_until_ms = max_u64(p->covered_until_ms, p->covered_since_ms);

    if (named_until_ms > now_ms + CLOCK_SKEW_MS && !mutant("PROOF_CLOCK"))
        add_gap(p, "clock", NULL, "the logs are dated in the future, so the nodes' clocks or this machine's are wrong");
    if (p->missing_policies > 0)
        add_gap(p, "policy", NULL, "%" PRIu64 " grants are listed because the text of their policy is missing",
                p->missing_policies);
    return buf_ok(&p->gaps) ? 0 : err_nomem(err);
}
