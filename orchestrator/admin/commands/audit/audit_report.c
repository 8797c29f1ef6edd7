/* audit_report: `enfilade audit report`, which shows the walks that the nodes' logs record, as text, a page or JSON. */
#include "orchestrator/admin/commands/audit/audit_report.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/moment.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/audit/follow.h"
#include "orchestrator/admin/commands/audit/html.h"
#include "orchestrator/admin/commands/audit/proof_commands.h"
#include "orchestrator/cli/shell_word.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define PAGE_MAX ((size_t)256 * 1024 * 1024)
#define LISTED_DEFAULT 20000u
#define LISTED_MAX 100000u

/* ---- options */

int report_read_moment(const char *text, const char *option, bool is_end, uint64_t *ret_ms, struct err *err)
{
    return text != NULL ? moment_parse(text, option, cli_now_s_ms(), is_end, ret_ms, err) : 0;
}

static bool asks_for_changes(const struct audit_given *g)
{
    return g->outcome != NULL && str_equal(g->outcome, "changed");
}

static int read_filter(const struct audit_given *g, struct walk_history_filter *ret, struct err *err)
{
    const bool is_prefix = g->secret != NULL && g->secret[0] != '\0' && secret_name_is_prefix(g->secret);
    ret->until_ms = UINT64_MAX;
    ret->device = g->device;
    ret->operation = g->operation;
    ret->subject = g->subject;
    ret->signer = g->signer;
    ret->node = g->node;
    ret->prefix = is_prefix ? g->secret : NULL;
    ret->secret = is_prefix ? NULL : g->secret;
    ret->has_only_changes = g->signer != NULL || asks_for_changes(g);
    ret->outcome = OUTCOME_COUNT;
    ret->use = g->use;

    if (ret->secret != NULL && !secret_name_is_valid(g->secret))
        return err_set(err, ERR_USAGE, "--secret: '%s' is not a secret's name: %s", g->secret,
                       secret_name_fault(g->secret).text);
    if (g->operation != NULL && strchr(g->operation, '/') != NULL)
        return err_set(err, ERR_USAGE,
                       "--operation: '%s' is not an operation; for a secret, use `audit report --secret %s`",
                       g->operation, shell_word(g->operation).text);
    if (g->use != NULL && !str_equal(g->use, "open") && !str_equal(g->use, "sign") && !str_equal(g->use, "decrypt"))
        return err_set(err, ERR_USAGE, "--use: '%s' is not open, sign or decrypt", g->use);

    TRY(report_read_moment(g->since, "--since", false, &ret->since_ms, err));
    TRY(report_read_moment(g->until, "--until", true, &ret->until_ms, err));
    if (ret->since_ms >= ret->until_ms)
        return err_set(err, ERR_USAGE, "audit report: --since must be earlier than --until");

    for (enum outcome o = 0; g->outcome != NULL && o < OUTCOME_COUNT; o++)
        if (str_equal(g->outcome, walk_end_outcome_name(o)))
            ret->outcome = o;
    if (g->outcome != NULL && ret->outcome == OUTCOME_COUNT && !asks_for_changes(g))
        return err_set(err, ERR_USAGE, "--outcome: '%s' is not granted, refused, unfinished or changed", g->outcome);

    if (ret->has_only_changes && walk_history_selects_walks(ret))
        return err_set(
            err, ERR_USAGE,
            "%s selects puts, removals and changes of the rules, so it cannot be combined with a filter for walks",
            g->signer != NULL ? "--signer" : "--outcome changed");
    return 0;
}

/* ---- the page */

static void put_filter(const struct audit_given *g, const struct walk_history *c, struct buf *out)
{
    const char *const given[][2] = {{"workload", g->device}, {"secret", g->secret},   {"operation", g->operation},
                                    {"node", g->node},       {"outcome", g->outcome}, {"use", g->use},
                                    {"subject", g->subject}, {"signer", g->signer}};
    const char *lead = c->filter.has_only_changes ? ". Only changes" : ". Only walks";
    buf_printf(out, "<p class=\"filter\">The period is <b>%s</b>", report_period(c).text);

    for (size_t i = 0; i < COUNT_OF(given); i++)
        if (given[i][1] != NULL) {
            buf_printf(out, "%s with %s <b>", lead, given[i][0]);
            html_text(out, given[i][1]);
            buf_str(out, "</b>");
            lead = ",";
        }
    buf_str(out, ".</p>\n");
}

