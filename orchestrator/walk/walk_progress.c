/* walk_progress: reports each visit with its time, and tells the application of delays that its own host has caused. */
#include "common/base/minmax.h"
#include "orchestrator/walk/walk_inside.h"
#include <stdio.h>

#define SLOW_EVIDENCE_MS 5000
#define SLOW_LOOKUP_MS 2500

void walk_progress_visit(struct attempt *a, int result, const char *detail, struct bytes denial_id,
                         const struct harvested *g)
{
    uint64_t took_us = uv_hrtime() / 1000 - a->started_us;
    struct walk *w = a->walk;
    struct enf_visit v = {.stage = stage_of(w)->name,
                          .node = member_of(a)->node,
                          .stage_number = w->stage,
                          .slot = member_of(a)->slot,
                          .result = result,
                          .detail = detail,
                          .retry_after_ms = a->retry_after_ms,
                          .milliseconds = (double)took_us / 1000.0};
    a->retry_after_ms = 0;
    report_add(&w->report, &v, denial_id, g);
}

/* The node was never asked, so the visit took none of its time. */
void walk_progress_no_evidence(struct attempt *a)
{
    a->started_us = uv_hrtime() / 1000;
    walk_progress_visit(a, ERR_CLOSED, "the workload's own evidence was not ready", BYTES_NONE, NULL);
}

void walk_progress_waiting(const struct walk *w, const char *name, const char *news, const char *more)
{
    char text[ERR_TEXT_MAX + 64];
    snprintf(text, sizeof(text), "%s%s", news, more);
    if (w->in.notices != NULL)
        notices_add(w->in.notices,
                    &(struct enf_notice){.severity = ENF_NOTE, .what = "waiting", .name = name, .text = text});
}

/* The visits' times leave out the wait for evidence and for lookups, so this explains a slow walk. */
void walk_progress_own_delays(const struct walk *w)
{
    char span[32];
    snprintf(span, sizeof(span), "%llu s", (unsigned long long)(w->plan.quoted_ms / 1000));
    if (w->plan.quoted_ms >= SLOW_EVIDENCE_MS)
        walk_progress_waiting(w, "attester", "this workload's attester took ", span);
    if (w->plan.lookup_ms >= SLOW_LOOKUP_MS)
        walk_progress_waiting(w, "network", "the lookup of a node's name was slow", "; check this host's name servers");
}

/* The lookup of a name is this host's own delay, and so no part of the visit's time. */
void walk_progress_lookup(struct attempt *a)
{
    struct plan *plan = &a->walk->plan;
    const uint64_t known_ms = plan->members[a->member].lookup_ms;
    const uint64_t ms = a->client != NULL ? client_lookup_ms(a->client) : 0;
    if (ms <= known_ms)
        return;

    a->started_us = min_u64(a->started_us + (ms - known_ms) * 1000, uv_hrtime() / 1000);
    plan_lookup(plan, a->member, ms);
}
