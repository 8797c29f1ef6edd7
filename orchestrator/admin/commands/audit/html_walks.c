/* html_walks: renders the list of walks, newest first, in one collapsible section per day.
 *
 * The filters work with CSS alone. Each row has a class for each of its values ("d3" for device number 3), and a
 * selected option hides all rows that lack its class. */
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "common/ledger/entry.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/audit/html.h"
#include "orchestrator/admin/ledger/row_parts.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define CHOICES_MAX 64u  /* per filter, because a browser tests every rule on every row */
#define SECTION_MAX 200u /* rows */
#define OPEN_ROWS 20u    /* sections start open until this many rows are shown */
#define UNKNOWN "not known"

enum kind { KIND_OUTCOME, KIND_DEVICE, KIND_SECRET, KIND_OPERATION, KIND_USE, KIND_COUNT };
static const struct {
    const char *name;
    char letter;
} kinds[KIND_COUNT] = {{"outcome", 'r'}, {"device", 'd'}, {"secret", 's'}, {"operation", 'o'}, {"use", 'u'}};

struct choice {
    const char *name;
    size_t count;
};
struct listing {
    const struct walk_history *walks;
    size_t count; /* of the listed walks */
    struct choice choice[KIND_COUNT][CHOICES_MAX];
    size_t choice_count[KIND_COUNT];
    bool is_cut; /* there are more names than choices */
    struct buf *out;
};

/* ---- choices */

static const char *name_of(const struct walk_record *p, enum kind kind)
{
    const char *const names[KIND_COUNT] = {walk_end_outcome_name(p->outcome), walk_history_caller(p), p->secret,
                                           p->operation, walk_history_use_name(p)};
    return names[kind] != NULL ? names[kind] : UNKNOWN;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct choice *)a)->name, ((const struct choice *)b)->name);
}

static int by_count(const void *a, const void *b)
{
    const struct choice *x = a, *y = b;
    if (x->count != y->count)
        return x->count > y->count ? -1 : 1;
    return by_name(a, b);
}

/* Selects the most frequent names and sorts them alphabetically. `all` has space for l->count items. */
static void find_choices(struct listing *l, enum kind kind, struct choice *all)
{
    size_t count = 0;
    for (size_t i = 0; i < l->count; i++)
        all[i] = (struct choice){name_of(&l->walks->walk_records[i], kind), 1};
    qsort(all, l->count, sizeof(*all), by_name);

    for (size_t i = 0; i < l->count; i++) {
        if (count > 0 && by_name(&all[count - 1], &all[i]) == 0)
            all[count - 1].count++;
        else
            all[count++] = all[i];
    }

    qsort(all, count, sizeof(*all), by_count);
    l->is_cut = l->is_cut || count > CHOICES_MAX;
    l->choice_count[kind] = min_size(count, CHOICES_MAX);
    qsort(all, l->choice_count[kind], sizeof(*all), by_name);
    memcpy(l->choice[kind], all, l->choice_count[kind] * sizeof(*all));
}

static void put_choices(const struct listing *l)
{
    struct buf *out = l->out;
    buf_str(out, "<style>");
    for (enum kind k = 0; k < KIND_COUNT; k++)
        for (size_t i = 0; i < l->choice_count[k]; i++)
            buf_printf(out, ".choices:has(#%c%zu:checked)+.list .w:not(.%c%zu){display:none}\n", kinds[k].letter, i,
                       kinds[k].letter, i);

    buf_str(out, "</style><section><div class=\"choices\">");
    for (enum kind k = 0; k < KIND_COUNT; k++) {
        buf_printf(out, "<label>%s <select id=\"%s\"><option>all</option>", kinds[k].name, kinds[k].name);
        for (size_t i = 0; i < l->choice_count[k]; i++) {
            buf_printf(out, "<option id=\"%c%zu\">", kinds[k].letter, i);
            html_text(out, l->choice[k][i].name);
            buf_str(out, " (");
            html_number(out, l->choice[k][i].count);
            buf_str(out, ")</option>");
        }
        buf_str(out, "</select></label>\n");
    }

    if (l->is_cut)
        buf_printf(out, "<span class=\"dim\">Only the %u most frequent values are offered.</span>", CHOICES_MAX);
    buf_str(out, "</div>\n");
}

