/* html_format: writes HTML with texts in it, which it escapes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_HTML_FORMAT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_HTML_FORMAT_H

#include "common/base/bytes.h"

/* Like buf_printf, but the format may have no other conversion than %s. */
void html_format(struct buf *out, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
