/* survey_clock: the majority of the nodes decides which of two clocks is the suspect. */
#include "orchestrator/admin/commands/status/survey_clock.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/documents/lifetime.h"
#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/commands/status/health_report.h"
#include <inttypes.h>

#define NODE_IS_WRONG "most nodes agree with this machine, so correct that node's clock, and wait five minutes"

static uint64_t distance_ms(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms > b_ms ? a_ms - b_ms : b_ms - a_ms;
}

static bool is_shown_by_most(const struct survey *s, uint64_t time_ms)
{
    size_t count = 0;
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        count += n->view != NULL && distance_ms(n->view->view.time_ms, time_ms) <= CLOCK_SKEW_MS;
    return 2 * count > s->node_count;
}

/* With a large difference, the login fails before the node can tell its time. An invalid certificate can have other
 * causes, and has a finding already. */
static void find_in_silence(struct survey *s, const struct survey_node *n)
{
    const bool differs = !n->clocks_differ && (n->first_error == ERR_CLOCK || n->first_error == ERR_EXPIRED);
    if (differs && is_shown_by_most(s, s->now_ms))
        findings_add(s, FINDING_CLOCK_DIFFERENT, n, "%s has a clock that differs from this machine's: " NODE_IS_WRONG,
                     n->entry->name);
}

/* Two clocks that are each off by more than half of the limit may refuse each other. */
static void find_drift(struct survey *s, const struct survey_node *n)
{
    const uint64_t time_ms = n->view->view.time_ms;
    if (distance_ms(time_ms, s->now_ms) > CLOCK_SKEW_MS / 2)
        findings_add(s, FINDING_CLOCK_DRIFTING, n,
                     "%s has a clock that is more than %u seconds %s this machine's, and the nodes accept %u: "
                     "synchronise both clocks",
                     n->entry->name, CLOCK_SKEW_MS / 2000u, time_ms > s->now_ms ? "ahead of" : "behind",
                     CLOCK_SKEW_MS / 1000u);
}

/* The difference is rounded to minutes, so that nodes with the same time share a line. */
static void find_difference(struct survey *s, const struct survey_node *n)
{
    const uint64_t time_ms = n->view->view.time_ms, difference_ms = distance_ms(time_ms, s->now_ms);
    const char *advice = "this machine cannot tell which is wrong, so compare both with a clock that you trust";
    if (is_shown_by_most(s, time_ms))
        advice = "most nodes have that time, so either this machine's clock is wrong or all of theirs are; compare "
                 "them with a clock that you trust";
    else if (is_shown_by_most(s, s->now_ms))
        advice = NODE_IS_WRONG;

    findings_add(s, FINDING_CLOCK_DIFFERENT, n, "%s has a clock that is %" PRIu64 " minutes %s this machine's: %s",
                 n->entry->name, (difference_ms + MINUTE_MS / 2) / MINUTE_MS,
                 time_ms > s->now_ms ? "ahead of" : "behind", advice);
}

/* A node that has seen its own clock jump needs no comparison. */
void survey_clock_find(struct survey *s, const struct survey_node *n)
{
    if (n->view == NULL)
        find_in_silence(s, n);
    else if (n->status != NULL && health_report_counter(&n->status->status, "clock_jumped") != 0)
        findings_add(s, FINDING_CLOCK_JUMPED, n,
                     "%s has a clock that jumped in the last five minutes: correct it, or wait if it is right now",
                     n->entry->name);
    else if (distance_ms(n->view->view.time_ms, s->now_ms) > CLOCK_SKEW_MS)
        find_difference(s, n);
    else
        find_drift(s, n);
}

void survey_clock_find_documents(struct survey *s)
{
    const uint64_t latest_ms = s->now_ms + CLOCK_SKEW_MS;
    const bool was_reset = s->status != NULL && s->status->status.clock_resets != 0;
    if (!was_reset || s->status->issued_ms > latest_ms || !is_shown_by_most(s, s->now_ms))
        return;

    for (size_t i = 0; i < s->status->status.document_count; i++) {
        const struct status_entry *e = &s->status->status.documents[i];
        const struct document *d = shelf_find(s->remote->shelf, e->type, bytes_str(e->name));
        if (d == NULL || d->issued_ms <= latest_ms)
            continue;

        if (e->type != DOCUMENT_POLICY || change_draft_policy_is_due(s->remote->shelf, d, s->now_ms, lifetime_of(d))) {
            findings_add(s, FINDING_DOCUMENT_DATED_AHEAD, NULL,
                         "a clock that was ahead has dated the %s%s%s; run `enfilade plan --renew --sign`",
                         document_type_name(e->type), e->name[0] != '\0' ? " " : "", e->name);
            return;
        }
    }
}
