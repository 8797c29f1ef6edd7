/* survey_page: begins with the verdict and the findings, so that nobody has to scroll for them. */
#include "orchestrator/admin/commands/status/survey_page.h"
#include "common/base/cleanup.h"
#include "common/documents/lifetime.h"
#include "orchestrator/admin/base/html_text.h"
#include "orchestrator/admin/commands/status/assets.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/commands/status/html_format.h"
#include "orchestrator/admin/commands/status/survey_access.h"
#include "orchestrator/admin/commands/status/survey_changes.h"
#include "orchestrator/admin/commands/status/survey_picture.h"
#include "orchestrator/admin/commands/status/survey_text.h"
#include "orchestrator/admin/survey/survey_payloads.h"
#include "orchestrator/admin/survey/survey_secrets.h"
#include <inttypes.h>

#define WORDS_MAX ((size_t)1024 * 1024)

static const char *state_class(enum survey_state state)
{
    static const char *const classes[] = {"good", "warn", "warn", "bad"};
    return classes[state];
}

static void put_verdict(const struct survey *s, struct buf *out)
{
    static const char *const titles[] = {"&check; Healthy", "Needs attention", "Degraded", "&#10005; Outage"};
    buf_str(out, "<p class=\"dim\">Generated ");
    html_time(out, HTML_DATE_TIME, s->now_ms);
    buf_printf(out,
               " from the nodes' own reports and a probe of their ports for workloads. All "
               "times are UTC.</p>\n<div class=\"verdict %s\"><p><b>%s</b> ",
               state_class(s->state), titles[s->state]);
    survey_text_verdict(s, out);
    buf_str(out, " This holds for connections from the machine that wrote this page.");

    buf_str(out, s->finding_count > 0 ? "</p><ul>\n" : "</p>");
    for (size_t i = 0; i < s->finding_count; i++) {
        const struct survey_finding *f = &s->findings[i];
        if (f->line == NULL)
            continue;
        buf_printf(out, "<li><span class=\"badge %s\">%s</span><span>",
                   f->state <= SURVEY_WARNING ? "dim" : state_class(f->state), findings_label(f));
        html_format(out, "%s</span></li>\n", f->line);
    }
    buf_str(out, s->finding_count > 0 ? "</ul></div>\n" : "</div>\n");
}

static size_t count_open_changes(const struct survey *s)
{
    size_t count = 0;
    for (size_t i = 0; i < s->changes.count; i++)
        count += change_pending_is_open(&s->changes.at[i]);
    return count;
}

static void put_total(const char *class, bool is_known, size_t number, const char *label, struct buf *out)
{
    buf_printf(out, "<p><b class=\"%s\">", is_known ? class : "dim");
    if (is_known)
        html_number(out, number);
    else
        buf_str(out, "?");
    buf_printf(out, "</b>%s</p>\n", label);
}

static void put_totals(const struct survey *s, struct buf *out)
{
    size_t serving = 0, at_risk = 0;
    for (size_t i = 0; i < s->node_count; i++)
        serving += s->nodes[i].state == SURVEY_SERVING;
    for (size_t i = 0; i < s->secret_count; i++)
        at_risk += survey_secrets_is_at_risk(&s->secrets[i]);
    const bool has_list = s->secret_count > 0 || s->secrets_error.code == 0;
    const int least = s->secret_count > 0 ? survey_secrets_weakest(s)->margin : 0;

    buf_printf(out, "<div class=\"totals\"><p><b class=\"%s\">%zu of %zu</b>nodes serve</p>\n",
               serving == s->node_count ? "good" : "warn", serving, s->node_count);
    put_total("", has_list, s->secret_count, s->secret_count == 1 ? "secret" : "secrets", out);
    const char *risk_class = least < 0 ? "bad" : "warn";
    put_total(at_risk == 0 ? "good" : risk_class, has_list, at_risk, "at risk", out);
    if (s->secret_count > 0)
        put_total(survey_picture_margin_class(least), true, least > 0 ? (size_t)least : 0,
                  least == 1 ? "more failure tolerated" : "more failures tolerated", out);

    const struct survey_payloads_summary large = survey_payloads_summarize(s);
    if (large.count > 0)
        put_total(survey_picture_margin_class((int)large.least_copy_count - 1), true, large.least_copy_count,
                  large.least_copy_count == 1 ? "copy of the scarcest large value"
                                              : "copies of the scarcest large value",
                  out);

    const size_t pending_count = count_open_changes(s) + s->waiting_record_count;
    put_total("", s->changes_error.code == 0, pending_count, pending_count == 1 ? "pending change" : "pending changes",
              out);

    if (s->signer[0] != '\0')
        buf_str(out, "<p><b class=\"good\">active</b>status signer<small>");
    else
        buf_printf(out, "<p><b class=\"warn\">%s</b>status signer<small>", s->sync_error.code != 0 ? "?" : "none");
    html_format(out, "%s</small></p></div>\n", s->signer);
}

