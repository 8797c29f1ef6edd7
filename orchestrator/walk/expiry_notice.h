/* expiry_notice: warns about documents and certificates that expire soon, and says how to renew them. The caller
 * passes in the time. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_EXPIRY_NOTICE_H
#define ENFILADE_ORCHESTRATOR_WALK_EXPIRY_NOTICE_H

#include "common/documents/document.h"
#include "orchestrator/base/notices.h"

/* Uses the thresholds of common/documents/expiry.h. d may be NULL. */
void expiry_notice_document(struct notices *n, const struct document *d, uint64_t now_ms);
/* The same for this device's certificate. */
void expiry_notice_device(struct notices *n, const char *id, uint64_t from_ms, uint64_t to_ms, uint64_t now_ms);

#endif