static void put_gaps(const struct walk_history *c, struct buf *out)
{
    struct gap gap;
    bool is_incomplete = false;
    for (struct report_gaps gaps = report_list_gaps(c); report_next_gap(&gaps, &gap);) {
        if (!gap.is_missing)
            continue;
        buf_str(out, is_incomplete ? "<li>" : "<div class=\"alarm\">This report is INCOMPLETE.<ul><li>");
        html_text(out, gap.text);
        buf_str(out, "</li>\n");
        is_incomplete = true;
    }

    buf_str(out, is_incomplete ? "</ul></div>\n" : "");
}

/* Returns true if it wrote a note. */
static bool put_notes(const struct walk_history *c, struct buf *out)
{
    struct gap gap;
    size_t before = out->len;
    for (struct report_gaps gaps = report_list_gaps(c); report_next_gap(&gaps, &gap);) {
        if (gap.is_missing)
            continue;
        buf_str(out, "<p class=\"note\">");
        html_text(out, gap.text);
        buf_str(out, "</p>\n");
    }
    return out->len > before;
}

/* Writes the alarms and notes that stand at the top of the page. */
static void put_verdict(const struct walk_history *c, size_t fork_count, struct buf *out)
{
    uint64_t entry_count = 0;
    size_t before = out->len;
    put_gaps(c, out);
    for (size_t i = 0; i < c->coverage.keyed_count; i++) {
        entry_count += c->source[i].read_count;
        if (log_check_is_altered(c->source[i].err.code))
            buf_printf(out, "<p class=\"alarm\">A copy of the log of %s was altered: see Nodes, below.</p>\n",
                       c->coverage.logs[i].name);
    }

    if (c->stats.false_input_count > 0)
        buf_str(out, "<p class=\"alarm\">A node has stored an input for a key that does not match its log. Search this "
                     "page for FALSE INPUT.</p>\n");
    if (c->stats.false_details_count > 0)
        buf_str(out, "<p class=\"alarm\">A node has stored details of an entry that do not match the logs.</p>\n");
    if (c->stats.disputed_count > 0)
        buf_str(
            out,
            "<p class=\"alarm\">A node has altered its copy of who acted. Search this page for NODES DIFFER.</p>\n");
    if (c->stats.invalid_approval_count > 0)
        buf_str(out, "<p class=\"alarm\">An entry names an approver whose signature does not verify. Search this page "
                     "for INVALID SIGNATURE.</p>\n");
    if (fork_count > 0)
        buf_str(out, "<p class=\"alarm\">A node has forked its log: see Evidence of forks, below.</p>\n");

    bool has_alarm = out->len > before;
    bool has_note = put_notes(c, out);
    if (has_alarm)
        return;

    buf_str(out, has_note ? "<p>The " : "<p class=\"good\">&check; All ");
    html_number(out, entry_count);
    buf_str(out, has_note ? " entries that were read" : " entries");
    buf_str(out, " were verified against the checkpoints that their nodes signed.</p>\n");
}

static void put_head(const struct walk_history *c, struct buf *out)
{
    html_head(out, "audit", "Audit", c->shelf->config->network, BYTES_NONE);
    buf_str(out, "<p class=\"dim\">Generated ");
    html_time(out, HTML_DATE_TIME, cli_now_s_ms());
    buf_str(out, " from the nodes' logs. All times are UTC.</p>\n");
}

static int write_page(const struct audit_given *g, const struct walk_history *c, struct err *err)
{
    CLEANUP(audit_trust_done) struct audit_trust trust = audit_trust_history(&c->history);

    /* The section on nodes comes last, but the verdict needs its count of forks. */
    CLEANUP(buf_done) struct buf nodes;
    buf_init(&nodes, PAGE_MAX);
    size_t fork_count = html_nodes(c, &trust, &nodes);

    CLEANUP(buf_done) struct buf out;
    buf_init(&out, PAGE_MAX);
    put_head(c, &out);
    put_verdict(c, fork_count, &out);
    put_filter(g, c, &out);
    html_stats(c, &out);
    html_walks(c, &out);
    html_changes(c, &out);
    if (c->rules.are_wanted)
        html_rules(c, &out);
    buf_put(&out, buf_view(&nodes));
    buf_str(&out, "</body></html>\n");

    if (!buf_ok(&out) || !buf_ok(&nodes))
        return err_set(err, ERR_USAGE, "the page would be larger than %zu MiB: lower --count", PAGE_MAX >> 20);
    return file_write(g->out, buf_view(&out), 0600, err); /* it names devices and people */
}

/* ---- the command */

static bool prints_text(const struct audit_given *g, const struct walk_history *c)
{
    return c->filter.matches_input == NULL && g->out == NULL && !g->json;
}

static bool has_changes_in_json(const struct audit_given *g, const struct walk_history *c)
{
    return c->filter.matches_input == NULL && (g->secret != NULL || c->filter.has_only_changes);
}

