/* html_stats: renders the numbers of walks in total, by secret and caller, over time, by week, and by denial code. */
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "orchestrator/admin/commands/audit/html.h"
#include <inttypes.h>
#include <string.h>

#define WEEKS_OPEN 8u

static void cell(struct buf *out, uint64_t n)
{
    buf_str(out, "<td class=\"n\">");
    html_number(out, n);
    buf_str(out, "</td>");
}

/* `side` is "width" or "height". A count of `most` fills it. */
static void bars(struct buf *out, const struct outcome_counts *t, const char *side, uint64_t most)
{
    for (enum outcome o = 0; o < OUTCOME_COUNT; o++)
        if (t->count[o] > 0)
            buf_printf(out, "<i class=\"%s\" style=\"%s:%.2f%%\"></i>", walk_end_outcome_name(o), side,
                       100.0 * (double)t->count[o] / (double)most);
}

static void totals(const struct walk_history *c, struct buf *out)
{
    const struct outcome_counts t = c->stats.total;
    buf_str(out, "<div class=\"totals\"><p><b>");
    html_number(out, t.all);
    buf_printf(out, "</b> walk%s</p>", t.all == 1 ? "" : "s");
    for (enum outcome o = 0; o < OUTCOME_COUNT; o++) {
        buf_printf(out, "<p><b class=\"%s\">", t.count[o] > 0 ? walk_end_outcome_name(o) : "dim");
        html_number(out, t.count[o]);
        buf_printf(out, "</b> %s</p>", walk_end_outcome_name(o));
    }
    buf_str(out, "</div>\n");
}

static void totals_by_name(const struct walk_totals *t, struct buf *out)
{
    buf_str(out, "<table class=\"counts\"><tr><th>secret</th><th>workload or subject</th><th class=\"n\">granted</th>"
                 "<th class=\"n\">refused</th><th class=\"n\">unfinished</th></tr>\n");
    for (const struct walk_total *row = t->at; row != NULL && row < t->at + t->count; row++) {
        buf_str(out, "<tr><td>");
        html_text(out, row->secret);
        buf_str(out, "</td><td>");
        html_text(out, row->caller);
        buf_str(out, "</td>");
        for (enum outcome o = 0; o < OUTCOME_COUNT; o++)
            cell(out, row->count[o]);
        buf_str(out, "</tr>\n");
    }
    buf_str(out, "</table>\n");
}

/* ---- the timeline */

static void timeline(const struct walk_history *c, struct buf *out)
{
    uint64_t from_ms = c->stats.from_ms, to_ms = c->stats.to_ms, most = 1;
    const struct time_step *step = walk_history_steps;
    struct outcome_counts column[COLUMNS_MAX] = {0};

    /* Choose the finest resolution at which all walks fit into the columns. */
    while (step + 1 < walk_history_steps + TIME_STEP_COUNT &&
           walk_history_slot(to_ms, step->ms) - walk_history_slot(from_ms, step->ms) >= COLUMNS_MAX)
        step++;
    uint64_t last = walk_history_slot(to_ms, step->ms), count = last - walk_history_slot(from_ms, step->ms) + 1;
    count = min_u64(max_u64(count, COLUMNS_MAX / 4), COLUMNS_MAX);
    enum html_time form = step->ms < DAY_MS ? HTML_DATE_TIME : HTML_DAY;

    for (uint64_t back = 0; back < count; back++) {
        column[back] = walk_history_counts_at(c->stats.column[step - walk_history_steps], COLUMNS_MAX, last - back);
        most = max_u64(most, column[back].all);
    }

    buf_printf(out, "<h2 id=\"time\">Timeline</h2>\n<p class=\"dim\">Walks per %s; the tallest column has ",
               step->name);
    html_number(out, most);
    buf_str(out, ".</p>\n<div class=\"columns\">");

    for (uint64_t back = count; back-- > 0;) {
        const struct outcome_counts *t = &column[back];
        buf_str(out, "<div title=\"");
        html_time(out, form, walk_history_slot_begin(last - back, step->ms));
        buf_printf(out, ": %" PRIu64 " granted, %" PRIu64 " refused, %" PRIu64 " unfinished\">",
                   t->count[OUTCOME_GRANTED], t->count[OUTCOME_REFUSED], t->count[OUTCOME_UNFINISHED]);
        bars(out, t, "height", most);
        buf_str(out, "</div>");
    }

    buf_str(out, "</div>\n<p class=\"axis\">");
    for (uint64_t part = 0; part <= 2; part++) {
        buf_str(out, "<span>");
        html_time(out, form, walk_history_slot_begin(last - (count - 1) * (2 - part) / 2, step->ms));
        buf_str(out, "</span>");
    }
    buf_str(out, "</p>\n");
}