static void put_classes(const struct listing *l, const struct walk_record *p)
{
    buf_str(l->out, " class=\"w");
    for (enum kind k = 0; k < KIND_COUNT; k++) {
        const struct choice key = {name_of(p, k), 0};
        const struct choice *found = bsearch(&key, l->choice[k], l->choice_count[k], sizeof(key), by_name);
        if (found != NULL)
            buf_printf(l->out, " %c%td", kinds[k].letter, found - l->choice[k]);
    }
    buf_str(l->out, "\"");
}

/* ---- one walk */

static void put_name(struct buf *out, const char *name)
{
    buf_str(out, name != NULL ? "<td>" : "<td class=\"dim\">" UNKNOWN);
    html_text(out, name);
    buf_str(out, "</td>");
}

static void put_secret(const struct walk_record *p, struct buf *out)
{
    buf_str(out, p->secret != NULL ? "<td>" : "<td class=\"dim\">" UNKNOWN);
    html_text(out, p->secret);
    if (p->version != 0)
        buf_printf(out, "<br><small>version %" PRIu64 "</small>", p->version);
    buf_str(out, "</td>");
}

static void put_quote(struct buf *out, const char *before, const char *message)
{
    if (message == NULL)
        return;
    buf_printf(out, "%s<q><bdi>", before);
    html_text(out, message);
    buf_str(out, "</bdi></q>");
}

static const char *denial_lead(const struct walk_record *p)
{
    if (p->outcome != OUTCOME_GRANTED)
        return "";
    if (p->denial->time_ms > p->ended_ms)
        return "Logged after the release by ";

    for (size_t i = 0; i < p->event_count; i++)
        if (p->events[i]->type == ENTRY_GRANT && p->events[i]->node == p->denial->node)
            return "Also logged by ";
    return "Other members were used instead of ";
}

static void put_denial(const struct walk_history *c, const struct walk_record *p, struct buf *out)
{
    const struct log_event *e = p->denial;
    buf_printf(out, "<p>%s%s: <bdi>", denial_lead(p), walk_history_node(c, e));
    html_text(out, p->message != NULL ? p->message : html_denial_words(e->code));
    buf_str(out, "</bdi>");
    if (e->count > 1)
        buf_printf(out, " (%" PRIu64 " requests, counted together)", e->count);
    buf_str(out, "</p>");
}

static void put_approvers(const struct walk_record *p, struct buf *out)
{
    buf_str(out, "<p>");
    put_quote(out, "Reason given: ", p->reason);
    for (const struct walk_approver *a = p->approvers; a != NULL; a = a->next) {
        buf_printf(out, "%s%s by <b>", a != p->approvers || p->reason != NULL ? "; " : "", walk_history_answer(a));
        html_text(out, a->name);
        buf_printf(out, "</b>%s%s", walk_history_lateness(p, a), walk_history_revocation(a));
        if (walk_history_is_uncounted(p, a))
            buf_str(out, " (not counted)");
        if (a->is_invalid)
            buf_str(out, " <b class=\"bad\">INVALID SIGNATURE</b>");
        else if (!a->is_checked)
            buf_str(out, " <span class=\"dim\">(reported by the node, not verified)</span>");
        put_quote(out, " ", a->comment);
        if (a->signed_ms != 0) {
            buf_str(out, " <small>signed at ");
            html_time(out, HTML_DATE_TIME, a->signed_ms);
            buf_printf(out, " for the id %s</small>", a->id);
        }
    }
    buf_str(out, "</p>");
}

