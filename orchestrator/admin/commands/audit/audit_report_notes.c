/* audit_report_notes: says what a report's answer does not cover. */
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/audit/audit_report.h"
#include "orchestrator/admin/ledger/node_access.h"
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

bool report_begins_late(const struct walk_history *c)
{
    return c->pruned_ms != 0 && c->pruned_ms >= c->filter.since_ms;
}

/* It is rounded up, so that --since with this time is complete. */
static uint64_t covered_since_ms(const struct walk_history *c)
{
    return report_begins_late(c) ? c->pruned_ms + 1000 : c->filter.since_ms;
}

struct description report_period(const struct walk_history *c)
{
    const uint64_t until_ms = c->filter.until_ms, since_ms = min_u64(covered_since_ms(c), until_ms);
    const bool has_first_entry = c->span.from_ms <= c->span.to_ms, is_open = until_ms == UINT64_MAX;

    return printed_text("from %s%s to %s%s",
                        since_ms > 0 || has_first_entry ? time_text(since_ms > 0 ? since_ms : c->span.from_ms).text
                                                        : "the start of the logs",
                        since_ms == 0 && has_first_entry ? " (the start of the logs)" : "",
                        time_text(is_open ? c->read_ms : until_ms).text, is_open ? " (now)" : "");
}

/* ---- gaps: those of the logs, and then the report's own */

static bool may_see_all_names(void)
{
    return !node_access_was_refused() && node_access_owner() == NULL;
}

/* Returns the first root that this machine knows if the period begins before that, or else NULL. */
static const struct document *late_root(const struct walk_history *c)
{
    const struct document *first = history_late_first_root(&c->history);
    return first != NULL && first->issued_ms > covered_since_ms(c) ? first : NULL;
}

static bool lacks_log(const struct walk_history *c)
{
    struct gap gap;
    for (size_t position = 0; coverage_next_gap(&c->coverage, &position, &gap);)
        if (gap.is_missing)
            return true;
    return false;
}

/* Is a log missing, or a name that the filter needs? */
static bool lacks_entries(const struct walk_history *c)
{
    const bool lacks_callers = c->stats.unknown_caller_count > 0 && node_access_owner() == NULL;
    return lacks_log(c) || lacks_callers || c->stats.unknown_secret_count > 0 || c->history.newer_inventory.code != 0;
}

struct description report_rules_extent(const struct walk_history *c)
{
    const bool is_whole = !c->rules.is_cut && c->rules.unsigned_count == 0 && late_root(c) == NULL && !lacks_log(c);
    const bool lacks_details = c->stats.unknown_change_count > 0 || !may_see_all_names();
    return printed_text(
        "This list is %s %s for roots, rosters, inventories and policies%s. Only the feed has revocations, which "
        "include the removal of a workload; halts, which include the removal of a policy; withdrawals; the lifts of "
        "all these; resets of the clock; issuers' keys; when a policy took effect; what an inventory changed; and what "
        "a "
        "restore has lost.",
        is_whole ? "complete" : "INCOMPLETE", report_period(c).text,
        lacks_details ? ", except for replaced inventories and deleted policies whose details no node has shown" : "");
}

#define WRITTEN_WITH_DETAILS 4u /* the logs of release 0.3 and earlier have no details */

/* Returns why the report has fewer names than it could have, or NULL. */
static const char *names_note(const struct walk_history *c)
{
    if (node_access_was_refused())
        return "Some names are not known, because " NODE_ACCESS_REFUSED ".";
    if (node_access_owner() != NULL && c->filter.secret == NULL)
        return "Some names are not known, because " NODE_ACCESS_OWN_ONLY ".";
    bool needs_details =
        c->filter.secret != NULL || c->filter.prefix != NULL || c->filter.subject != NULL || c->filter.signer != NULL;
    const struct document *status = c->history.status;
    if (needs_details && status != NULL && status->status.written_level < WRITTEN_WITH_DETAILS)
        return "Entries that an earlier release has logged in this network have no versions, subjects, refusals or "
               "removals.";
    return NULL;
}

