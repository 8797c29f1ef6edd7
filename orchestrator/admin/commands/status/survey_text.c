/* survey_text: ends with the findings and the verdict, because a terminal shows the last lines. */
#include "orchestrator/admin/commands/status/survey_text.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/documents/lifetime.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/commands/status/health_report.h"
#include "orchestrator/admin/commands/status/survey_access.h"
#include "orchestrator/admin/commands/status/survey_backups.h"
#include "orchestrator/admin/commands/status/survey_changes.h"
#include "orchestrator/admin/commands/status/survey_signer.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include "orchestrator/admin/survey/survey_payloads.h"
#include "orchestrator/admin/survey/survey_secrets.h"
#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#define RELEASE_WIDTH 7
#define EXPIRIES_SHOWN 8u /* and all that are near */

void survey_text_margin(int margin, struct buf *out)
{
    if (margin < 0)
        buf_str(out, "cannot be opened");
    else if (margin == 0)
        buf_str(out, "tolerates no further node failure");
    else
        buf_printf(out, "tolerates %d more node failure%s", margin, margin == 1 ? "" : "s");
}

static void put_span(uint64_t span_ms, struct buf *out)
{
    const uint64_t minutes = span_ms / MINUTE_MS, hours = (minutes + 30) / 60;
    if (minutes < 120)
        buf_printf(out, "%" PRIu64 " minute%s", minutes, minutes == 1 ? "" : "s");
    else if (hours < 48)
        buf_printf(out, "%" PRIu64 " hours", hours);
    else
        buf_printf(out, "%" PRIu64 " days", (hours + 12) / 24);
}

void survey_text_time_left(uint64_t expires_ms, uint64_t now_ms, struct buf *out)
{
    if (expires_ms <= now_ms) {
        buf_str(out, "expired");
        return;
    }
    buf_str(out, "in ");
    put_span(expires_ms - now_ms, out);
}

static void put_tolerance(const struct survey *s, struct buf *out)
{
    const struct survey_secret *weakest = survey_secrets_weakest(s);
    if (s->unadmitted_count > 0)
        buf_str(out, s->secret_count == 1 ? "The secret " : "The weakest secret ");
    else if (s->secret_count == 1)
        buf_str(out, "The secret can be opened, and it ");
    else
        buf_printf(out, "All %zu secrets can be opened, and the weakest ", s->secret_count);

    survey_text_margin(weakest->margin, out);
    buf_str(out, weakest->margin > s->secrets->margin ? ", apart from token keys that are in a single node." : ".");
}

void survey_text_verdict(const struct survey *s, struct buf *out)
{
    size_t serving = 0, closed = 0, expired = 0;
    for (size_t i = 0; i < s->node_count; i++)
        serving += s->nodes[i].state == SURVEY_SERVING;
    for (size_t i = 0; i < s->secret_count; i++) {
        closed += survey_secrets_is_closed(&s->secrets[i]);
        expired += s->secrets[i].has_expired;
    }

    buf_printf(out, "%zu of %zu nodes serve. ", serving, s->node_count);
    if (s->secret_count == 0) {
        const char *none = s->withdrawn_count > 0 ? "No secret can be opened." : "There are no secrets yet.";
        buf_str(out, s->secrets_error.code != 0 ? "The secrets could not be listed." : none);
    } else if (closed > 0) {
        buf_printf(out, "%zu of %zu secrets cannot be opened.", closed + expired, s->secret_count);
    } else if (expired > 0) {
        buf_printf(out, "%zu of %zu secrets %s expired.%s", expired, s->secret_count, expired == 1 ? "has" : "have",
                   expired < s->secret_count && s->unadmitted_count == 0 ? " The rest can be opened." : "");
    } else {
        put_tolerance(s, out);
    }

    if (s->unadmitted_count > 0)
        buf_printf(out, " No workload is admitted to %zu of %zu secret%s.", s->unadmitted_count, s->secret_count,
                   description_plural(s->secret_count));
    if (s->withdrawn_count > 0)
        buf_printf(out, " A status has withdrawn %zu %ssecret%s.", s->withdrawn_count,
                   s->secret_count > 0 ? "other " : "", description_plural(s->withdrawn_count));
    survey_signer_write_verdict(s, out);
}

static int widen(int width, const char *text)
{
    return (int)strlen(text) > width ? (int)strlen(text) : width;
}

