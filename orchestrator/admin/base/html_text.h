/* html_text: writes text, numbers and times as HTML. Every function appends to `out`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_HTML_TEXT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_HTML_TEXT_H

#include "common/base/bytes.h"

/* All text from a node or a document must go through html_text or html_bytes, which escape it. */
void html_text(struct buf *out, const char *text);
void html_bytes(struct buf *out, struct bytes text);
void html_number(struct buf *out, uint64_t n); /* 12,345 */
enum html_time { HTML_DAY, HTML_LONG_DAY, HTML_WEEK, HTML_CLOCK, HTML_DATE_TIME };
void html_time(struct buf *out, enum html_time form, uint64_t ms); /* UTC */
/* Everything up to the heading "HEADING of NETWORK". The title is "Enfilade KIND: NETWORK". */
void html_head(struct buf *out, const char *kind, const char *heading, const char *network, struct bytes more_css);

#endif
