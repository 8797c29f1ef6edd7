/* time_zones: a policy's key `zones`, from this host's tzdata. common/factors/zone.h says why it is there.
 *
 * libc is asked through TZ in the environment, so no other thread may read that meanwhile. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_TIME_ZONES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_TIME_ZONES_H

#include "common/documents/document.h"
#include "common/factors/solver.h"
#include "common/factors/zone.h"

/* Whenever a node may judge by this policy; at least a week, so that every weekday is in it. */
struct span time_zones_span(const struct document *policy);

struct zone_table {
    struct zone zone;
    struct zone_offset room[ZONE_OFFSETS_MAX];
};
/* ERR_CONFIG: tzdata is missing or has no such zone; the span is too long. */
MUST_CHECK int time_zones_table(const char *name, struct span when, struct zone_table *ret, struct err *err);

/* Writes the key anew in the text of a policy, or takes it out where no zone is named. when: NULL for the policy's own
 * span. ERR_CONFIG, document_parse's. */
MUST_CHECK int time_zones_write(struct buf *text, const char *source, const struct span *when, struct err *err);
/* Does every zone that it names have the offsets that tzdata has, for its whole span? ERR_CONFIG. */
MUST_CHECK int time_zones_check(const struct document *policy, const char *source, struct err *err);

#endif
