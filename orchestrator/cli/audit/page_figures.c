/* page_figures: the walks counted: in all, along a time line, by week, and by the reason of their denials. */
#include "orchestrator/cli/audit/page.h"
#include <inttypes.h>

#define COLUMNS_MAX 120u
#define WEEK_MS (7 * DAY_MS)
#define MONDAY_MS (3 * DAY_MS) /* added to a time, it counts from a Monday */
#define WEEKS_OPEN 8u
#define CODES_MAX 256u

struct tally {
    uint64_t count[OUTCOME_COUNT], all;
};

static uint64_t began_ms(const struct passage *p)
{
    return p->events[0]->time_ms;
}

static void tally_add(struct tally *t, const struct passage *p)
{
    t->count[p->outcome]++;
    t->all++;
}

static void cell(struct buf *out, uint64_t n)
{
    buf_str(out, "<td class=\"n\">");
    page_number(out, n);
    buf_str(out, "</td>");
}

/* side: "width" or "height"; `most` fills it. */
static void bars(struct buf *out, const struct tally *t, const char *side, uint64_t most)
{
    for (enum outcome o = 0; o < OUTCOME_COUNT; o++)
        if (t->count[o] > 0)
            buf_printf(out, "<i class=\"%s\" style=\"%s:%.2f%%\"></i>", chronicle_outcome_name(o), side,
                       100.0 * (double)t->count[o] / (double)most);
}

static void totals(const struct chronicle *c, struct buf *out)
{
    struct tally t = {0};
    for (size_t i = 0; i < c->passage_count; i++)
        tally_add(&t, &c->passages[i]);
    buf_str(out, "<div class=\"totals\"><p><b>");
    page_number(out, t.all);
    buf_printf(out, "</b> walk%s</p>", t.all == 1 ? "" : "s");
    for (enum outcome o = 0; o < OUTCOME_COUNT; o++) {
        buf_printf(out, "<p><b class=\"%s\">", t.count[o] > 0 ? chronicle_outcome_name(o) : "dim");
        page_number(out, t.count[o]);
        buf_printf(out, "</b> %s</p>", chronicle_outcome_name(o));
    }
    buf_str(out, "</div>\n");
}

/* ---- the time line */

static const struct step {
    uint64_t ms;
    const char *name;
} steps[] = {{1000, "second"},         {10000, "10 seconds"},     {60000, "minute"}, {600000, "10 minutes"},
             {3600000, "hour"},        {DAY_MS / 4, "6 hours"},   {DAY_MS, "day"},   {WEEK_MS, "week"},
             {4 * WEEK_MS, "4 weeks"}, {52 * WEEK_MS, "52 weeks"}};

static uint64_t slot_of(uint64_t ms, uint64_t step_ms)
{
    return (ms + MONDAY_MS) / step_ms;
}

static uint64_t slot_begin(uint64_t slot, uint64_t step_ms)
{
    return slot * step_ms > MONDAY_MS ? slot * step_ms - MONDAY_MS : 0;
}

static void time_line(const struct chronicle *c, struct buf *out)
{
    uint64_t from_ms = began_ms(&c->passages[c->passage_count - 1]), to_ms = began_ms(c->passages), most = 1;
    const struct step *step = steps;
    struct tally column[COLUMNS_MAX] = {0};
    while (step + 1 < steps + sizeof(steps) / sizeof(steps[0]) &&
           slot_of(to_ms, step->ms) - slot_of(from_ms, step->ms) >= COLUMNS_MAX)
        step++;
    uint64_t last = slot_of(to_ms, step->ms), count = last - slot_of(from_ms, step->ms) + 1;
    count = count < COLUMNS_MAX / 4 ? COLUMNS_MAX / 4 : count > COLUMNS_MAX ? COLUMNS_MAX : count;
    enum page_time form = step->ms < DAY_MS ? PAGE_MOMENT : PAGE_DAY;
    for (const struct passage *p = c->passages; p < c->passages + c->passage_count; p++) {
        uint64_t back = last - slot_of(began_ms(p), step->ms);
        if (back >= count)
            break;
        tally_add(&column[back], p);
        most = column[back].all > most ? column[back].all : most;
    }
    buf_printf(out, "<h2 id=\"time\">Time line</h2>\n<p class=\"dim\">Walks per %s; the tallest column has ",
               step->name);
    page_number(out, most);
    buf_str(out, ".</p>\n<div class=\"columns\">");
    for (uint64_t back = count; back-- > 0;) {
        const struct tally *t = &column[back];
        buf_str(out, "<div title=\"");
        page_time(out, form, slot_begin(last - back, step->ms));
        buf_printf(out, ": %" PRIu64 " granted, %" PRIu64 " refused, %" PRIu64 " unfinished\">",
                   t->count[OUTCOME_GRANTED], t->count[OUTCOME_REFUSED], t->count[OUTCOME_UNFINISHED]);
        bars(out, t, "height", most);
        buf_str(out, "</div>");
    }
    buf_str(out, "</div>\n<p class=\"axis\">");
    for (uint64_t part = 0; part <= 2; part++) {
        buf_str(out, "<span>");
        page_time(out, form, slot_begin(last - (count - 1) * (2 - part) / 2, step->ms));
        buf_str(out, "</span>");
    }
    buf_str(out, "</p>\n");
}

