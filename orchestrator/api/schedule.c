/* schedule: derives every decision from the current state of the queue. */
#include "orchestrator/api/schedule.h"
#include "common/base/minmax.h"
#include "orchestrator/walk/client.h"
#include <string.h>

#define QUOTE_QUEUE_MS 5000

static bool is_walking(const struct engine *g)
{
    return g->current != NULL && g->current->kind != REQUEST_WATCH;
}

/* A request that is past its deadline is skipped here, and its next step ends it. */
static bool is_queued(const struct enf_request *r, uint64_t now)
{
    return r->state == REQUEST_QUEUED && r->end_ms > now && !r->is_cancelled;
}

/* Walks take turns at the attesters in each stage, and all of those waits must fit into a walk's deadline. */
static size_t walks_max(const struct queue *q)
{
    uint64_t count = q->attesters != NULL ? QUOTE_QUEUE_MS / attesters_quote_ms(q->attesters) : q->walks_max;
    return count == 0 ? 1 : (size_t)min_u64(count, q->walks_max);
}

static bool shares_output(const struct enf_request *a, const struct enf_request *b)
{
    return a->given_output >= 0 && a->given_output == b->given_output;
}

static bool has_room_for(const struct queue *q, const struct enf_request *r)
{
    size_t all = 0, same = 0, max = walks_max(q);
    for (size_t i = 0; i < q->engine_count; i++) {
        const struct engine *g = &q->engines[i];
        if (is_walking(g) && shares_output(g->current, r))
            return false;
        if (is_walking(g) && !g->waits_for_approvers) {
            all++;
            same += str_equal(g->current->name, r->name);
        }
    }

    return all < max && 2 * same < max;
}

struct engine *schedule_free_engine(struct queue *q, uint64_t now)
{
    struct engine *watching = NULL;
    for (struct engine *g = q->engines; g < q->engines + q->engine_count; g++) {
        if (is_walking(g) || g->reload_ms > now)
            continue;
        if (g->current == NULL)
            return g;
        if (watching == NULL)
            watching = g;
    }
    return watching;
}

static const struct engine *watching_engine(const struct queue *q, uint64_t now)
{
    for (size_t i = 0; i < q->engine_count; i++)
        if (!q->engines[i].waits_for_approvers && q->engines[i].reload_ms <= now)
            return &q->engines[i];
    return NULL;
}

static bool goes_before(const struct enf_request *r, const struct enf_request *other)
{
    if (r->kind != other->kind)
        return other->kind == REQUEST_WATCH;
    return r->due_ms < other->due_ms;
}

/* Picks the request that has been due longest, with watches last. */
struct enf_request *schedule_choose(const struct engine *g, uint64_t now, uint64_t *ret_due_ms)
{
    struct queue *q = g->queue;
    struct enf_request *best = NULL;
    bool takes_walks = schedule_free_engine(q, now) == g, takes_watches = watching_engine(q, now) == g;
    *ret_due_ms = g->reload_ms > now ? g->reload_ms : REQUEST_NEVER;

    for (struct enf_request *r = q->first; r != NULL; r = r->next) {
        if (!is_queued(r, now))
            continue;
        bool is_taken = r->kind == REQUEST_WATCH ? takes_watches : takes_walks && has_room_for(q, r);
        if (!is_taken)
            continue;

        if (r->due_ms > now)
            *ret_due_ms = min_u64(r->due_ms, *ret_due_ms);
        else if (best == NULL || goes_before(r, best))
            best = r;
    }
    return best;
}

/* An engine that could not load its files counts as free here, because another one would fail too. */
bool schedule_needs_engine(struct queue *q, uint64_t now)
{
    bool are_all_walking = true, are_all_waiting = true;
    for (size_t i = 0; i < q->engine_count; i++) {
        are_all_walking = are_all_walking && is_walking(&q->engines[i]);
        are_all_waiting = are_all_waiting && q->engines[i].waits_for_approvers;
    }

    if (!are_all_walking || q->engine_count == QUEUE_ENGINES_MAX)
        return false;
    for (const struct enf_request *r = q->first; r != NULL; r = r->next)
        if (is_queued(r, now) && (r->kind == REQUEST_WATCH ? are_all_waiting : has_room_for(q, r)))
            return true;
    return false;
}
