/* survey_clock: the majority of the nodes decides which of two clocks is the suspect. */
#include "orchestrator/admin/commands/status/survey_clock.h"
#include "common/base/clock.h"
#include <inttypes.h>
#include <stdio.h>

#define NODE_IS_WRONG "most nodes agree with this machine, so correct that node's clock"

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

/* With a large difference, the node's certificate or the login fails before the node can tell its time. */
static bool describe_silent(const struct survey *s, const struct survey_node *n, char ret_text[SURVEY_CLOCK_TEXT_MAX])
{
    const int code = s->remote->nodes[n - s->nodes]->err.code;
    if ((!n->clocks_differ && code != ERR_CLOCK && code != ERR_EXPIRED) || !is_shown_by_most(s, s->now_ms))
        return false;

    (void)snprintf(ret_text, SURVEY_CLOCK_TEXT_MAX, "the clock of %s differs from this machine's: %s", n->entry->name,
                   NODE_IS_WRONG);
    return true;
}

bool survey_clock_describe(const struct survey *s, const struct survey_node *n, char ret_text[SURVEY_CLOCK_TEXT_MAX])
{
    if (n->view == NULL)
        return describe_silent(s, n, ret_text);
    if (distance_ms(n->view->view.time_ms, s->now_ms) <= CLOCK_SKEW_MS)
        return false;

    const uint64_t time_ms = n->view->view.time_ms;
    const char *advice = "correct the one that is wrong";
    if (is_shown_by_most(s, time_ms))
        advice = "most nodes agree with it, so check this machine's clock first";
    else if (is_shown_by_most(s, s->now_ms))
        advice = NODE_IS_WRONG;

    (void)snprintf(ret_text, SURVEY_CLOCK_TEXT_MAX, "the clock of %s is %" PRIu64 " s %s this machine's: %s",
                   n->entry->name, distance_ms(time_ms, s->now_ms) / 1000, time_ms > s->now_ms ? "ahead of" : "behind",
                   advice);
    return true;
}