/* ---- weeks */

/* Of the week that passage `first` lies in, from there on. */
static struct tally week_from(const struct chronicle *c, size_t first)
{
    struct tally t = {0};
    uint64_t week = slot_of(began_ms(&c->passages[first]), WEEK_MS);
    for (size_t i = first; i < c->passage_count && slot_of(began_ms(&c->passages[i]), WEEK_MS) == week; i++)
        tally_add(&t, &c->passages[i]);
    return t;
}

static void weeks(const struct chronicle *c, struct buf *out)
{
    static const char head[] = "<table class=\"weeks\"><tr><th>week</th><th>from</th><th class=\"n\">granted</th>"
                               "<th class=\"n\">refused</th><th class=\"n\">unfinished</th><th></th></tr>\n";
    uint64_t most = 1;
    size_t count = 0;
    struct tally t = {0};
    for (size_t i = 0; i < c->passage_count; i += t.all) {
        t = week_from(c, i);
        most = t.all > most ? t.all : most;
    }
    buf_printf(out, "<section><h2 id=\"weeks\">By week</h2>\n%s", head);
    for (size_t i = 0; i < c->passage_count; i += t.all) {
        uint64_t monday_ms = slot_begin(slot_of(began_ms(&c->passages[i]), WEEK_MS), WEEK_MS);
        t = week_from(c, i);
        if (count++ == WEEKS_OPEN)
            buf_printf(out, "</table><details><summary>earlier weeks</summary>%s", head);
        buf_str(out, "<tr><td>");
        page_time(out, PAGE_WEEK, monday_ms);
        buf_str(out, "</td><td>");
        page_time(out, PAGE_DAY, monday_ms);
        buf_str(out, "</td>");
        for (enum outcome o = 0; o < OUTCOME_COUNT; o++)
            cell(out, t.count[o]);
        buf_str(out, "<td><div class=\"bar\">");
        bars(out, &t, "width", most);
        buf_str(out, "</div></td></tr>\n");
    }
    buf_printf(out, "</table>%s</section>\n", count > WEEKS_OPEN ? "</details>" : "");
}

/* ---- reasons */

struct reason {
    uint64_t count, last_ms;
};

static void count_reasons(const struct chronicle *c, struct reason ret[CODES_MAX])
{
    for (const struct passage *p = c->passages; p < c->passages + c->passage_count; p++)
        for (size_t i = 0; i < p->event_count; i++) {
            const struct event *e = p->events[i];
            struct reason *r = &ret[e->code < CODES_MAX ? e->code : err_wire(ERR_INTERNAL)];
            if (e->type != ENTRY_DENY)
                continue;
            r->count = r->count + e->count >= r->count ? r->count + e->count : UINT64_MAX;
            r->last_ms = e->time_ms > r->last_ms ? e->time_ms : r->last_ms;
        }
}

static void reasons(const struct chronicle *c, struct buf *out)
{
    struct reason all[CODES_MAX] = {0};
    count_reasons(c, all);
    buf_str(out, "<section><h2 id=\"denials\">Denials</h2>\n");
    for (bool is_first = true;; is_first = false) {
        unsigned top = 0;
        for (unsigned code = 1; code < CODES_MAX; code++)
            top = all[code].count > all[top].count ? code : top;
        if (all[top].count == 0) {
            buf_printf(out, "%s</section>\n", is_first ? "<p class=\"dim\">None.</p>" : "</table>");
            return;
        }
        if (is_first)
            buf_str(out, "<table><tr><th class=\"n\">times</th><th>code</th><th>meaning</th><th>last</th></tr>\n");
        buf_str(out, "<tr>");
        cell(out, all[top].count);
        buf_printf(out, "<td class=\"bad\">%s</td><td class=\"words\">", err_name(err_from_wire(top)));
        page_text(out, err_advice_text(err_from_wire(top)));
        buf_str(out, "</td><td>");
        page_time(out, PAGE_DAY, all[top].last_ms);
        buf_str(out, "</td></tr>\n");
        all[top].count = 0;
    }
}

void page_figures(const struct chronicle *c, struct buf *out)
{
    totals(c, out);
    if (c->passage_count > 0)
        time_line(c, out);
    buf_str(out, "<div class=\"pair\">");
    if (c->passage_count > 0)
        weeks(c, out);
    reasons(c, out);
    buf_str(out, "</div>\n");
}