static void put_build(const struct walk_build *b, struct buf *out)
{
    buf_str(out, b->version > 0 ? "<p>Admitted as build <b>" : "<p>Admitted by a signed <b>PCR 11");
    html_text(out, b->name);
    if (b->version > 0)
        buf_printf(out, "@%" PRIu64, b->version);
    buf_str(out, "</b> <code>");
    buf_hex(out, BYTES(b->hash, 8));
    buf_str(out, "</code></p>");
}

static void put_input(const struct walk_record *p, struct buf *out)
{
    const bool is_granted = p->outcome == OUTCOME_GRANTED;
    if (p->has_false_input)
        buf_str(
            out,
            "<p class=\"bad\"><b>FALSE INPUT</b>: the input that a node has stored does not match its log entry.</p>");
    if (!p->has_input && p->envelope != NULL && p->envelope->envelope.key.use != KEY_USE_NONE)
        buf_printf(out, "<p>The envelope names a key to <b>%s</b> with. Its input is not known.</p>",
                   context_use_name(p->envelope->envelope.key.use));

    if (p->input.use == KEY_USE_NONE)
        return;
    if (p->input.use == KEY_USE_SIGN)
        buf_printf(out, "<p><b>%s</b> the digest <code>", is_granted ? "Signed" : "Asked to sign");
    else
        buf_printf(out, "<p><b>%s</b> with the sender's key <code>", is_granted ? "Decrypted" : "Asked to decrypt");
    buf_hex(out, row_parts_input_bytes(&p->input));
    buf_str(out, "</code></p>");
}

static void put_entries(const struct walk_history *c, const struct walk_record *p, struct buf *out)
{
    buf_str(out, "<small>");
    if (p->events[0]->has_walk) {
        buf_str(out, "<code>");
        buf_hex(out, BYTES_OF(p->events[0]->walk_id));
        buf_str(out, "</code> ");
    }

    for (size_t i = 0; i < p->event_count; i++) {
        const struct log_event *e = p->events[i];
        buf_printf(out, "%s%s %" PRIu64 " <span class=\"%s\">%s%s%s</span>", i > 0 ? " &rarr; " : "",
                   walk_history_node(c, e), e->index, e->type == ENTRY_DENY ? "bad" : "good", entry_type_name(e->type),
                   e->code != 0 ? " " : "", e->code != 0 ? err_name(err_from_wire((unsigned)e->code)) : "");
    }

    buf_str(out, ", ended ");
    html_time(out, HTML_DATE_TIME, p->ended_ms);
    if (p->address != NULL) {
        buf_str(out, ", requested from ");
        html_text(out, p->address);
    }
    buf_str(out, "</small>");
}

static void put_row(const struct listing *l, const struct walk_record *p)
{
    struct buf *out = l->out;
    const char *outcome = walk_end_outcome_name(p->outcome);
    buf_str(out, "<tr");
    put_classes(l, p);
    buf_str(out, "><td><time>");
    html_time(out, HTML_DAY, p->events[0]->time_ms);
    buf_str(out, " </time>");
    html_time(out, HTML_CLOCK, p->events[0]->time_ms);
    buf_str(out, "</td>");

    put_name(out, walk_history_caller(p));
    put_secret(p, out);
    put_name(out, p->operation);
    buf_printf(out, "<td class=\"%s\">%s</td><td>", outcome, outcome);

    if (p->has_false_details)
        buf_str(out, "<p class=\"bad\"><b>FALSE DETAILS</b>: what a node has stored does not match the logs.</p>");
    if (p->device != NULL && p->subject != NULL) {
        buf_str(out, "<p>Subject <code>");
        html_text(out, p->subject);
        buf_str(out, "</code></p>");
    }

    for (const struct walk_statement *s = p->statements; s != NULL; s = s->next) {
        if (walk_history_statement_name(s->kind) == NULL)
            continue;
        buf_printf(out, "<p><span class=\"dim\">%s:</span> <code>", walk_history_statement_name(s->kind));
        html_text(out, s->text);
        buf_str(out, "</code></p>");
    }

    put_input(p, out);
    if (p->lacks_entries)
        buf_str(out, "<p>" WALK_LACKS_ENTRIES "</p>");
    if (p->denial != NULL)
        put_denial(l->walks, p, out);
    if (p->outcome == OUTCOME_UNFINISHED)
        buf_str(out, "<p>No node refused, but the workload got too few shares to open the secret.</p>");

    for (const struct walk_build *b = p->builds; b != NULL; b = b->next)
        put_build(b, out);
    if (walk_history_ending(p) != NULL)
        buf_printf(out, "<p>Request for approval: <b>%s</b></p>", walk_history_ending(p));
    if (p->approvers != NULL || p->reason != NULL)
        put_approvers(p, out);
    put_entries(l->walks, p, out);
    buf_str(out, "</td></tr>\n");
}

