/* audit_report: the steps that `audit report` and `audit lookup` share. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_AUDIT_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_AUDIT_REPORT_H

#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/audit/audit.h"
#include "orchestrator/admin/ledger/walk_history.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/cli/description.h"

#define REPORT_FILTER_ROWS                                                                                             \
    OPTION_TEXT(struct audit_given, since, "since", "TIME",                                                            \
                "Only walks with an entry from this time on: 2026-12-24, 2026-12-24T19:00:00Z, or an age such as "     \
                "30min, 7d, 1w, 6mo or 1y."),                                                                          \
        OPTION_TEXT(struct audit_given, until, "until", "TIME",                                                        \
                    "Only walks with an entry before this time. A date includes that day."),                           \
        OPTION_TEXT(struct audit_given, device, "workload", "PATTERN",                                                 \
                    "Only walks of these workloads, or of one machine of a fleet."),                                   \
        OPTION_TEXT(struct audit_given, device, "device", "PATTERN", "Another name for --workload."),                  \
        OPTION_TEXT(struct audit_given, subject, "subject", "PATTERN",                                                 \
                    "Only walks with these subjects, such as a service account or a fleet's machine."),                \
        OPTION_TEXT(struct audit_given, operation, "operation", "PATTERN", "Only walks for these operations."),        \
        OPTION_TEXT(struct audit_given, node, "node", "PATTERN", "Only walks that visited these nodes."),              \
        OPTION_TEXT(struct audit_given, count, "count", "N", "List the newest N walks. Default: 20000."),              \
        AUDIT_WITHOUT_ROW

/* Reads the logs, and lists the walks that match the options and c->filter.matches_input. The caller
 * may also set c->totals.are_wanted and c->rules.are_wanted, and the rest of *c must be zeroed. The period and a filter
 * that matches nothing are reported on stderr, and missing and altered logs also in *ret_exit. If j is not NULL, it
 * receives the gaps and then the walks. Call walk_history_done afterwards, also after an error. */
MUST_CHECK int report_gather(const struct audit_given *g, struct loader *shelf, struct walk_history *c, struct json *j,
                             int *ret_exit, struct err *err);
/* Reads a time, a date or an age. A date means the start of that day, or with is_end the start of the next. If text is
 * NULL, *ret_ms is unchanged. ERR_USAGE. */
MUST_CHECK int report_read_moment(const char *text, const char *option, bool is_end, uint64_t *ret_ms, struct err *err);

/* audit_report_json.c */
void report_put_walk(struct json *j, const struct walk_history *c, const struct walk_record *p);
void report_put_change(struct json *j, const struct secret_change *change);
/* Writes a gap with all the keys that a walk has, so that scripts need no special case for it. */
void report_put_gap(struct json *j, const struct gap *gap);

/* These enclose the keys of any other row that is not a walk. */
void report_open_row(struct json *j, const char *outcome, uint64_t time_ms, uint64_t logged_ms);
void report_close_row(struct json *j);

/* audit_report_rules.c */
void report_rules_print(const struct walk_history *c);
void report_rules_put(struct json *j, const struct rule_change *row);

/* audit_report_notes.c */
#define REPORT_GAPS_MAX 20

struct report_gaps {
    const struct coverage *coverage;
    size_t position;                 /* in the coverage */
    struct gap own[REPORT_GAPS_MAX]; /* those that are not about a log */
    size_t own_count, own_taken;
};
struct report_gaps report_list_gaps(const struct walk_history *c);
bool report_next_gap(struct report_gaps *g, struct gap *ret); /* false when there are no more */
bool report_begins_late(const struct walk_history *c); /* Has pruning or a restore taken the start of the period? */

/* Returns "from ... to ...", without what pruning or a restore has taken. */
struct description report_period(const struct walk_history *c);

/* Says from when on the changes of the rules are complete, and what only the feed has. */
struct description report_rules_extent(const struct walk_history *c);

/* Warns on stderr if a filter has matched nothing. ERR_REFUSED if the secret is another owner's. Unless a log was
 * altered, which the exit code must say, it also has the errors of report_check_names. Those are only
 * warnings if the report lacks logs or names. */
MUST_CHECK int report_explain_empty_list(const struct audit_given *g, struct walk_history *c, bool is_altered,
                                         struct err *err);

/* audit_report_names.c */
/* ERR_USAGE if the filter's pattern matches no node that the network has had. */
MUST_CHECK int report_check_node(const struct walk_history *c, struct err *err);
/* For a report that is empty. ERR_USAGE if the filter has an exact name that no document and no log of any period
 * knows. It may read the logs again. */
MUST_CHECK int report_check_names(struct walk_history *c, struct err *err);

/* audit_report_text.c: prints the gaps, the period, the totals, the listed walks and the changes. */
void report_print(const struct walk_history *c);
void report_print_details(const struct walk_record *p); /* the indented lines of one walk */

#endif
