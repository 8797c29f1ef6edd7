/* page: a chronicle as one HTML page that needs no script and no other file. Each part appends to `out`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_PAGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_PAGE_H

#include "orchestrator/admin/audit/audit_trust.h"
#include "orchestrator/admin/audit/chronicle.h"

/* page_text.c. Whatever came from a node or a document goes through page_text. */
void page_text(struct buf *out, const char *text);
void page_bytes(struct buf *out, struct bytes text);
void page_number(struct buf *out, uint64_t n); /* 12,345 */
enum page_time { PAGE_DAY, PAGE_LONG_DAY, PAGE_WEEK, PAGE_CLOCK, PAGE_MOMENT };
void page_time(struct buf *out, enum page_time form, uint64_t ms);     /* UTC */
void page_tally(struct buf *out, const uint64_t count[OUTCOME_COUNT]); /* "7 granted, 2 refused" */

/* page_figures.c: totals, time line, weeks, reasons. */
void page_figures(const struct chronicle *c, struct buf *out);
/* page_walks.c: the list, and the choices that hide some of them. ERR_NOMEM. */
MUST_CHECK int page_walks(const struct chronicle *c, struct buf *out, struct err *err);
/* page_nodes.c: logs, mirrors and forks; asks the nodes. Returns how many proofs of forks they keep. */
size_t page_nodes(const struct chronicle *c, const struct audit_trust *trust, struct buf *out);

#endif
