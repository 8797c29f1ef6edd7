/* time: the terms of the factor that judges when a workload calls. */
#ifndef ENFILADE_FACTORS_TIME_H
#define ENFILADE_FACTORS_TIME_H

#include "common/factors/factor.h"

struct time_terms {
    unsigned days;                   /* bit 0 = Monday … bit 6 = Sunday */
    unsigned from_minute, to_minute; /* UTC, [from, to), 0..1440; from > to: over midnight */
};
extern const struct factor_type time_factor;

#endif
