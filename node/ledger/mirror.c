/* mirror: a segment of somebody's log is judged, stored and recorded as cosigned, in one transaction.
 *
 * First what can be said of the segment alone, then of segment and store together:
 *
 *   note, entries, from 0: the root ──► BAD
 *   a fork is stored ──► FROZEN        begins after what is held ──► GAP, or a snapshot where nothing is held
 *   note not beyond what is held: its root is recomputed here ──► KNOWN or CONFLICT
 *   else the tree of what is held and the new entries, at the note or by its proof ──► STORED or CONFLICT
 *
 * Nothing is remembered between calls: each reads the record. Before anybody is accused (CONFLICT), what is held is
 * recomputed and compared with its own signed note.
 *
 * The newest note may reach beyond what is held (a segment that was cut). A newer one does not
 * replace it until it has been compared, so an author cannot show one branch and then another. */
#include "node/ledger/mirror.h"
#include "common/base/macros.h"
#include "common/ledger/entry.h"
#include "node/ledger/held.h"
#include <inttypes.h>
#include <string.h>

struct work {
    const struct mirror_segment *s;
    const struct note_key *key;
    const struct mirrors *mirrors;
    struct err *err;
    /* of the segment alone */
    struct noted noted; /* its note */
    uint64_t end;
    /* of the store */
    struct entry_order order; /* after the segment */
    struct held_log log;
    struct mirror_record record;
    bool changed; /* the record is to be written */
    bool touched; /* rows were written, perhaps before the segment was refused */
    enum gossip_result result;
};

/* ---- the segment alone */

static bool entries_hold(struct work *w)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < w->s->count; i++) {
        struct message *m = NULL;
        struct err err;
        bytes += w->s->entries[i].entry.len;
        if (bytes > SEGMENT_BYTES_MAX || entry_parse(w->s->entries[i].entry, &m, &err) != 0)
            return false;
        uint64_t index = m->entry.index;
        message_free(m);
        if (index != w->s->from + i)
            return false;
    }
    return true;
}

static void append_leaves(const struct work *w, uint64_t from, struct merkle_range *range)
{
    for (uint64_t i = from; i < w->s->count; i++) {
        uint8_t leaf[HASH_LEN];
        merkle_leaf(w->s->entries[i].entry, leaf);
        merkle_range_append(range, leaf, NULL, NULL);
    }
}

static bool segment_holds(struct work *w)
{
    const struct mirror_segment *s = w->s;
    struct checkpoint c;
    struct merkle_range range;
    struct err err;
    if (s->author.len == 0 || !author_is_good(s->author) || s->count > SEGMENT_COUNT_MAX ||
        s->note.len > CHECKPOINT_MAX || checkpoint_open(s->note, w->key, &c, &err) != 0 || c.size == 0 ||
        s->from > c.size || s->count > c.size - s->from || noted_make(s->note, &w->noted, &err) != 0)
        return false;
    w->end = s->from + s->count;
    if (!entries_hold(w))
        return false;
    merkle_range_init(&range);
    if (s->from > 0 || s->count == 0)
        return true;
    append_leaves(w, 0, &range);
    return range_leads_to(&range, w->s->proof, w->s->proof_count, &w->noted.head);
}

/* ---- with what is held */

static int altered(struct work *w, int rc)
{
    return err_set(w->err, rc, "%.*s: the stored copy of its log cannot be read", (int)w->s->author.len,
                   w->s->author.p);
}

/* Is what is held here what its author signed? Else nobody may be accused with it. */
static int check_self(struct work *w)
{
    const struct mirror_record *r = &w->record;
    struct merkle_range held;
    uint8_t root[HASH_LEN];
    struct checkpoint c;
    struct err err;
    int rc = held_range(&w->log, r->held.size, &held);
    if (rc == 0 && !range_is(&held, &r->held))
        rc = ERR_INTEGRITY;
    if (rc == 0 && r->covered.head.size > r->low.size) {
        rc = held_root(&w->log, r->covered.head.size, root);
        if (rc == 0 && !head_is(&r->covered.head, r->covered.head.size, root))
            rc = ERR_INTEGRITY;
    }
    if (rc == 0 && r->newest.note.len > 0 && checkpoint_open(r->newest.note, w->key, &c, &err) != 0)
        rc = ERR_INTEGRITY;
    if (rc == ERR_INTEGRITY)
        return err_set(w->err, rc, "%.*s: the %" PRIu64 " stored entries are not those that it signed",
                       (int)w->s->author.len, w->s->author.p, r->held.size);
    return rc == 0 ? 0 : altered(w, rc);
}