static void put_secrets_at_risk(const struct survey *s, struct buf *out)
{
    size_t count = 0;
    for (size_t i = 0; i < s->secret_count; i++) {
        const struct survey_secret *secret = &s->secrets[i];
        if (!survey_secrets_is_at_risk(secret))
            continue;
        if (count++ == 0)
            buf_str(out, "<h2>Secrets at risk</h2>\n<div class=\"risks\"><table>"
                         "<tr><th>Secret</th><th>Owner</th><th>Margin</th><th>Reason</th></tr>\n");

        html_format(out, "<tr><td><code>%s</code></td><td>%s</td><td class=\"%s\">", secret->name,
                    survey_secrets_owners(s, secret).text, survey_picture_margin_class(secret->margin));
        survey_text_margin(secret->margin, out);
        html_format(out, "</td><td>%s</td></tr>\n", secret->why);
    }
    buf_str(out, count > 0 ? "</table></div>\n" : "");
}

static void put_change(const struct survey *s, const struct pending_change *p, struct buf *out)
{
    CLEANUP(buf_done) struct buf summary = {.max = WORDS_MAX};
    CLEANUP(buf_done) struct buf progress = {.max = WORDS_MAX};
    change_pending_write_summary(p, &summary);
    survey_changes_write_progress(s, p, &progress);

    buf_printf(out, "<tr><td class=\"words\"><p><small><code>%s</code></small></p>", p->change->id);
    html_bytes(out, buf_view(&summary));
    buf_printf(out, "<p class=\"%s\">", change_pending_conflict(&s->changes, p) != NULL ? "warn" : "dim");
    html_bytes(out, buf_view(&progress));
    buf_str(out, "</p></td></tr>\n");
}

static void put_changes(const struct survey *s, struct buf *out)
{
    buf_str(out, "<section><h2>Pending changes</h2>\n");
    if (count_open_changes(s) == 0) {
        const char *none = s->waiting_record_count > 0 ? "They concern only single secrets." : "There are none.";
        buf_printf(out, "<p class=\"dim\">%s</p></section>\n",
                   s->changes_error.code != 0 ? "They could not be read." : none);
        return;
    }

    buf_str(out, "<table>\n");
    for (size_t i = 0; i < s->changes.count; i++)
        if (change_pending_is_open(&s->changes.at[i]))
            put_change(s, &s->changes.at[i], out);
    buf_str(out, "</table></section>\n");
}

static void put_expiry(const struct survey *s, const struct survey_expiry *e, struct buf *out)
{
    const char *class = "warn";
    if (e->step == EXPIRY_FAR)
        class = "good";
    else if (e->step == EXPIRY_OVER)
        class = "bad";

    html_format(out, "<tr><td class=\"words\">%s %s", e->type, e->name);
    if (e->version > 0)
        buf_printf(out, " <small>version %" PRIu64 "</small>", e->version);

    buf_str(out, "</td><td>");
    html_time(out, HTML_DAY, e->expires_ms);
    buf_printf(out, "</td><td class=\"%s\">", e->step == EXPIRY_FAR ? "" : class);
    survey_text_time_left(e->expires_ms, s->now_ms, out);

    buf_str(out, "</td><td>");
    if (e->issued_ms != 0 && e->issued_ms < e->expires_ms) {
        uint64_t span_ms = e->expires_ms - e->issued_ms;
        uint64_t left_ms = e->expires_ms > s->now_ms ? e->expires_ms - s->now_ms : 0;
        buf_printf(out, "<div class=\"life %s\"><i style=\"width:%" PRIu64 "%%\"></i></div>", class,
                   left_ms < span_ms ? left_ms * 100 / span_ms : 100);
    }
    buf_str(out, "</td></tr>\n");
}

void survey_page_write(const struct survey *s, struct buf *out)
{
    html_head(out, "status", "Status", s->remote->network, asset_status_css());
    put_verdict(s, out);
    survey_access_write_html(s, out);
    put_totals(s, out);

    buf_str(out, s->secret_count > 0 ? "<h2>Policies</h2>\n" : "");
    survey_picture_stages(s, out);
    put_secrets_at_risk(s, out);

    buf_str(out, "<h2>Nodes</h2>\n");
    survey_picture_nodes(s, out);

    buf_str(out, "<div class=\"pair\">");
    put_changes(s, out);

    buf_str(out, "<section><h2>Expiries</h2>\n<table><tr><th>Document</th><th colspan=\"2\">Expires</th>"
                 "<th>Lifetime left</th></tr>\n");
    for (size_t i = 0; i < s->expiry_count; i++)
        if (s->expiries[i].expires_ms != 0 && s->expiries[i].expires_ms != LIFETIME_ENDLESS) /* 0: missing collateral */
            put_expiry(s, &s->expiries[i], out);
    buf_str(out, "</table></section></div>\n</body></html>\n");
}
