/* walk_history_batches: processes all events from the newest to the oldest, one batch at a time.
 *
 * The entries of one walk are close together in time, so most walks lie completely within one batch. Two kinds of
 * walks may have older entries, and are deferred to the next batch: those that reach into the older half of this
 * batch, and those that lack grants, because a workload may have waited for an approval. The second kind is deferred
 * for as long as its chain can last, as far as there is space. The other walks are counted and, if they are new enough,
 * listed. */
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/progress.h"
#include "orchestrator/admin/ledger/walk_history.h"
#include <stdlib.h>
#include <string.h>

#define AHEAD 64u /* events of one log that are read together */

struct queue {
    uint64_t unread; /* in the temporary file */
    size_t count;
    struct log_event at[AHEAD]; /* the last is the newest */
};

struct batches {
    struct walk_history *walks;
    struct queue *queue; /* per log */
    uint64_t taken, all; /* events */
};

/* ---- events */

static int refill(struct batches *b, size_t node, struct err *err)
{
    const struct walk_history *c = b->walks;
    struct queue *q = &b->queue[node];
    if (q->count > 0 || q->unread == 0)
        return 0;

    q->count = q->unread < AHEAD ? (size_t)q->unread : AHEAD;
    q->unread -= q->count;
    return temp_file_read(&c->event_file, c->source[node].at + q->unread * sizeof(struct log_event), q->at,
                          q->count * sizeof(struct log_event), err);
}

static int take_newest(struct batches *b, struct err *err)
{
    struct walk_history *c = b->walks;
    const struct log_event *newest = NULL;
    for (size_t node = 0; node < c->coverage.keyed_count; node++) {
        const struct queue *q = &b->queue[node];
        TRY(refill(b, node, err));
        if (q->count > 0 && (newest == NULL || q->at[q->count - 1].time_ms >= newest->time_ms))
            newest = &q->at[q->count - 1];
    }
    if (newest == NULL)
        return err_set(err, ERR_INTERNAL, "fewer events than were counted");

    b->queue[newest->node].count--;
    walk_history_mark(c, newest);
    if (newest->has_walk || newest->type == ENTRY_DENY)
        c->events[c->event_count++] = *newest;
    progress_report("finding walks in", c->shelf->config->network, ++b->taken, b->all);
    return 0;
}

/* Deferred walks may fill only a fixed fraction of the next batch, so that no log can stop the progress. */
static void choose_deferred(struct walk_history *c)
{
    size_t near_space = WALK_HISTORY_BATCH / 2 + WALK_HISTORY_BATCH / 16, far_space = WALK_HISTORY_BATCH / 4;
    const struct log_event *middle = &c->events[WALK_HISTORY_BATCH / 2], *oldest = &c->events[WALK_HISTORY_BATCH - 1];
    for (size_t i = c->found_count; i-- > 0;) {
        struct walk_record *p = &c->found[i];
        bool is_near = p->events[0] >= middle;
        size_t *space = is_near ? &near_space : &far_space;
        if (p->event_count > *space)
            continue;

        bool may_have_waited = p->events[0]->has_walk && p->last_ms < oldest->time_ms + walk_history_longest_ms(p);
        p->is_deferred = is_near || (may_have_waited && walk_history_lacks_grants(c, p, false));
        if (p->is_deferred)
            *space -= p->event_count;
    }
}

static void keep_deferred(struct walk_history *c)
{
    size_t count = 0;
    for (size_t i = 0; i < c->event_count; i++)
        if (c->events[i].walk_record->is_deferred)
            c->events[count++] = c->events[i];
    c->event_count = count;
}

/* ---- the list */

/* Could this walk be among the newest `most`, given `newer` newer walks in this batch? */
static bool may_be_listed(const struct walk_history *c, const struct walk_record *p, size_t newer)
{
    if (c->walk_record_count + newer < c->most)
        return true;
    return newer < c->most && walk_history_newest_first(p, &c->walk_records[c->walk_record_count - 1]) < 0;
}

static const char *copy_text(struct walk_history *c, const char *text)
{
    return text != NULL ? alloc_text(&c->memory, text) : NULL;
}

