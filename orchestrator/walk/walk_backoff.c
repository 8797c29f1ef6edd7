/* walk_backoff: distinguishes an overloaded network from a broken one.
 *
 * A stage whose members are down should fail within seconds, so that another chain can be tried. A member that has
 * answered is waited for until the deadline, and is asked again after a timeout or a missing quorum.
 *
 * A member that has never answered may be overloaded too. Three things indicate load: a Busy message, a connection that
 * a node accepts and closes without reading (its connection limit), and a slow but successful answer. For a while
 * after any of them, no member is given up, and a timeout leads to a retry. */
#include "common/base/minmax.h"
#include "common/base/rng.h"
#include "orchestrator/walk/walk_inside.h"

#define PATIENT_MS 10000 /* the same as the timeout for one answer */
#define SLOW_CONNECTION_MS 1000
#define SLOW_VISIT_MS 2000
#define ATTESTER_PAUSE_MAX_MS 240000
#define PAUSE_MS 200 /* used if the node has not asked for a delay */
#define PAUSE_MAX_MS (PLAN_BUSY_MAX_MS * 2 / 3)

static void be_patient(struct walk *w)
{
    w->patient_until_ms = uv_now(w->in.loop) + PATIENT_MS;
    w->plan.patient_until_ms = w->patient_until_ms;
}

/* The pause grows with the age of the stage. Up to 50% of jitter keeps workloads that arrived together from retrying
 * together. */
static uint64_t pause_ms(const struct walk *w, uint64_t named_ms)
{
    const struct rng rng = rng_system();
    const uint64_t now = uv_now(w->in.loop);
    uint64_t ms = min_u64(max_u64((now - w->plan.started_ms) / 16, named_ms), PAUSE_MAX_MS);

    uint8_t chance = 0;
    if (rng.fill(rng.arg, &chance, 1) == 0)
        ms += ms * chance / 512;

    const uint64_t half_left_ms = w->in.until_ms > now ? (w->in.until_ms - now) / 2 : 0;
    return min_u64(ms, half_left_ms);
}

/* ---- our own attester */

/* If so many programs share a TPM that each quote outlasts its nonce, all would fail for ever by asking again at once.
 * So each pauses for a random time, whose range doubles. The members of a stage pause together, to share a quote. */
uint64_t walk_backoff_attester(struct walk *w, int code, uint64_t now)
{
    if (code != ERR_DEADLINE || w->in.busy_wait.extend == NULL)
        return now + PLAN_RETRY_MS;
    if (w->attester_again_ms > now)
        return w->attester_again_ms;

    const struct rng rng = rng_system();
    uint8_t chance = 0;
    (void)!rng.fill(rng.arg, &chance, 1);
    w->attester_pause_ms = min_u64(2 * max_u64(w->attester_pause_ms, CLIENT_EVIDENCE_MS), ATTESTER_PAUSE_MAX_MS);
    w->attester_again_ms = now + PLAN_RETRY_MS + w->attester_pause_ms * chance / 256;
    return w->attester_again_ms;
}

/* An attester that fails is not slow, and waiting an hour would only hide its error. */
bool walk_backoff_is_attester_slow(struct walk *w)
{
    const uint64_t waited_ms = w->quoted_ms + plan_quoting_ms(&w->plan, uv_now(w->in.loop));
    const bool has_waited = waited_ms >= w->excused_ms + WALK_SLOW_ATTESTER_MS;
    w->excused_ms = waited_ms;
    return has_waited && (w->no_evidence.code == 0 || w->no_evidence.code == ERR_DEADLINE);
}

bool walk_was_attester_slow(const struct walk *w)
{
    return w->was_attester_slow;
}

/* ---- members */

void walk_backoff_plan(struct walk *w)
{
    w->sought_other_chain = false;
    w->no_quorum_ms = 0;

    plan_round_trip(&w->plan, w->round_trip_ms);
    w->plan.patient_until_ms = w->patient_until_ms;
    w->plan.is_overloaded = w->heard_busy && uv_now(w->in.loop) < w->patient_until_ms;
}

void walk_backoff_answered(const struct attempt *a, bool is_release)
{
    uint64_t ms = (uv_hrtime() / 1000 - a->started_us) / 1000;
    bool is_handshake = !is_release && !a->walk->plan.members[a->member].connected;
    if (is_handshake)
        plan_round_trip(&a->walk->plan, ms / 2); /* TCP and TLS */
    if ((is_release && ms > SLOW_VISIT_MS) || (is_handshake && ms > SLOW_CONNECTION_MS))
        be_patient(a->walk);
}

void walk_backoff_busy(const struct attempt *a, uint64_t named_ms)
{
    struct walk *w = a->walk;
    be_patient(w);
    w->heard_busy = true;
    w->plan.is_overloaded = true;
    plan_answered(&w->plan, a->member);
    plan_busy(&w->plan, a->member, pause_ms(w, named_ms), uv_now(w->in.loop));
}

/* A shared walk's deadline is longer for the tokens' sake, which is no reason to wait longer for mirrors. */
static bool may_await_quorum(const struct walk *w, uint64_t now)
{
    return w->in.secrets.quorum_retry_ms == 0 || now - w->no_quorum_ms < w->in.secrets.quorum_retry_ms;
}

bool walk_backoff_postpones(const struct attempt *a, int code, bool denied, uint64_t named_ms)
{
    struct walk *w = a->walk;
    uint64_t now = uv_now(w->in.loop);

    if (a->was_turned_away)
        be_patient(w);
    if (denied)
        plan_answered(&w->plan, a->member);
    const bool lacks_quorum = denied && code == ERR_QUORUM;
    if (lacks_quorum && w->no_quorum_ms == 0)
        w->no_quorum_ms = now;

    bool is_slow = code == ERR_DEADLINE || (lacks_quorum && may_await_quorum(w, now));
    bool is_waited_for = w->plan.members[a->member].has_answered || now < w->patient_until_ms;
    if (!a->was_turned_away && !(is_slow && is_waited_for))
        return false;

    plan_postpone(&w->plan, a->member, code, pause_ms(w, max_u64(named_ms, PAUSE_MS)), now);
    return true;
}

/* Runs the caller's search on copies. */
static bool has_other_chain(const struct walk *w)
{
    struct gather_request search = *w->in.search;
    struct gather_result other = *w->in.found;
    search.explanation = NULL;
    document_ref(other.chain);
    bool is_found = chain_selection_retry(&search, &other);
    document_unref(other.chain);
    return is_found;
}

void walk_backoff_seek_other_chain(struct walk *w)
{
    uint64_t now = uv_now(w->in.loop);
    if (w->in.search == NULL || w->sought_other_chain || !plan_is_stalled(&w->plan, now))
        return;

    w->sought_other_chain = true;
    for (unsigned i = 0; i < w->plan.count; i++)
        if (plan_is_late(&w->plan, i, now) || w->plan.members[i].state == PLAN_WAITING)
            node_hints_record(w->in.health, member_of(&w->attempts[i])->node, true, 0, now);

    if (has_other_chain(w))
        w->plan.is_impatient = true;
}
