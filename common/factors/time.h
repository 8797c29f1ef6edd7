/* time: the terms of the factor that judges when a workload calls. */
#ifndef ENFILADE_FACTORS_TIME_H
#define ENFILADE_FACTORS_TIME_H

#include "common/factors/factor.h"
#include "common/factors/zone.h"

struct time_terms {
    unsigned days;                     /* bit 0 = Monday … bit 6 = Sunday */
    unsigned from_minute, to_minute;   /* [from, to), 0..1440; from > to: over midnight */
    char zone_name[ZONE_NAME_MAX + 1]; /* "": UTC */
    const struct zone *zone;           /* NULL with a name: a draft without its table; never met */
};
extern const struct factor_type time_factor;

bool time_holds(const struct time_terms *f, uint64_t at_ms);
/* The first time after at_ms at which that may be otherwise; UINT64_MAX: none. */
uint64_t time_next_edge(const struct time_terms *f, uint64_t at_ms);

#endif
