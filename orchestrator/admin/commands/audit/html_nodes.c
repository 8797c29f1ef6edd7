/* html_nodes: renders the state of the ledger: each log on a timeline, the mirrors' copies, and forks. */
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "common/ledger/fork.h"
#include "orchestrator/admin/commands/audit/html.h"
#include "orchestrator/admin/ledger/node_access.h"
#include <inttypes.h>

/* ---- logs */

static void put_error(struct buf *o, const char *what, const struct err *err)
{
    buf_printf(o, "<span class=\"bad\">%s ", what);
    html_text(o, err->code != 0 && err->code != ERR_NOT_FOUND ? err->text : "no node on this host has it");
    buf_str(o, "</span>");
}

/* Draws one row for each kind of entry, with a mark in each time slot that has such an entry. */
static void put_timeline(const struct log_source *s, struct buf *o)
{
    static const char *const classes[MARK_COUNT] = {"grant", "deny", "other"};
    buf_printf(o, "<svg class=\"lane\" viewBox=\"0 0 %u 11\" preserveAspectRatio=\"none\">", TIMELINE_SLOTS);
    for (unsigned mark = 0; mark < MARK_COUNT; mark++) {
        buf_printf(o, "<path class=\"%s\" d=\"", classes[mark]);
        for (unsigned slot = 0; slot < TIMELINE_SLOTS; slot++)
            if (s->has[mark][slot])
                buf_printf(o, "M%u %uh1v3h-1z", slot, 4 * mark);
        buf_str(o, "\"/>");
    }
    buf_printf(o, "</svg>%" PRIu64 " entries, read at %s", s->size, s->holder);
}

static void put_logs(const struct walk_history *c, struct buf *o)
{
    const struct time_span span = c->span;
    buf_str(o, "<h2 id=\"nodes\">Nodes</h2>\n");
    if (span.from_ms <= span.to_ms) {
        buf_str(o, "<p class=\"dim\">");
        html_time(o, HTML_DATE_TIME, span.from_ms);
        buf_str(o, " to ");
        html_time(o, HTML_DATE_TIME, span.to_ms);
        buf_str(o, ": <span class=\"granted\">grants</span>, <span class=\"refused\">denials</span>, and other entries "
                   "in grey, such as starts and new documents.</p>\n");
    }

    buf_str(o, "<table class=\"lanes\">\n");
    for (size_t i = 0; i < c->coverage.keyed_count; i++) {
        const struct log_source *s = &c->source[i];
        buf_printf(o, "<tr><td>%s</td><td>", c->coverage.logs[i].name);
        if (log_check_is_altered(s->err.code) || s->holder == NULL)
            put_error(o, log_check_is_altered(s->err.code) ? "ALTERED" : "not read:", &s->err);
        if (s->holder != NULL)
            put_timeline(s, o);
        buf_printf(o, "%s</td></tr>\n", c->coverage.logs[i].left_ms != UINT64_MAX ? "; removed from the roster" : "");
    }

    for (size_t i = c->coverage.keyed_count; i < c->coverage.count; i++)
        buf_printf(o, "<tr><td>%s</td><td><span class=\"bad\">not read: its key is not known</span></td></tr>\n",
                   c->coverage.logs[i].name);
    buf_str(o, "</table>\n");
}

/* ---- mirrors and forks */

/* Returns how many of the peers are not connected. */
static size_t put_mirror_rows(struct buf *o, const char *node, const struct msg_audit *a)
{
    size_t problem_count = 0;
    for (size_t i = 0; i < a->peers.count; i++) {
        const struct msg_audit_peer *v = &a->peers.at[i];
        uint64_t lag = v->size > v->held ? v->size - v->held : 0;
        bool is_ok = bytes_is(v->state, "connected") || bytes_is(v->state, "gone");

        buf_printf(o, "<tr><td>%s</td><td>", node);
        html_bytes(o, v->node);
        buf_printf(o, "</td><td class=\"%s\">", is_ok ? "good" : "bad");
        html_bytes(o, v->state);
        buf_printf(o, "</td><td>%" PRIu64 "</td><td>%" PRIu64 "</td><td>%" PRIu64 "</td></tr>\n", v->held, lag,
                   v->cosigned);
        problem_count += !is_ok;
    }
    return problem_count;
}

