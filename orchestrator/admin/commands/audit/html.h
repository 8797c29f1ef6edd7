/* html: renders a walk history as one HTML page that needs no script and no other file.
 *
 * Every function appends to `out`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_HTML_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_HTML_H

#include "orchestrator/admin/commands/audit/audit_trust.h"
#include "orchestrator/admin/commands/audit/walk_history.h"

/* html_text.c. All text from a node or a document must go through html_text or html_bytes, which escape it. */
void html_text(struct buf *out, const char *text);
void html_bytes(struct buf *out, struct bytes text);
void html_number(struct buf *out, uint64_t n); /* 12,345 */
enum html_time { HTML_DAY, HTML_LONG_DAY, HTML_WEEK, HTML_CLOCK, HTML_DATE_TIME };
void html_time(struct buf *out, enum html_time form, uint64_t ms);     /* UTC */
void html_tally(struct buf *out, const uint64_t count[OUTCOME_COUNT]); /* "7 granted, 2 refused" */
/* Everything up to the heading "HEADING of NETWORK". The title is "Enfilade KIND: NETWORK". */
void html_head(struct buf *out, const char *kind, const char *heading, const char *network, struct bytes more_css);

/* html_stats.c: the totals, the timeline, and the tables of weeks and denials. */
void html_stats(const struct walk_history *c, struct buf *out);
/* html_walks.c: the list of walks and its filters. ERR_NOMEM. */
MUST_CHECK int html_walks(const struct walk_history *c, struct buf *out, struct err *err);
/* html_nodes.c: logs, mirrors and forks. It queries the nodes, and returns how many proofs of forks they have. */
size_t html_nodes(const struct walk_history *c, const struct audit_trust *trust, struct buf *out);

#endif
