/* proof_walks: groups the events of a proof into walks. */
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/proof.h"
#include <stdlib.h>

static bool is_same_group(const struct proof_event *a, const struct proof_event *b)
{
    return memcmp(a->walk_id, b->walk_id, WALK_ID_LEN) == 0 && hash_equal(a->policy_hash, b->policy_hash);
}

/* Within a group, the events without details come last. Among equal details, one with the name comes first. */
static int by_walk(const void *a, const void *b)
{
    const struct proof_event *x = a, *y = b;
    int order = memcmp(x->walk_id, y->walk_id, WALK_ID_LEN);
    if (order == 0)
        order = memcmp(x->policy_hash, y->policy_hash, HASH_LEN);
    if (order == 0)
        order = memcmp(y->opened, x->opened, HASH_LEN);
    if (order == 0)
        order = y->has_name - x->has_name;
    return order != 0 ? order : strcmp(x->log->name, y->log->name);
}

static int by_shared_id(const void *a, const void *b)
{
    return memcmp(a, b, WALK_ID_LEN - 1);
}

/* A member names no policy when it ends a request that others may have granted. Such a denial says nothing against a
 * walk that has enough grants. */
static bool has_other_denial(const struct proof *p, const struct proof_walk *w)
{
    const size_t count = p->other_denials.len / WALK_ID_LEN;
    return count > 0 && bsearch(w->first->walk_id, p->other_denials.p, count, WALK_ID_LEN, by_shared_id) != NULL;
}

/* A proof has no envelopes, so it knows only how many logs have a grant. `policy` is NULL without its text. */
static void find_end(const struct proof *p, const struct proof_policy *policy, unsigned log_count, struct proof_walk *w)
{
    struct walk_facts facts = {.may_lack_grants = true};
    if (policy != NULL) {
        const bool may_be_cut = w->first_ms < p->whole_since_ms + policy->lifetime_ms;
        facts.has_enough_grants = log_count >= policy->need;
        facts.may_lack_grants = (policy->has_local_stage || may_be_cut) && !mutant("PROOF_PARTIAL");
        w->is_all_but_last = !facts.has_enough_grants && log_count >= policy->need_but_last;
        w->is_denied |= !facts.has_enough_grants && has_other_denial(p, w);
    }

    facts.is_denied = w->is_denied;
    facts.denial_may_stand = w->is_denied && !mutant("PROOF_DENIED");
    w->ended = walk_end_of(facts);
}

/* Only a node of the newest roster can name a walk whose other salts are lost, because any other may be made up. */
static void count_missing_salts(struct proof_walk *w)
{
    bool is_named = false;
    for (const struct proof_event *e = w->first; e < w->end; e++)
        is_named |= e->details.len > 0 && (e->log->is_member || mutant("PROOF_MEMBER"));

    for (const struct proof_event *e = w->first; e < w->end; e++) {
        if (e->is_in_period && e->details.len == 0) {
            w->lacks_salt = true;
            e->log->missing_salts += !is_named || e->index >= e->log->lost_below;
        }
    }
}

/* Adds the group once for each secret and workload that its grants commit to, which only a lying node makes differ. */
static void add_group(struct proof *p, struct proof_walk w, unsigned log_count)
{
    const struct proof_policy *policy = w.first->policy;
    bool is_listed = false;
    for (const struct proof_event *e = w.first; e < w.end; e++) {
        is_listed |= e->is_in_period;
        if (e->is_grant) {
            w.first_ms = min_u64(w.first_ms, e->time_ms);
            w.time_ms = max_u64(w.time_ms, e->time_ms);
        }
        if (e->policy != NULL)
            policy = e->policy;
    }

    count_missing_salts(&w);
    find_end(p, policy, log_count, &w);
    for (w.opened = w.first; is_listed && w.opened < w.end; w.opened++)
        if (w.opened == w.first || (w.opened->details.len > 0 && !hash_equal(w.opened->opened, w.opened[-1].opened))) {
            p->walks[p->walk_count++] = w;
            p->unnamed_count += !w.opened->has_name;
        }
}

/* The secrets of one walk have ids that differ only in the last byte, and an entry for one of them counts for all. */
void proof_walks_find(struct proof *p)
{
    struct proof_event *events = (struct proof_event *)p->events.p;
    const size_t count = p->events.len / sizeof(*events);
    if (count > 0)
        qsort(events, count, sizeof(*events), by_walk);
    if (p->other_denials.len > 0)
        qsort(p->other_denials.p, p->other_denials.len / WALK_ID_LEN, WALK_ID_LEN, by_shared_id);
    p->walks = alloc_zeroed(count + 1, sizeof(*p->walks));

    size_t counted_for[PROOF_ITEMS_MAX] = {0}; /* for each log, 1 + the first event of the last walk that it granted */
    for (size_t first = 0, end = 0; first < count; first = end) {
        unsigned log_count = 0;
        bool is_denied = false;
        for (; end < count && memcmp(events[first].walk_id, events[end].walk_id, WALK_ID_LEN - 1) == 0; end++) {
            is_denied |= !events[end].is_grant;
            size_t *counted = &counted_for[events[end].log - p->logs];
            if (events[end].is_grant && *counted != first + 1) {
                *counted = first + 1;
                log_count++;
            }
        }

        for (size_t i = first, next = first; i < end; i = next) {
            while (next < end && is_same_group(&events[i], &events[next]))
                next++;
            add_group(p, (struct proof_walk){&events[i], &events[next], .first_ms = UINT64_MAX, .is_denied = is_denied},
                      log_count);
        }
    }
}