__attribute__((format(printf, 3, 4))) static void add_gap(struct report_gaps *g, bool is_missing, const char *format,
                                                          ...)
{
    struct gap *gap = &g->own[g->own_count++];
    gap->is_missing = is_missing;

    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(gap->text, sizeof(gap->text), format, arguments);
    va_end(arguments);
}

static void note_period(const struct walk_history *c, struct report_gaps *g)
{
    if (report_begins_late(c))
        add_gap(g, false,
                "Walks, puts and removals before %s may be missing, because earlier entries were pruned or lost in a "
                "restore.",
                time_text(covered_since_ms(c)).text);

    if (c->reset_ms > c->filter.since_ms && c->filter.until_ms != UINT64_MAX)
        add_gap(
            g, false,
            "The clock was reset at %s, so earlier entries may be dated after the period. To see them, omit --until.",
            time_text(c->reset_ms).text);
}

static void note_cuts(const struct walk_history *c, struct report_gaps *g)
{
    if (c->stats.total.all > c->most)
        add_gap(g, false,
                "Only the newest %zu of %" PRIu64
                " walks are listed. For others, use --count, --until or another filter.",
                c->most, c->stats.total.all);
    if (c->stats.left_out_count > 0)
        add_gap(g, false,
                "Up to %" PRIu64 " rows about requests for approval were left out, because there were too many in one "
                "minute. The nodes have only counted them.",
                c->stats.left_out_count);
    if (c->changes.is_cut)
        add_gap(g, false, "Only the newest puts and removals are listed. For others, use --until.");
    if (c->totals.is_cut)
        add_gap(g, false,
                "The counts omit older walks, because there are too many secrets and callers. For those, use --until.");
}

/* With lacks_log, these are the cases in which report_rules_extent says INCOMPLETE. */
static void note_rules(const struct walk_history *c, struct report_gaps *g)
{
    const struct document *first = c->rules.are_wanted ? late_root(c) : NULL;
    if (first != NULL)
        add_gap(g, true,
                "This machine knows no root before version %" PRIu64
                ", so earlier changes of the rules and their signers may be missing. Run this on a machine that was "
                "connected earlier, or give --since %s.",
                first->version, time_text(first->issued_ms + 1000).text);
    if (c->rules.is_cut)
        add_gap(g, true, "There are too many changes of the rules, so some are not listed. Use a shorter period.");
    if (c->rules.unsigned_count > 0)
        add_gap(g, true,
                "Not all signers of %zu changes of the rules are known, so --signer omits them. The nodes no longer "
                "have those documents, or this machine was connected after them. To skip older changes, use --since.",
                c->rules.unsigned_count);
}

struct report_gaps report_list_gaps(const struct walk_history *c)
{
    struct report_gaps g = {.coverage = &c->coverage};
    note_period(c, &g);
    note_cuts(c, &g);
    note_rules(c, &g);

    if (c->history.newer_inventory.code != 0)
        add_gap(&g, true, "Names of workloads may be missing. %s.", c->history.newer_inventory.text);
    if (c->filter.use != NULL && c->stats.unknown_use_count > 0)
        add_gap(&g, true,
                "The use of %" PRIu64 " granted walks is not known here, so --use omits them. Run this on the "
                "host of the key's node with --node NAME.",
                c->stats.unknown_use_count);
    if (c->stats.unknown_secret_count > 0)
        add_gap(&g, true,
                "The secret of %" PRIu64 " granted walks is not known, because their salts were erased or their "
                "nodes did not show them. To skip older walks, use --since.",
                c->stats.unknown_secret_count);
    if (c->stats.unknown_attempt_count > 0)
        add_gap(&g, false,
                "The %s of %" PRIu64 " refused or unfinished walks is not known, so the filter omits them. %s.",
                c->filter.use != NULL ? "secret, caller or use" : "secret or caller", c->stats.unknown_attempt_count,
                may_see_all_names() ? "Their nodes have lost, erased or withheld the names"
                                    : "Only an auditor may see the names of all walks");
    if (c->stats.unknown_caller_count > 0)
        add_gap(&g, node_access_owner() == NULL,
                "The caller of %" PRIu64 " granted walks is not known, so the filter omits them. Their nodes have "
                "lost, erased or withheld the names. To skip older walks, use --since.",
                c->stats.unknown_caller_count);
    if (c->stats.nameless_count > 0 && !node_access_was_refused())
        add_gap(&g, false,
                "%" PRIu64 " of the openings lack their names, because no node that answered has shown them. They "
                "were erased or lost, or are kept only on a node that is down.",
                c->stats.nameless_count);
    if (c->stats.unknown_change_count > 0 && may_see_all_names())
        add_gap(&g, c->filter.has_only_changes,
                "Puts and removals may be missing, because no node that answered has shown the details of %" PRIu64
                " logged documents. They were erased or lost, are kept only on a node that is down, or were never "
                "recorded by the release that logged them. To skip older ones, use --since.",
                c->stats.unknown_change_count);
    if (names_note(c) != NULL)
        add_gap(&g, c->filter.has_only_changes && node_access_was_refused(), "%s", names_note(c));
    return g;
}

