/* time: declares the terms of the factor that checks the time of a request. */
#ifndef ENFILADE_FACTORS_TIME_H
#define ENFILADE_FACTORS_TIME_H

#include "common/factors/factor.h"
#include "common/factors/zone.h"

struct time_terms {
    unsigned days;                     /* bit 0 = Monday … bit 6 = Sunday */
    unsigned from_minute, to_minute;   /* [from, to), 0..1440; if from > to, the window spans midnight */
    char zone_name[ZONE_NAME_MAX + 1]; /* "" for UTC */
    const struct zone *zone;           /* NULL for UTC; also NULL, and never met, if a draft lacks the zone */
};
extern const struct factor_type time_factor;

bool time_holds(const struct time_terms *f, uint64_t at_ms);
/* Returns the first time after at_ms at which time_holds may change, or UINT64_MAX. */
uint64_t time_next_edge(const struct time_terms *f, uint64_t at_ms);

#endif