/* ---- weeks */

static void weeks(const struct walk_history *c, struct buf *out)
{
    static const char head[] = "<table class=\"weeks\"><tr><th>week</th><th>from</th><th class=\"n\">granted</th>"
                               "<th class=\"n\">refused</th><th class=\"n\">unfinished</th><th></th></tr>\n";
    uint64_t most = 1;
    size_t count = 0;
    const uint64_t last = walk_history_slot(c->stats.to_ms, WEEK_MS);
    for (size_t i = 0; i < WEEKS_MAX; i++)
        most = max_u64(most, c->stats.week[i].all);

    buf_printf(out, "<section><h2 id=\"weeks\">By week</h2>\n%s", head);
    for (uint64_t back = 0; back < WEEKS_MAX && back <= last; back++) {
        const struct outcome_counts t = walk_history_counts_at(c->stats.week, WEEKS_MAX, last - back);
        uint64_t monday_ms = walk_history_slot_begin(t.slot, WEEK_MS);
        if (t.all == 0)
            continue;
        if (count == WEEKS_OPEN)
            buf_printf(out, "</table><details><summary>earlier weeks</summary>%s", head);
        count++;

        buf_str(out, "<tr><td>");
        html_time(out, HTML_WEEK, monday_ms);
        buf_str(out, "</td><td>");
        html_time(out, HTML_DAY, monday_ms);
        buf_str(out, "</td>");
        for (enum outcome o = 0; o < OUTCOME_COUNT; o++)
            cell(out, t.count[o]);
        buf_str(out, "<td><div class=\"bar\">");
        bars(out, &t, "width", most);
        buf_str(out, "</div></td></tr>\n");
    }

    buf_printf(out, "</table>%s</section>\n", count > WEEKS_OPEN ? "</details>" : "");
}

/* A member logs the code `approvals` also if the request had all its approvals when its workload left. */
const char *html_denial_words(uint64_t wire_code)
{
    const int code = err_from_wire((unsigned)wire_code);
    return code == ERR_APPROVALS ? "a request lacked approvals, expired or was cancelled" : err_advice_text(code);
}

/* ---- reasons */

static void reasons(const struct walk_history *c, struct buf *out)
{
    struct denial_stats all[CODES_MAX];
    memcpy(all, c->stats.reason, sizeof(all));
    buf_str(out, "<section><h2 id=\"denials\">Denials</h2>\n");

    /* Each round prints the most frequent code that is left. */
    for (bool is_first = true;; is_first = false) {
        unsigned top = 0;
        for (unsigned code = 1; code < CODES_MAX; code++)
            if (all[code].count > all[top].count)
                top = code;
        if (all[top].count == 0) {
            buf_printf(out, "%s</section>\n", is_first ? "<p class=\"dim\">None.</p>" : "</table>");
            return;
        }

        if (is_first)
            buf_str(out, "<table><tr><th class=\"n\">entries</th><th>code</th><th>meaning</th><th>last</th></tr>\n");
        buf_str(out, "<tr>");
        cell(out, all[top].count);
        buf_printf(out, "<td class=\"bad\">%s</td><td class=\"words\">", err_name(err_from_wire(top)));
        html_text(out, html_denial_words(top));
        buf_str(out, "</td><td>");
        html_time(out, HTML_DAY, all[top].last_ms);
        buf_str(out, "</td></tr>\n");
        all[top].count = 0;
    }
}

void html_stats(const struct walk_history *c, struct buf *out)
{
    totals(c, out);
    if (c->walk_record_count > 0) {
        totals_by_name(&c->totals, out);
        timeline(c, out);
    }
    buf_str(out, "<div class=\"pair\">");
    if (c->walk_record_count > 0)
        weeks(c, out);
    reasons(c, out);
    buf_str(out, "</div>\n");
}