bool report_next_gap(struct report_gaps *g, struct gap *ret)
{
    if (coverage_next_gap(g->coverage, &g->position, ret))
        return true;
    if (g->own_taken == g->own_count)
        return false;

    *ret = g->own[g->own_taken++];
    return true;
}

/* ---- an empty list must not pass for "nobody has read it" if the question was the wrong one */

static bool is_of_other_owner(const struct walk_history *c, const char *secret)
{
    const struct document *root = shelf_root(c->shelf->shelf);
    const uint8_t *user = node_access_owner();
    if (user == NULL || root == NULL || secret == NULL)
        return false;

    const struct root_owner *owner = secret_name_owner(root->root.owners, root->root.owner_count, secret);
    return owner != NULL && memcmp(owner->key.public, team_of_key(root, secret, user), ED25519_PUBLIC_LEN) != 0;
}

static void warn_of_filters(const struct audit_given *g)
{
    const struct {
        const char *option, *value, *advice;
    } filters[] = {
        {"secret", g->secret, ""},
        {"node", g->node, ""},
        {"outcome", g->outcome, ""},
        {"use", g->use, ""},
        {"signer", g->signer, ""},
        {"subject", g->subject, ""},
        {"workload", g->device, " (it selects only enrolled workloads; for a guest, use --subject)"},
        {"operation", g->operation, " (if that is a secret's name, use --secret)"},
    };

    size_t count = 0;
    for (size_t i = 0; i < COUNT_OF(filters); i++) {
        if (filters[i].value == NULL)
            continue;
        if (count++ == 0)
            (void)fprintf(stderr, "enfilade: warning: no %s in that period matches",
                          g->signer != NULL ? "put or removal" : "walk");
        (void)fprintf(stderr, " --%s %s%s", filters[i].option, filters[i].value, filters[i].advice);
    }

    if (count > 0)
        (void)fprintf(stderr, "\n");
}

static int check_names(struct walk_history *c, struct err *err)
{
    const int rc = report_check_names(c, err);
    if (rc != ERR_USAGE || !lacks_entries(c))
        return rc;

    /* What is missing may have the name, and the report says so with its exit code. */
    (void)fprintf(stderr, "enfilade: warning: %s\n", err->text);
    return 0;
}

int report_explain_empty_list(const struct audit_given *g, struct walk_history *c, bool is_altered, struct err *err)
{
    const struct walk_history_filter *f = &c->filter;
    if (c->walk_record_count > 0)
        return 0;
    if (is_of_other_owner(c, g->secret))
        return err_set(err, ERR_REFUSED, "'%s' belongs to another owner; ask that owner or an auditor", g->secret);
    if (c->changes.count == 0 && !is_altered)
        TRY(check_names(c, err));
    if ((f->signer != NULL && c->changes.count + c->rules.listed_count > 0) ||
        (f->matches_input != NULL && f->secret != NULL))
        return 0;

    const bool has_other_filter = walk_history_selects_walks(f) || f->node != NULL || f->signer != NULL;
    if (has_other_filter)
        warn_of_filters(g);
    else if (g->secret != NULL && c->changes.count == 0)
        (void)fprintf(stderr, "enfilade: warning: no %s was found for a secret named '%s%s' in that period\n",
                      f->has_only_changes ? "put or removal" : "entry", g->secret, f->prefix != NULL ? "*" : "");
    return 0;
}
