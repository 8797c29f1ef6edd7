/* expiry_notice: says ahead which papers of a walk end soon, and who renews them how. Pure: time is passed in. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_EXPIRY_NOTICE_H
#define ENFILADE_ORCHESTRATOR_WALK_EXPIRY_NOTICE_H

#include "common/documents/document.h"
#include "orchestrator/base/notices.h"

/* At the steps of common/documents/expiry.h. d NULL is fine. */
void expiry_notice_document(struct notices *n, const struct document *d, uint64_t now_ms);
/* Of this device's certificate. */
void expiry_notice_device(struct notices *n, const char *id, uint64_t from_ms, uint64_t to_ms, uint64_t now_ms);

#endif