static int conflict(struct work *w)
{
    w->result = GOSSIP_CONFLICT;
    return check_self(w);
}

/* The note says nothing about what is not held: its root can be recomputed. */
static int judge_known(struct work *w)
{
    const struct tree_head *head = &w->noted.head;
    uint8_t root[HASH_LEN];
    w->result = GOSSIP_KNOWN;
    if (head->size < w->record.low.size)
        return 0;
    int rc = held_root(&w->log, head->size, root);
    if (rc != 0)
        return altered(w, rc);
    return head_is(head, head->size, root) ? 0 : conflict(w);
}

/* What is held and comes again must be the same. */
static int compare_overlap(struct work *w, bool *ret_same)
{
    uint64_t end = w->end < w->record.held.size ? w->end : w->record.held.size;
    *ret_same = true;
    for (uint64_t i = w->s->from; i < end && *ret_same; i++) {
        struct bytes entry;
        if (i < w->record.low.size)
            continue;
        int rc = held_entry(&w->log, i, &entry);
        if (rc != 0)
            return altered(w, rc);
        *ret_same = bytes_equal(entry, w->s->entries[i - w->s->from].entry);
    }
    return 0;
}

/* The new entries, and whether an earlier note that reached beyond what was held is true of them. */
static int write_entries(struct work *w, bool *ret_same)
{
    struct mirror_record *r = &w->record;
    uint8_t root[HASH_LEN];
    *ret_same = true;
    for (uint64_t i = r->held.size - w->s->from; i < w->s->count; i++) {
        TRY(held_append(&w->log, &r->held, w->s->entries[i].entry, w->err));
        if (r->held.size != r->newest.head.size)
            continue;
        merkle_range_root(&r->held, root);
        if (!head_is(&r->newest.head, r->held.size, root)) {
            *ret_same = false;
            return 0;
        }
        r->covered = r->newest;
    }
    return 0;
}

static int accept(struct work *w)
{
    struct mirror_record *r = &w->record;
    bool same = true;
    if (w->end > r->held.size) {
        TRY(store_check_reserve(w->log.txn, w->err));
        w->touched = true;
        TRY(write_entries(w, &same));
        r->order = w->order;
    }
    if (!same)
        return conflict(w);
    if (w->noted.head.size == r->held.size)
        r->covered = w->noted;
    if (r->newest.head.size <= r->held.size && w->noted.head.size >= r->newest.head.size)
        r->newest = w->noted;
    w->result = GOSSIP_STORED;
    w->changed = true;
    return 0;
}

static bool is_in_order(struct work *w)
{
    w->order = w->record.order;
    for (uint64_t i = w->record.held.size - w->s->from; i < w->s->count; i++) {
        struct message *m = NULL;
        const bool follows =
            entry_parse(w->s->entries[i].entry, &m, NULL) == 0 && entry_order_add(&w->order, &m->entry) == 0;
        message_free(m);
        if (!follows)
            return false;
    }
    return true;
}

static int judge_new(struct work *w)
{
    const struct mirror_record *r = &w->record;
    struct merkle_range range = r->held;
    bool same = true;
    const struct tree_head *head = &w->noted.head;
    if (r->newest.head.size == head->size && !head_is(&r->newest.head, head->size, head->root))
        return conflict(w);
    TRY(compare_overlap(w, &same));
    if (!same)
        return conflict(w);
    w->result = GOSSIP_KNOWN;
    if (w->end < r->held.size)
        return 0; /* nothing new, and the note is not shown to continue what is held */
    append_leaves(w, r->held.size - w->s->from, &range);
    if (!range_leads_to(&range, w->s->proof, w->s->proof_count, &w->noted.head))
        return conflict(w);
    w->result = GOSSIP_BAD; /* a log whose time falls is none */
    if (!is_in_order(w))
        return 0;
    w->result = GOSSIP_BUSY; /* the status with that reset may be on its way */
    if (w->order.resets > r->order.resets && w->order.resets > w->s->clock_resets)
        return 0;
    w->result = GOSSIP_KNOWN;
    if (w->end == r->held.size && r->newest.head.size >= head->size)
        return 0;
    return accept(w);
}