/* A report as text begins with the period and the gaps, and a terminal need not show them twice. */
static int print_gaps(const struct audit_given *g, const struct walk_history *c, struct json *j)
{
    const bool is_quiet = prints_text(g, c) && isatty(STDOUT_FILENO) && isatty(STDERR_FILENO);
    if (!prints_text(g, c))
        (void)fprintf(stderr, "enfilade: the period is %s\n", report_period(c).text);

    struct gap gap;
    int exit_code = EXIT_DONE;
    for (struct report_gaps gaps = report_list_gaps(c); report_next_gap(&gaps, &gap);) {
        if (!is_quiet)
            (void)fprintf(stderr, "enfilade: %s: %s\n", gap.is_missing ? "MISSING" : "note", gap.text);
        if (gap.is_missing)
            exit_code = EXIT_UNAVAILABLE;
        if (gap.is_missing && j != NULL)
            report_put_gap(j, &gap);
    }
    return exit_code;
}

/* Reports altered or unread logs and false records on stderr. Returns the new exit code. */
static int judge_logs(const struct walk_history *c, int exit_code)
{
    for (size_t i = 0; i < c->coverage.keyed_count; i++) {
        const struct log_source *s = &c->source[i];
        bool is_altered = log_check_is_altered(s->err.code);
        bool has_failed = s->holder == NULL && s->err.code != ERR_NOT_FOUND && s->err.code != 0;
        if (is_altered || has_failed)
            (void)fprintf(stderr, "enfilade: the log of %s: %s %s\n", c->coverage.logs[i].name,
                          is_altered ? "ALTERED" : "NOT READ", s->err.text);
        if (is_altered)
            exit_code = EXIT_INTEGRITY;
    }

    if (c->stats.false_input_count > 0) {
        (void)fprintf(stderr, "enfilade: a node has stored an input for a key that its log entry does not commit to\n");
        exit_code = EXIT_INTEGRITY;
    }
    if (c->stats.false_details_count > 0) {
        (void)fprintf(stderr, "enfilade: %s has stored details of an entry that do not match the logs\n",
                      c->false_holder != NULL ? c->false_holder : "a node");
        exit_code = EXIT_INTEGRITY;
    }
    if (c->stats.disputed_count > 0) {
        (void)fprintf(stderr,
                      "enfilade: ALTERED: the nodes have different details for %" PRIu64
                      " entries. Each version is listed with the nodes that have it\n",
                      c->stats.disputed_count);
        exit_code = EXIT_INTEGRITY;
    }
    if (c->stats.invalid_approval_count > 0) {
        (void)fprintf(stderr, "enfilade: an entry names an approver whose signature does not verify\n");
        exit_code = EXIT_INTEGRITY;
    }
    return exit_code;
}

int report_gather(const struct audit_given *g, struct loader *shelf, struct walk_history *c, struct json *j,
                  int *ret_exit, struct err *err)
{
    uint64_t most = LISTED_DEFAULT;
    if (g->count != NULL)
        TRY(cli_value(text_u64(g->count, "--count", 1, LISTED_MAX, &most, err), err));
    TRY(read_filter(g, &c->filter, err));
    c->most = (size_t)most;
    c->shelf = shelf;
    c->read_ms = cli_now_s_ms();

    TRY(history_load_with_names(shelf, g->since != NULL, &c->history, err));
    coverage_init(&c->coverage, &c->history, &g->without);
    c->coverage.since_ms = c->filter.since_ms;
    c->coverage.until_ms = c->filter.until_ms;

    walk_history_changes_begin(c);
    TRY(walk_history_read(c, err));
    walk_history_changes_finish(&c->changes);
    walk_history_rules_finish(c);
    known_keys_init(&c->keys, &c->history);
    walk_history_signers_find(c);

    TRY(report_check_node(c, err));
    *ret_exit = judge_logs(c, print_gaps(g, c, j));
    TRY(report_explain_empty_list(g, c, *ret_exit == EXIT_INTEGRITY, err));
    if (j == NULL)
        return 0;

    for (size_t i = 0; i < c->walk_record_count; i++)
        report_put_walk(j, c, &c->walk_records[i]);
    if (has_changes_in_json(g, c))
        for (size_t i = 0; i < c->changes.count; i++)
            report_put_change(j, &c->changes.at[i]);
    if (!asks_for_changes(g))
        return 0; /* scripts take every other row with that outcome for a put or a removal */

    (void)fprintf(stderr, "enfilade: changes of the rules: %s\n", report_rules_extent(c).text);
    for (size_t i = 0; i < c->rules.listed_count; i++)
        report_rules_put(j, &c->rules.at[i]);
    return 0;
}