static void put_mirrors(const struct client_config *config, struct buf *o)
{
    CLEANUP(buf_done) struct buf rows;
    size_t problem_count = 0;
    buf_init(&rows, o->max);

    for (const struct client_node *n = config->nodes; n < config->nodes + config->node_count; n++) {
        struct message question = {.type = MESSAGE_AUDIT_GET}, *answer = NULL;
        struct err err = {0};
        if (!node_access_exists(n))
            continue;

        int rc = node_access_ask(n, &question, MESSAGE_AUDIT, &answer, &err);
        if (rc == 0) {
            problem_count += put_mirror_rows(&rows, n->node, &answer->audit);
        } else if (rc != ERR_NOT_FOUND) {
            buf_printf(&rows, "<tr><td>%s</td><td class=\"bad\" colspan=\"5\">", n->node);
            html_text(&rows, err.text);
            buf_str(&rows, "</td></tr>\n");
            problem_count++;
        }
        message_free(answer);
    }

    const char *summary = "><summary>The nodes on this host mirror no logs.";
    if (problem_count > 0)
        summary = " open><summary class=\"bad\">Not all are connected.";
    else if (rows.len > 0)
        summary = "><summary>All are connected.";

    buf_printf(o,
               "<h2 id=\"mirrors\">Mirrors</h2>\n<details%s</summary>\n<table class=\"mirrors\"><tr><th>mirror</th>"
               "<th>log of</th><th>state</th><th>entries held</th><th>lag</th><th>cosigned up to</th></tr>\n",
               summary);
    buf_put(o, buf_view(&rows));
    buf_str(o, "</table></details>\n");
}

static void fork_row(struct buf *o, const struct audit_trust *trust, struct bytes fork, const char *holder)
{
    struct fork_seen f;
    struct err err = {0};
    const int rc = audit_trust_fork(trust, fork, &f, &err);

    buf_printf(o, "<tr><td>%s</td><td class=\"bad\">", holder);
    if (rc != 0) {
        html_text(o, err.text);
    } else {
        html_bytes(o, f.author);
        buf_printf(o,
                   "</td><td>signed %" PRIu64 " entries with root <code>%s</code> and %" PRIu64 " entries with root "
                   "<code>%s</code>",
                   f.a.size, hex_text(BYTES_OF(f.a.root)).text, f.b.size, hex_text(BYTES_OF(f.b.root)).text);
        message_free(f.owner);
    }
    buf_str(o, "</td></tr>\n");
}

static size_t put_forks(const struct client_config *config, const struct audit_trust *trust, struct buf *o)
{
    size_t count = 0;
    buf_str(o, "<h2 id=\"evidence\">Evidence of forks</h2>\n<table class=\"forks\">\n");
    for (size_t i = 0; i < config->node_count; i++) {
        const struct client_node *n = &config->nodes[i];
        CLEANUP_POINTER(message_free)
        struct message *answer = node_access_get(n, MESSAGE_FORKS_GET, MESSAGE_FORKS, NULL);
        if (answer == NULL)
            continue;

        for (size_t k = 0; k < answer->forks.forks.count; k++) {
            if (count++ == 0)
                buf_str(o, "<tr><th>reported by</th><th>forked node</th><th>proof</th></tr>\n");
            fork_row(o, trust, answer->forks.forks.at[k].fork, n->node);
        }
    }

    buf_printf(o, "</table>\n<p class=\"%s\">%s</p>\n", count > 0 ? "bad" : "good",
               count > 0 ? "A node that has forked its log stays frozen." : "None is known.");
    return count;
}

size_t html_nodes(const struct walk_history *c, const struct audit_trust *trust, struct buf *out)
{
    put_logs(c, out);
    put_mirrors(c->shelf->config, out);
    return put_forks(c->shelf->config, trust, out);
}
