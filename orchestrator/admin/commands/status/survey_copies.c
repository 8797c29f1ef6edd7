/* survey_copies: compares what the nodes report about their copies of each log.
 *
 * A copy counts unless another node has something that it lacks. So names that are lost everywhere, erased or kept
 * local cause no warning, because nobody could act on it. */
#include "orchestrator/admin/commands/status/survey_copies.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "proto/salts_get.h"
#include <stdlib.h>

#define LACKING_SHOWN 8u

struct report {
    const struct msg_log_copy *copy;
    const char *holder;
};

struct log_reports {
    const struct report *first, *end;
    uint64_t longest; /* 0 for a current log, whose mirrors have their own findings */
};

static int by_log(const void *a, const void *b)
{
    const struct report *x = a, *y = b;
    const int order = bytes_compare(x->copy->node, y->copy->node);
    return order != 0 ? order : strcmp(x->holder, y->holder);
}

static bool lacks_entries(const struct log_reports *log, const struct msg_log_copy *c)
{
    return c->size < log->longest;
}

/* A node that misses fewer names in a range that includes all of this copy's gaps must have one that it lacks. */
static bool lacks_names(const struct log_reports *log, const struct msg_log_copy *c)
{
    for (const struct report *r = log->first; r < log->end; r++) {
        const struct msg_log_copy *other = r->copy;
        const bool includes_gaps = other->from <= max_u64(c->from, c->gap) && other->to >= c->to;
        if (other->keeps_names != 0 && includes_gaps && other->missing < c->missing)
            return true;
    }
    return c->is_late != 0 || lacks_entries(log, c);
}

/* Returns true if it has warned. */
static bool find_too_few(struct survey *s, const struct log_reports *log, bool is_about_names)
{
    CLEANUP(buf_done) struct buf lacking = {.max = FINDING_MAX};
    size_t holder_count = 0, lacking_count = 0;
    for (const struct report *r = log->first; r < log->end; r++) {
        if (is_about_names && r->copy->keeps_names == 0)
            continue;

        holder_count++;
        const bool lacks = is_about_names ? lacks_names(log, r->copy) : lacks_entries(log, r->copy);
        if (lacks && lacking_count++ < LACKING_SHOWN)
            buf_printf(&lacking, "%s%s", lacking.len > 0 ? ", " : "", r->holder);
    }

    const size_t whole_count = holder_count - lacking_count, wanted = min_size(holder_count, NAMES_COPIES);
    if (whole_count >= wanted)
        return false;

    findings_add(s, FINDING_LOG_COPIES_TOO_FEW, NULL,
                 "%s of %.*s %s complete on only %zu of the %zu nodes that should have a copy, and not on %s. Restore "
                 "or replace no further node until the copies have arrived. If this lasts, check those nodes' "
                 "connections and the space in their stores",
                 is_about_names ? "the names in the log" : "the log", PRINTF_BYTES(log->first->copy->node),
                 is_about_names ? "are" : "is", whole_count, wanted, buf_cstr(&lacking));
    return true;
}

static void judge(struct survey *s, struct log_reports log)
{
    bool is_current = false;
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        is_current |= bytes_is(log.first->copy->node, n->entry->name);
    for (const struct report *r = log.first; r < log.end && !is_current; r++)
        log.longest = max_u64(log.longest, r->copy->size);

    if (!find_too_few(s, &log, false))
        (void)find_too_few(s, &log, true);
}

void survey_copies_find(struct survey *s)
{
    struct report *all = alloc_zeroed(1, sizeof(*all));
    size_t count = 0;
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        if (n->health == NULL || n->state == SURVEY_REVOKED)
            continue;

        all = alloc_resize(all, count + n->health->health.copies.count + 1, sizeof(*all));
        for (size_t i = 0; i < n->health->health.copies.count; i++)
            all[count++] = (struct report){&n->health->health.copies.at[i], n->entry->name};
    }

    qsort(all, count, sizeof(*all), by_log);
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && bytes_equal(all[end].copy->node, all[first].copy->node))
            end++;
        judge(s, (struct log_reports){all + first, all + end, 0});
    }
    free(all);
}
