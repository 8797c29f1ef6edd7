/* html: renders a walk history as one HTML page that needs no script and no other file.
 *
 * Every function appends to `out`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_HTML_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_HTML_H

#include "orchestrator/admin/base/html_text.h"
#include "orchestrator/admin/commands/audit/audit_trust.h"
#include "orchestrator/admin/ledger/walk_history.h"

/* html_stats.c: the totals, the timeline, and the tables of weeks and denials. */
void html_stats(const struct walk_history *c, struct buf *out);
const char *html_denial_words(uint64_t wire_code);
/* html_walks.c: the list of walks and its filters. */
void html_walks(const struct walk_history *c, struct buf *out);
/* html_nodes.c: logs, mirrors and forks. It queries the nodes, and returns how many proofs of forks they have. */
size_t html_nodes(const struct walk_history *c, const struct audit_trust *trust, struct buf *out);
void html_changes(const struct walk_history *c, struct buf *out);

/* audit_report_rules.c */
void html_rules(const struct walk_history *c, struct buf *out);

#endif