/* Nothing is held: the log begins where its author pruned it, if that range and these entries are what it signed. */
static int judge_snapshot(struct work *w)
{
    struct mirror_record *r = &w->record;
    struct merkle_range low, range;
    uint8_t root[HASH_LEN];
    w->result = GOSSIP_BAD;
    if (w->s->count == 0 || !pruned_range(w->s->range, w->s->range_count, w->s->from, &low))
        return 0;
    range = low;
    append_leaves(w, 0, &range);
    if (!range_leads_to(&range, w->s->proof, w->s->proof_count, &w->noted.head))
        return 0;
    merkle_range_root(&low, root);
    w->result = GOSSIP_GAP; /* an older note is there already, and nothing shows that this continues it */
    if (r->newest.note.len > 0 && r->newest.head.size < low.size)
        return 0;
    if (r->newest.head.size == low.size && !head_is(&r->newest.head, low.size, root))
        return conflict(w);
    w->touched = true;
    TRY(held_put_range(&w->log, &low, w->err));
    r->low = r->held = low;
    return judge_new(w);
}

static int take_confirmed(struct work *w)
{
    struct mirror_record *r = &w->record;
    struct checkpoint c;
    struct noted noted;
    struct err err;
    uint8_t root[HASH_LEN];
    if (w->s->confirmed.len == 0 || w->s->confirmed.len > CHECKPOINT_MAX || w->mirrors == NULL ||
        noted_make(w->s->confirmed, &noted, &err) != 0 || noted.head.size <= r->confirmed.head.size ||
        noted.head.size > r->held.size || noted.head.size < r->low.size ||
        checkpoint_confirmed(w->s->confirmed, w->key, w->mirrors, &c, &err) != 0)
        return 0;
    int rc = held_root(&w->log, c.size, root);
    if (rc != 0)
        return altered(w, rc);
    if (memcmp(root, c.root, HASH_LEN) != 0)
        return conflict(w);
    r->confirmed = noted;
    w->changed = true;
    return 0;
}

/* Is what is held, up to its newest head, a continuation of what may have been cosigned here before? Its size alone
 * says nothing: another branch may be longer. What is recorded as cosigned on this disk was compared then, and of what
 * was pruned there is nothing to compare. */
static int continues(struct work *w, const struct tree_head *floor, bool *ret)
{
    const struct mirror_record *r = &w->record;
    uint8_t root[HASH_LEN];
    *ret = floor == NULL || floor->size <= r->newest.head.size;
    if (!*ret || floor == NULL || floor->size <= r->cosigned.head.size || floor->size < r->low.size)
        return 0;
    int rc = held_root(&w->log, floor->size, root);
    if (rc != 0)
        return altered(w, rc);
    *ret = head_is(floor, floor->size, root);
    return 0;
}

/* Compare and persist. *ret: the newest head is recorded as cosigned after this. */
static int record_cosigned(struct work *w, const struct tree_head *floor, bool *ret)
{
    struct mirror_record *r = &w->record;
    const struct tree_head *head = &r->newest.head;
    bool good = false;
    *ret = false;
    if (r->forks > 0 || head->size == 0 || !head_is(&r->covered.head, head->size, head->root))
        return 0;
    TRY(continues(w, floor, &good));
    if (!good)
        return 0;
    if (r->cosigned.head.size >= head->size) {
        *ret = head_is(&r->cosigned.head, head->size, head->root);
        return 0;
    }
    r->cosigned = r->newest;
    w->changed = true;
    *ret = true;
    return 0;
}

static bool is_good(const struct work *w)
{
    return w->result == GOSSIP_STORED || w->result == GOSSIP_KNOWN;
}

static int judge(struct work *w)
{
    if (w->record.forks > 0)
        w->result = GOSSIP_FROZEN;
    else if (w->s->from > 0 && w->s->range_count > 0 && w->record.held.size == 0)
        TRY(judge_snapshot(w));
    else if (w->s->from > w->record.held.size)
        w->result = GOSSIP_GAP;
    else
        TRY(w->noted.head.size <= w->record.held.size ? judge_known(w) : judge_new(w));
    return is_good(w) ? take_confirmed(w) : 0;
}

static void fill_state(const struct mirror_record *r, struct mirror_state *ret)
{
    *ret = (struct mirror_state){.held.size = r->held.size,
                                 .head = r->newest.head,
                                 .cosigned = r->cosigned.head,
                                 .minimum = r->low.size,
                                 .last_ms = r->order.last_ms,
                                 .confirmed = r->confirmed.head.size,
                                 .frozen = r->forks > 0};
    merkle_range_root(&r->held, ret->held.root);
}

/* Ends the transaction; the state is what the disk has then. */
static int finish(struct work *w, bool write, struct mirror_state *ret_state)
{
    int rc = write ? record_put(w->log.txn, w->log.author, &w->record, w->err) : 0;
    rc = store_finish(w->log.txn, rc, write, w->err);
    if (write && rc == 0)
        fill_state(&w->record, ret_state);
    return rc;
}