static void put_nodes(const struct survey *s, struct buf *out)
{
    int name_width = 4, region_width = 6;
    for (size_t i = 0; i < s->node_count; i++) {
        name_width = widen(name_width, s->nodes[i].entry->name);
        region_width = widen(region_width, s->nodes[i].entry->region);
    }

    buf_printf(out, "%-*s  role    %-*s  state        documents  mirrors  entries  release  operator\n", name_width,
               "node", region_width, "region");
    for (size_t i = 0; i < s->node_count; i++) {
        const struct survey_node *n = &s->nodes[i];
        char mirrors[24] = "-", entries[24] = "-";
        struct bytes release = n->status != NULL ? n->status->status.version : bytes_str("-");
        if (n->audit != NULL)
            (void)snprintf(mirrors, sizeof(mirrors), "%u/%u", s->impact[i].have, n->mirror_count);
        if (n->status != NULL && (n->entry->roles & NODE_HSM) != 0)
            (void)snprintf(entries, sizeof(entries), "%" PRIu64, n->status->status.tree_size);

        buf_printf(out, "%-*s  %-6s  %-*s  %-11s  %-9s  %7s  %7s  ", name_width, n->entry->name,
                   survey_nodes_role_name(n), region_width, n->entry->region, survey_nodes_state_name(n->state),
                   survey_nodes_documents_name(n->documents), mirrors, entries);
        buf_printable(out, release);
        buf_printf(out, "%*s  %s\n", release.len < RELEASE_WIDTH ? RELEASE_WIDTH - (int)release.len : 0, "",
                   n->entry->operator_);
    }
}

/* The line stands for this secret and for `other_count` more. */
static void put_secret(const struct survey *s, const struct survey_secret *secret, size_t other_count,
                       const char *indent, struct buf *out)
{
    if (other_count > 0)
        buf_printf(out, "%seach of %s and %zu more, owned by ", indent, secret->name, other_count);
    else
        buf_printf(out, "%s%s, owned by ", indent, secret->name);

    buf_printable(out, bytes_str(survey_secrets_owners(s, secret).text));
    buf_str(out, ", ");
    survey_text_margin(secret->margin, out);
    buf_str(out, ": ");
    buf_printable(out, bytes_str(secret->why));
    buf_str(out, "\n");
}

struct line_key { /* secrets with equal keys can share a line */
    char text[SURVEY_TEXT_MAX + NOTE_NAME_MAX + 64];
};

static struct line_key line_key_of(const struct survey_secret *secret)
{
    struct line_key key;
    (void)snprintf(key.text, sizeof(key.text), "%d %p %s %s", secret->margin, (const void *)secret->team, secret->owner,
                   secret->why);
    return key;
}

/* Returns {KEY: the number of secrets at risk that have it}. */
static json_t *count_alike(const struct survey *s)
{
    json_t *counts = json_object();
    for (size_t i = 0; i < s->secret_count; i++) {
        if (!survey_secrets_is_at_risk(&s->secrets[i]))
            continue;

        const struct line_key key = line_key_of(&s->secrets[i]);
        const json_int_t count = json_integer_value(json_object_get(counts, key.text));
        (void)json_object_set_new_nocheck(counts, key.text, json_integer(count + 1));
    }
    return counts;
}

/* Returns 0 if an earlier line stands for this secret. */
static size_t take_count(json_t *counts, const struct survey_secret *secret)
{
    const struct line_key key = line_key_of(secret);
    const json_int_t count = json_integer_value(json_object_get(counts, key.text));
    (void)json_object_del(counts, key.text);
    return (size_t)count;
}

/* Unless `is_full`, the secrets with one owner and reason share a line. */
static void put_secrets_at_risk(const struct survey *s, bool is_full, size_t line_max, struct buf *out)
{
    /* With one HSM node, that is true of every secret, and a finding says so. */
    if (!is_full && s->hsm_count == 1 && s->state <= SURVEY_WARNING)
        return;

    json_auto_t *counts = count_alike(s);
    size_t count = 0, line_count = 0, shown = 0;
    for (size_t i = 0; i < s->secret_count; i++) {
        const struct survey_secret *secret = &s->secrets[i];
        if (!survey_secrets_is_at_risk(secret))
            continue;
        buf_str(out, count == 0 ? "\nSecrets at risk:\n" : "");
        count++;

        const size_t alike_count = is_full ? 1 : take_count(counts, secret);
        if (line_count == line_max || alike_count == 0)
            continue;

        put_secret(s, secret, alike_count - 1, "  ", out);
        line_count++;
        shown += alike_count;
    }

    if (count > shown)
        buf_printf(out, "  and %zu more\n", count - shown);
    if (count > line_count)
        buf_str(out, "  `enfilade network status --envelopes` lists them one by one.\n");
}

