/* lifetimes: how long documents are valid unless the user says otherwise. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_LIFETIMES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_LIFETIMES_H

#include "common/documents/lifetime.h"

#define INVENTORY_SPAN_MS (30 * DAY_MS)
#define STATUS_SPAN_MS (3 * DAY_MS) /* renewed twice a day, which leaves days to fix a failing renewal */

/* Reads the value of --expires, which is a duration that cannot be taken for months. ERR_USAGE. */
MUST_CHECK int lifetimes_parse_span(const char *text, uint64_t *ret_ms, struct err *err);
/* The same, or "never". A duration that equals an old default gets one more second, so that it counts as chosen. */
MUST_CHECK int lifetimes_parse(const char *text, uint64_t *ret_ms, struct err *err);

#endif