/* Judges o and writes it into w->log.txn. Unless w->changed is set then, what it has touched must not be committed. */
static int write_segment(struct work *w, struct mirror_storing *o, bool holds)
{
    int rc = record_get(w->log.txn, w->log.author, &w->record, w->err);
    if (rc == 0)
        fill_state(&w->record, &o->state);
    if (rc == 0 && holds)
        rc = judge(w);
    if (rc == 0 && is_good(w) && o->cosign)
        rc = record_cosigned(w, o->floor, &o->recorded);
    w->changed = w->changed && rc == 0 && is_good(w);
    if (w->changed && (rc = record_put(w->log.txn, w->log.author, &w->record, w->err)) == 0)
        fill_state(&w->record, &o->state);
    record_done(&w->record);
    o->result = w->result;
    return rc;
}

static struct work work_for(struct mirror_storing *o)
{
    o->result = GOSSIP_BAD;
    o->state = (struct mirror_state){.minimum = 0};
    o->recorded = false;
    o->err.code = 0;
    return (struct work){.s = &o->segment,
                         .key = o->log_key,
                         .mirrors = o->mirrors,
                         .err = &o->err,
                         .log.author = o->segment.author,
                         .result = GOSSIP_BAD};
}

static int store_alone(struct store *s, struct mirror_storing *o)
{
    struct work w = work_for(o);
    bool holds = segment_holds(&w);
    if (w.log.author.len == 0 || !author_is_good(w.log.author))
        return 0;
    TRY(store_begin(s, holds, &w.log.txn, w.err));
    int rc = write_segment(&w, o, holds);
    return store_finish(w.log.txn, rc, w.changed, w.err);
}

/* False: nothing was stored. A nested transaction for each would cost nearly as much as its commit. */
static bool store_together(struct store *s, struct mirror_storing *first)
{
    struct store_txn *txn = NULL;
    struct err err;
    bool is_clean = store_begin(s, true, &txn, &err) == 0, changed = false;
    for (struct mirror_storing *o = first; o != NULL && is_clean; o = o->next) {
        struct work w = work_for(o);
        w.log.txn = txn;
        is_clean = segment_holds(&w) && write_segment(&w, o, true) == 0 && (w.changed || !w.touched);
        changed = changed || w.changed;
    }
    if (is_clean && changed)
        return store_commit(txn, &err) == 0;
    store_abort(txn);
    return is_clean;
}

void mirror_store_all(struct store *s, struct mirror_storing *first)
{
    if (first != NULL && first->next != NULL && store_together(s, first))
        return;
    for (struct mirror_storing *o = first; o != NULL; o = o->next) {
        int rc = store_alone(s, o);
        if (rc != 0 && o->err.code != rc)
            (void)err_set(&o->err, rc, "%s", err_advice_text(rc));
    }
}

int mirror_cosign(struct store *s, struct bytes author, const struct tree_head *floor, struct mirror_state *ret_state,
                  bool *ret_cosign, struct err *err)
{
    struct work w = {.err = err, .log.author = author};
    struct mirror_state state;
    bool recorded = false;
    if (author.len == 0 || !author_is_good(author))
        return err_set(err, ERR_NOT_FOUND, "no such author");
    TRY(store_begin(s, true, &w.log.txn, err));
    int rc = record_get(w.log.txn, author, &w.record, err);
    if (rc == 0 && !w.record.exists)
        rc = err_set(err, ERR_NOT_FOUND, "%.*s: this node has no copy of its log", (int)author.len, author.p);
    if (rc == 0) {
        fill_state(&w.record, &state);
        rc = record_cosigned(&w, floor, &recorded);
    }
    int ended = finish(&w, rc == 0 && w.changed, &state);
    rc = rc != 0 ? rc : ended;
    record_done(&w.record);
    TRY(rc);
    *ret_state = state;
    *ret_cosign = recorded;
    return 0;
}

int mirror_state(struct store_txn *t, struct bytes author, struct mirror_state *ret, struct err *err)
{
    if (author.len == 0 || !author_is_good(author))
        return err_set(err, ERR_NOT_FOUND, "no such author");
    CLEANUP(record_done) struct mirror_record r;
    TRY(record_get(t, author, &r, err));
    if (!r.exists)
        return err_set(err, ERR_NOT_FOUND, "%.*s: this node has no copy of its log", PRINTF_BYTES(author));
    fill_state(&r, ret);
    return 0;
}
