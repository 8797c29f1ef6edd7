/* html_changes: renders the puts and removals of secrets, newest first. */
#include "orchestrator/admin/commands/audit/html.h"
#include <inttypes.h>

static void put_row(const struct walk_history *c, const struct secret_change *change, struct buf *out)
{
    buf_str(out, "<tr><td>");
    if (change->time_ms != 0)
        html_time(out, HTML_DATE_TIME, change->time_ms);
    else
        buf_str(out, "not known");
    if (change->logged_ms != change->time_ms) {
        buf_str(out, "<br><small>logged again at ");
        html_time(out, HTML_DATE_TIME, change->logged_ms);
        buf_str(out, "</small>");
    }

    buf_str(out, "</td><td>");
    html_text(out, change->secret);
    buf_str(out, "</td><td>");
    html_text(out, change->action);
    if (row_parts_has_version(bytes_str(change->action)))
        buf_printf(out, " version %" PRIu64, change->version);
    buf_str(out, "</td><td>");
    html_text(out, walk_history_signers_label(c, change).text);
    if (change->held_by != NULL) {
        buf_printf(out, "<br><small>%s ", change->is_disputed ? WALK_DISPUTED : WALK_ONLY_HOLDER);
        html_text(out, change->held_by);
        buf_str(out, "</small>");
    }
    buf_str(out, "</td></tr>\n");
}

void html_changes(const struct walk_history *c, struct buf *out)
{
    const struct secret_changes *s = &c->changes;
    if (s->count == 0)
        return;

    buf_str(out, "<h2 id=\"changes\">Puts and removals</h2>\n");
    buf_str(out, "<table class=\"changes\"><tr><th>time</th><th>secret</th><th>action</th><th>signed by</th></tr>\n");
    for (size_t i = 0; i < s->count; i++)
        put_row(c, &s->at[i], out);
    buf_str(out, "</table>\n");
}