void survey_text_write_secrets(const struct survey *s, struct buf *out)
{
    for (size_t i = 0; i < s->secret_count; i++)
        put_secret(s, &s->secrets[i], 0, "", out);
}

static void put_changes(const struct survey *s, bool is_full, struct buf *out)
{
    size_t count = 0;
    for (size_t i = 0; i < s->changes.count; i++) {
        const struct pending_change *p = &s->changes.at[i];
        if (!change_pending_is_open(p))
            continue;

        buf_printf(out, "%s  %s  ", count++ == 0 ? "\nPending changes:\n" : "", p->change->id);
        change_pending_write_summary(p, out);
        buf_printf(out, "\n  %*s  ", (int)CHANGE_ID_LEN, "");
        survey_changes_write_progress(s, p, out);
        buf_str(out, "\n");
    }

    if (count == 0 && s->waiting_record_count == 0 && (is_full || s->changes_error.code != 0))
        buf_printf(out, "Pending changes: %s\n", s->changes_error.code != 0 ? "unknown" : "none");
}

/* Each request waits at some members of one stage, so the nodes' counts cannot be added up. */
static void put_approvals(const struct survey *s, struct buf *out)
{
    uint64_t most = 0;
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        if (n->status != NULL)
            most = max_u64(most, health_report_counter(&n->status->status, "approvals_waiting"));

    if (most > 0)
        buf_printf(out, "Requests that wait for approval: at least %" PRIu64 "; `enfilade approve` lists them\n", most);
}

static void put_expiries(const struct survey *s, struct buf *out)
{
    size_t omitted = 0;
    buf_str(out, "\nExpiries:\n");
    for (size_t i = 0; i < s->expiry_count; i++) {
        const struct survey_expiry *e = &s->expiries[i];
        if (e->expires_ms == LIFETIME_ENDLESS)
            continue;
        if (i >= EXPIRIES_SHOWN && e->step == EXPIRY_FAR) {
            omitted++;
            continue;
        }
        if (e->expires_ms == 0) /* missing collateral has a finding, and no date */
            continue;

        buf_printf(out, "  %s  %s%s%s", time_text(e->expires_ms).text, e->type, e->name[0] != '\0' ? " " : "", e->name);
        if (e->version > 0)
            buf_printf(out, " %" PRIu64, e->version);
        buf_str(out, ", ");
        survey_text_time_left(e->expires_ms, s->now_ms, out);
        buf_str(out, "\n");
    }

    if (omitted > 0)
        buf_printf(out, "  and %zu later\n", omitted);
}

static void put_backup(const struct survey *s, bool is_full, struct buf *out)
{
    const char *node = NULL;
    const uint64_t time_ms = survey_backups_newest(s, &node);
    if (time_ms == 0) {
        buf_str(out, is_full ? "No node reports a backup of the data.\n" : "");
        return;
    }

    buf_str(out, "Last backup: ");
    put_span(time_ms < s->now_ms ? s->now_ms - time_ms : 0, out);
    buf_printf(out, " ago, on %s\n", node);
}

static void put_payloads(const struct survey *s, struct buf *out)
{
    const struct survey_payloads_summary sum = survey_payloads_summarize(s);
    if (sum.count > 0)
        buf_printf(out, "Large values: %zu; fewest copies: %u\n", sum.count, sum.least_copy_count);
}

void survey_text_write(const struct survey *s, bool is_full, size_t secret_max, struct buf *out)
{
    buf_printf(out, "%s at %s\n\n", s->remote->network, time_text(s->now_ms).text);

    put_nodes(s, out);

    buf_str(out, "\nStatus signer: ");
    const char *no_signer = s->sync_error.code != 0 ? "unknown" : "none";
    buf_printable(out, bytes_str(s->signer[0] != '\0' ? s->signer : no_signer));
    survey_signer_write(s, out);
    buf_str(out, "\n");

    put_backup(s, is_full, out);
    const size_t usual_len = out->len;
    if (is_full)
        put_payloads(s, out);
    else
        survey_access_write(s, false, out);
    put_approvals(s, out);
    put_changes(s, is_full, out);
    if (is_full) {
        put_expiries(s, out);
        survey_access_write(s, true, out);
    }
    put_secrets_at_risk(s, is_full, secret_max, out);
    findings_write(s, is_full, out);

    buf_printf(out, "%s%s: ", out->len > usual_len ? "\n" : "", findings_state_name(s->state));
    survey_text_verdict(s, out);
    buf_str(out, " This holds for connections from this machine.\n");
}
