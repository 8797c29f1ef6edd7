/* visit_stats: counts denials by code and visit durations by phase, for the metrics. */
#ifndef ENFILADE_NODE_RELEASE_VISIT_STATS_H
#define ENFILADE_NODE_RELEASE_VISIT_STATS_H

#include "common/base/err.h"
#include <stdint.h>

#define VISIT_STATS_CODES 64u /* greater than every wire code */
#define VISIT_STATS_BUCKETS 13u

enum visit_phase {
    PHASE_PARSE,
    PHASE_JUDGE,
    PHASE_ATTEST,
    PHASE_APPRAISE,
    PHASE_LOOKUP,
    PHASE_TOKEN,
    PHASE_WRITE,
    PHASE_CONFIRM,
    PHASE_COUNT,
};

extern const unsigned visit_stats_bounds_ms[VISIT_STATS_BUCKETS];

struct visit_stats_histogram {
    uint64_t within[VISIT_STATS_BUCKETS]; /* how many took at most visit_stats_bounds_ms[i] */
    uint64_t count, sum_ms;
};

struct visit_stats {                    /* since the start of the process; initialize it with zeros */
    uint64_t denied[VISIT_STATS_CODES]; /* by wire code */
    struct visit_stats_histogram phase[PHASE_COUNT];
};

void visit_stats_add_denial(struct visit_stats *t, int code);
void visit_stats_add_duration(struct visit_stats *t, enum visit_phase phase, uint64_t ms);
const char *visit_stats_phase_name(enum visit_phase phase);

#endif