static void copy_record(struct walk_history *c, const struct walk_record *p, struct walk_record *ret)
{
    const char **texts[] = {&ret->device, &ret->operation, &ret->address, &ret->message,
                            &ret->reason, &ret->secret,    &ret->subject};
    struct log_event *events = alloc_in(&c->memory, p->event_count, sizeof(*events));
    *ret = *p;
    ret->events = alloc_in(&c->memory, p->event_count, sizeof(struct log_event *));

    for (size_t i = 0; i < p->event_count; i++) {
        events[i] = *p->events[i];
        events[i].walk_record = NULL;
        ret->events[i] = &events[i];
        if (p->denial == p->events[i])
            ret->denial = &events[i];
    }

    for (size_t i = 0; i < COUNT_OF(texts); i++)
        *texts[i] = copy_text(c, *texts[i]);
    for (struct walk_build **at = &ret->builds; *at != NULL; at = &(*at)->next)
        *at = alloc_copy(&c->memory, BYTES(*at, sizeof(**at)));

    for (struct walk_approver **at = &ret->approvers; *at != NULL; at = &(*at)->next) {
        *at = alloc_copy(&c->memory, BYTES(*at, sizeof(**at)));
        (*at)->name = copy_text(c, (*at)->name);
        (*at)->key.p = alloc_copy(&c->memory, (*at)->key);
        (*at)->comment = copy_text(c, (*at)->comment);
    }

    for (struct walk_statement **at = &ret->statements; *at != NULL; at = &(*at)->next) {
        *at = alloc_copy(&c->memory, BYTES(*at, sizeof(**at)));
        (*at)->text = copy_text(c, (*at)->text);
    }
}

/* ---- one batch */

/* Names must be fetched, so they are resolved only for what is listed, counted by name or filtered by name. */
static void choose_named(struct walk_history *c)
{
    const struct walk_history_filter *f = &c->filter;
    size_t newer = 0;
    for (struct walk_record *p = c->found; p < c->found + c->found_count; p++) {
        p->is_wanted = !p->is_deferred && walk_history_may_pass(c, p);
        p->is_only_counted = !walk_history_needs_names(f) && !may_be_listed(c, p, newer);
        p->wants_names = p->is_wanted && (c->totals.are_wanted || !p->is_only_counted);
        newer += p->is_wanted && f->outcome == OUTCOME_COUNT && !walk_history_is_document(p);
    }
}

static int finish_batch(struct walk_history *c, struct err *err)
{
    size_t added = 0;
    choose_named(c);
    TRY(walk_history_resolve_names(c, err));

    for (struct walk_record *p = c->found; p < c->found + c->found_count; p++) {
        if (p->is_in_period && !p->is_deferred) /* the entries that it lacks may be those that the filter asks for */
            c->needed_lead_ms = max_u64(c->needed_lead_ms, walk_history_needed_lead_ms(c, p));
        if (p->wants_names && walk_history_is_document(p))
            walk_history_changes_add(c, p);
        const bool is_later = p->events[0]->time_ms >= c->filter.until_ms && rule_documents_need_later(c);
        if ((p->wants_names || is_later) && walk_history_is_document(p) && c->rules.are_wanted)
            walk_history_rules_add(c, p);
        if (!p->is_wanted || walk_history_is_document(p) || !walk_history_classify(c, p))
            continue;

        walk_history_count(&c->stats, p);
        if (c->totals.are_wanted)
            walk_history_totals_add(&c->totals, p);
        c->stats.nameless_count += p->outcome == OUTCOME_GRANTED && p->wants_names && !p->is_opened && !p->is_hidden;
        if (!may_be_listed(c, p, added))
            continue;
        copy_record(c, p, &c->walk_records[c->walk_record_count + added]);
        added++;
    }

    c->walk_record_count += added;
    qsort(c->walk_records, c->walk_record_count, sizeof(*c->walk_records), walk_history_newest_first);
    c->walk_record_count = min_size(c->walk_record_count, c->most);
    walk_history_totals_merge(c);
    arena_done(&c->batch_memory);
    return 0;
}

static int take_all(struct batches *b, struct err *err)
{
    struct walk_history *c = b->walks;
    while (b->taken < b->all) {
        while (b->taken < b->all && c->event_count < WALK_HISTORY_BATCH)
            TRY(take_newest(b, err));

        walk_history_group(c);
        if (b->taken < b->all)
            choose_deferred(c);
        TRY(finish_batch(c, err));
        keep_deferred(c);
    }
    return 0;
}

int walk_history_build(struct walk_history *c, struct err *err)
{
    struct batches b = {.walks = c, .queue = alloc_zeroed(c->coverage.keyed_count + 1, sizeof(struct queue))};
    c->walk_records = alloc_zeroed(2 * c->most, sizeof(*c->walk_records));
    c->events = alloc_zeroed(WALK_HISTORY_BATCH, sizeof(*c->events));
    c->by_walk = alloc_zeroed(WALK_HISTORY_BATCH, sizeof(struct log_event *));
    c->found = alloc_zeroed(WALK_HISTORY_BATCH, sizeof(*c->found));

    for (size_t i = 0; i < c->coverage.keyed_count; i++) {
        b.queue[i].unread = c->source[i].count;
        b.all += c->source[i].count;
    }

    int rc = take_all(&b, err);

    free(b.queue);
    free(c->events);
    free((void *)c->by_walk);
    free(c->found);
    c->events = NULL;
    c->by_walk = NULL;
    c->found = NULL;
    return rc;
}
