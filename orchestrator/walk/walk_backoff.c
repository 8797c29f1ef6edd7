/* walk_backoff: distinguishes an overloaded network from a broken one.
 *
 * A stage whose members are down should fail within seconds, so that another chain can be tried. A stage whose
 * members are busy should be waited for until the deadline. Silence alone does not show which is the case, but three
 * things indicate load: a Busy message, a connection that a node accepts and closes without reading (its connection
 * limit), and a slow but successful answer. For a while after any of them, no member is given up, and a timeout
 * leads to a retry. */
#include "common/base/rng.h"
#include "orchestrator/walk/walk_inside.h"

#define PATIENT_MS 10000 /* the same as the timeout for one answer */
#define SLOW_CONNECTION_MS 1000
#define SLOW_VISIT_MS 2000
#define PAUSE_MS 200 /* used if the node has not asked for a delay */
#define PAUSE_MAX_MS (PLAN_BUSY_MAX_MS * 2 / 3)

static void be_patient(struct walk *w)
{
    w->patient_until_ms = w->plan.patient_until_ms = uv_now(w->in.loop) + PATIENT_MS;
}

/* The pause grows with the age of the stage. Up to 50% of jitter keeps workloads that arrived together from retrying
 * together. */
static uint64_t pause_ms(const struct walk *w, uint64_t named_ms)
{
    const struct rng rng = rng_system();
    uint64_t now = uv_now(w->in.loop), ms = (now - w->plan.started_ms) / 16;
    uint64_t half_left_ms = w->in.until_ms > now ? (w->in.until_ms - now) / 2 : 0;
    uint8_t chance = 0;
    ms = ms > named_ms ? ms : named_ms;
    ms = ms < PAUSE_MAX_MS ? ms : PAUSE_MAX_MS;
    if (rng.fill(rng.arg, &chance, 1) == 0)
        ms += ms * chance / 512;
    return ms < half_left_ms ? ms : half_left_ms;
}

void walk_backoff_plan(struct walk *w)
{
    w->plan.patient_until_ms = w->patient_until_ms;
    w->plan.is_overloaded = w->heard_busy && uv_now(w->in.loop) < w->patient_until_ms;
}

void walk_backoff_answered(const struct attempt *a, bool is_release)
{
    uint64_t ms = (uv_hrtime() / 1000 - a->started_us) / 1000;
    if (is_release ? ms > SLOW_VISIT_MS : ms > SLOW_CONNECTION_MS && !a->walk->plan.members[a->member].connected)
        be_patient(a->walk);
}

void walk_backoff_busy(const struct attempt *a, uint64_t named_ms)
{
    struct walk *w = a->walk;
    be_patient(w);
    w->heard_busy = w->plan.is_overloaded = true;
    plan_busy(&w->plan, a->member, pause_ms(w, named_ms), uv_now(w->in.loop));
}

bool walk_backoff_postpones(const struct attempt *a, int code, bool was_turned_away)
{
    struct walk *w = a->walk;
    uint64_t now = uv_now(w->in.loop);
    if (was_turned_away)
        be_patient(w);
    if (!was_turned_away && (now >= w->patient_until_ms || (code != ERR_DEADLINE && code != ERR_QUORUM)))
        return false;
    plan_postpone(&w->plan, a->member, code, pause_ms(w, PAUSE_MS), now);
    return true;
}
