/* time_zones: writes and checks a policy's `zones` key, using this host's tzdata.
 *
 * common/factors/zone.h explains why a policy carries its zones. This module changes TZ in the environment, so no
 * other thread may read the environment during a call. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_TIME_ZONES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_TIME_ZONES_H

#include "common/documents/document.h"
#include "common/factors/solver.h"
#include "common/factors/zone.h"

/* Returns the period in which nodes may use this policy. It is at least a week, so that it has every weekday. */
struct span time_zones_span(const struct document *policy);

struct zone_table {
    struct zone zone;
    struct zone_offset room[ZONE_OFFSETS_MAX];
};
/* ERR_CONFIG: tzdata is missing or has no such zone; the span is too long. */
MUST_CHECK int time_zones_table(const char *name, struct span when, struct zone_table *ret, struct err *err);

/* Rewrites the key in a policy's text, or removes it if the policy names no zone. `when` is NULL for the policy's
 * own period. Errors: ERR_CONFIG, and those of document_parse. */
MUST_CHECK int time_zones_write(struct buf *text, const char *source, const struct span *when, struct err *err);
/* Shortens a policy without an end to LIFETIME_WITH_ZONES_MS if it names a zone, and then calls time_zones_write. */
MUST_CHECK int time_zones_limit_and_write(struct buf *text, const char *source, struct err *err);
/* Checks that each zone in the policy has the offsets of tzdata for the policy's whole period. ERR_CONFIG. */
MUST_CHECK int time_zones_check(const struct document *policy, const char *source, struct err *err);

#endif