/* ---- sections */

static uint64_t day_of(const struct walk_record *p)
{
    return p->events[0]->time_ms / DAY_MS;
}

/* "7 granted, 2 refused" */
static void html_tally(struct buf *out, const uint64_t count[OUTCOME_COUNT])
{
    const char *comma = "";
    for (enum outcome o = 0; o < OUTCOME_COUNT; o++) {
        if (count[o] == 0)
            continue;
        buf_printf(out, "%s<span class=\"%s\">", comma, walk_end_outcome_name(o));
        html_number(out, count[o]);
        buf_printf(out, " %s</span>", walk_end_outcome_name(o));
        comma = ", ";
    }
}

/* Writes up to SECTION_MAX walks of one day, starting at `first`, and returns how many it wrote. */
static size_t put_section(const struct listing *l, size_t first)
{
    const struct walk_record *p = &l->walks->walk_records[first];
    struct buf *out = l->out;
    uint64_t tally[OUTCOME_COUNT] = {0};
    size_t count = 0;
    for (; count < SECTION_MAX && first + count < l->count && day_of(&p[count]) == day_of(p); count++)
        tally[p[count].outcome]++;

    buf_printf(out, "<details%s><summary><b>", first < OPEN_ROWS ? " open" : "");
    html_time(out, HTML_LONG_DAY, p->events[0]->time_ms);
    buf_str(out, "</b><span class=\"dim\">");
    html_time(out, HTML_CLOCK, p[count - 1].events[0]->time_ms);
    buf_str(out, " to ");
    html_time(out, HTML_CLOCK, p->events[0]->time_ms);
    buf_str(out, "</span><span class=\"tally\">");
    html_tally(out, tally);
    buf_str(out, "</span></summary>\n<table>\n");

    for (size_t i = 0; i < count; i++)
        put_row(l, &p[i]);
    buf_str(out, "</table></details>\n");
    return count;
}

void html_walks(const struct walk_history *c, struct buf *out)
{
    struct listing l = {.walks = c, .count = c->walk_record_count, .out = out};
    buf_str(out, "<h2 id=\"walks\">Walks</h2>\n");
    if (l.count == 0) {
        buf_str(out, "<p class=\"dim\">None.</p>\n");
        return;
    }

    struct choice *all = alloc_zeroed(l.count, sizeof(*all));
    for (enum kind k = 0; k < KIND_COUNT; k++)
        find_choices(&l, k, all);
    free(all);

    put_choices(&l);
    buf_str(out, "<div class=\"list\"><table><tr><th>time</th><th>workload or subject</th>"
                 "<th>secret</th><th>operation</th><th>outcome</th>"
                 "<th>details, walk id, and each node's log entry</th></tr></table>\n");
    for (size_t i = 0; i < l.count;)
        i += put_section(&l, i);

    buf_str(out, "</div></section>\n<p class=\"dim\">Names, uses and inputs come from the salts stored by the nodes "
                 "that were asked. A workload that is not enrolled is shown by its token's subject or its build. "
                 "Subjects, addresses and evidence are the nodes' statements, which the logs do not confirm.</p>\n");
}
