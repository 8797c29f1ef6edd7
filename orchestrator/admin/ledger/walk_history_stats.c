/* walk_history_stats: counts walks and events in tables of a fixed size. */
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "orchestrator/admin/ledger/walk_history.h"

#define MONDAY_MS (3 * DAY_MS) /* shifts the epoch, a Thursday, to the Monday before it */

const struct time_step walk_history_steps[TIME_STEP_COUNT] = {
    {1000, "second"},         {10000, "10 seconds"},     {60000, "minute"}, {600000, "10 minutes"},
    {HOUR_MS, "hour"},        {DAY_MS / 4, "6 hours"},   {DAY_MS, "day"},   {WEEK_MS, "week"},
    {4 * WEEK_MS, "4 weeks"}, {52 * WEEK_MS, "52 weeks"}};

uint64_t walk_history_slot(uint64_t ms, uint64_t step_ms)
{
    return (ms + MONDAY_MS) / step_ms;
}

uint64_t walk_history_slot_begin(uint64_t slot, uint64_t step_ms)
{
    return slot * step_ms > MONDAY_MS ? slot * step_ms - MONDAY_MS : 0;
}

static void counts_add(struct outcome_counts *t, const struct walk_record *p)
{
    t->count[p->outcome]++;
    t->all++;
}

/* When two slots map to the same position in the ring, the newer one wins. */
static void ring_add(struct outcome_counts *ring, size_t len, uint64_t slot, const struct walk_record *p)
{
    struct outcome_counts *t = &ring[slot % len];
    if (slot > t->slot)
        *t = (struct outcome_counts){.slot = slot};
    if (slot == t->slot)
        counts_add(t, p);
}

struct outcome_counts walk_history_counts_at(const struct outcome_counts *ring, size_t len, uint64_t slot)
{
    return ring[slot % len].slot == slot ? ring[slot % len] : (struct outcome_counts){.slot = slot};
}

void walk_history_count(struct walk_stats *f, const struct walk_record *p)
{
    const uint64_t began_ms = p->events[0]->time_ms;
    if (f->total.all == 0 || began_ms < f->from_ms)
        f->from_ms = began_ms;
    f->to_ms = max_u64(f->to_ms, began_ms);

    counts_add(&f->total, p);
    ring_add(f->week, WEEKS_MAX, walk_history_slot(began_ms, WEEK_MS), p);
    for (size_t i = 0; i < TIME_STEP_COUNT; i++)
        ring_add(f->column[i], COLUMNS_MAX, walk_history_slot(began_ms, walk_history_steps[i].ms), p);

    for (const struct walk_approver *a = p->approvers; a != NULL; a = a->next)
        f->invalid_approval_count += a->is_invalid;
    for (size_t i = 0; i < p->event_count; i++) {
        const struct log_event *e = p->events[i];
        struct denial_stats *r = &f->reason[e->code < CODES_MAX ? e->code : err_wire(ERR_INTERNAL)];
        if (e->type != ENTRY_DENY)
            continue;
        r->count = r->count + e->count >= r->count ? r->count + e->count : UINT64_MAX;
        r->last_ms = max_u64(r->last_ms, e->time_ms);
    }
}

void walk_history_mark(struct walk_history *c, const struct log_event *e)
{
    if (e->time_ms < c->span.from_ms || e->time_ms > c->span.to_ms)
        return;

    double part = (double)(e->time_ms - c->span.from_ms) / (double)(c->span.to_ms - c->span.from_ms + 1);
    enum mark mark = MARK_OTHER;
    if (e->type == ENTRY_DENY)
        mark = MARK_DENY;
    else if (e->has_walk && e->type != ENTRY_DOCUMENT)
        mark = MARK_GRANT;
    c->source[e->node].has[mark][(size_t)(part * (TIMELINE_SLOTS - 1))] = true;
}