/* Scripts take a list for complete, and the report on a compromised caller or key decides which secrets are replaced.
 */
static bool lacks_what_was_asked(const struct audit_given *g, const struct walk_history *c, bool is_for_people)
{
    const bool is_cut = c->stats.total.all > c->most || (c->changes.is_cut && has_changes_in_json(g, c));
    if (g->json && g->count == NULL && is_cut)
        return true;
    if (is_for_people && (c->changes.is_cut || c->totals.is_cut))
        return true;

    const bool is_about_somebody = g->device != NULL || g->subject != NULL || g->signer != NULL;
    return is_about_somebody && g->since != NULL && report_begins_late(c);
}

static int report_work(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                       struct err *err)
{
    const bool is_for_people = g->out != NULL || j == NULL;
    CLEANUP(walk_history_done)
    struct walk_history c = {.totals.are_wanted = is_for_people,
                             .rules.are_wanted = is_for_people || asks_for_changes(g)};
    TRY(report_gather(g, shelf, &c, j, ret_exit, err));
    if (*ret_exit == EXIT_DONE && lacks_what_was_asked(g, &c, is_for_people))
        *ret_exit = EXIT_UNAVAILABLE;

    if (prints_text(g, &c))
        report_print(&c);
    if (g->out != NULL)
        TRY(write_page(g, &c, err));
    return 0;
}

extern const struct command command_audit_report;

static int run(void *arguments, struct operands operands, struct err *err)
{
    const struct audit_given *g = arguments;
    const bool is_feed = g->follows || g->cursor != NULL || g->has_heartbeat,
               is_proof = g->proof != NULL || g->policy != NULL;
    if (!is_feed && !is_proof)
        return audit_run(arguments, operands, AUDIT_NEEDS_DOCUMENTS, report_work, err);

    struct walk_history_filter period = {0};
    TRY(read_filter(g, &period, err));
    if (is_feed)
        return audit_follow(&command_audit_report, g, period.since_ms, period.until_ms, err);
    return proof_make(g, period.since_ms, period.until_ms, err);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct audit_given, out, "out", "FILE", "Write the page to this file."),
    OPTION_TEXT(struct audit_given, secret, "secret", "NAME",
                "Only what concerns this secret, or those with this prefix, such as shop/."),
    OPTION_TEXT(struct audit_given, signer, "signer", "PATTERN",
                "Only the puts, removals and changes of the rules that these keys signed."),
    OPTION_TEXT(struct audit_given, outcome, "outcome", "OUTCOME",
                "Only walks that are granted, refused or unfinished. `changed` lists puts, removals and changes of the "
                "rules instead; the JSON has the last only then."),
    OPTION_TEXT(struct audit_given, use, "use", "USE", "Only walks with this use: open, sign or decrypt."),
    OPTION_FLAG(struct audit_given, follows, "follow",
                "Print one JSON line for each grant, denial, new document and change of the rules, from now or --since "
                "on, and keep running unless --until is given. It needs an auditor's key, and takes no filter."),
    OPTION_TEXT(struct audit_given, cursor, "cursor", "FILE",
                "With --follow: save the position in this file and the rules in FILE.seen, and resume there."),
    OPTION_FLAG(struct audit_given, has_heartbeat, "heartbeat", "With --follow: also print an event once a minute."),
    OPTION_TEXT(struct audit_given, proof, "proof", "FILE",
                "Save a proof that lists all walks under --policy from --since on, for `audit verify`."),
    OPTION_TEXT(struct audit_given, policy, "policy", "NAME", "The policy that the proof is about."),
    REPORT_FILTER_ROWS,
    AUDIT_ROWS,
};

const struct command command_audit_report = {
    .operands = "[--out FILE | --follow | --proof FILE]",
    COMMAND_OPTIONS(struct audit_given, options),
    .description = "Prints how often each workload has opened each secret in the period, and then the newest walks, "
                   "puts and removals, and who has changed the rules. With --out, it writes them as one HTML page, "
                   "with statistics and the state of mirrors and forks. "
                   "That also works after a secret was deleted, and an owner may ask about their own secrets.",
    .notes = audit_notes,
    .example = "enfilade audit report --since 7d --out week.html",
    .exit_codes = "0 done, 2 usage or a name that nothing knows, 3 the secret is another owner's, 4 the report is "
                  "incomplete: a log, a salt or a signer is missing, the JSON was cut without --count, or with "
                  "--workload, --subject or --signer the logs begin after --since, 5 a log was altered, the nodes' "
                  "details differ, or an approval, a key's input or an entry's details do not verify.",
    .run = run,
};
