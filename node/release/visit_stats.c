/* visit_stats: updates fixed-size counters and histograms. */
#include "node/release/visit_stats.h"

#define FITS(name, wire, advice, exit_, text) _Static_assert((wire) < VISIT_STATS_CODES, "increase VISIT_STATS_CODES");
ERR_TABLE(FITS)

/* 2500 and 3500 are just above the deadlines for the mirrors and for the token. */
const unsigned visit_stats_bounds_ms[] = {1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 3500, 10000};

void visit_stats_add_denial(struct visit_stats *t, int code)
{
    unsigned wire = err_wire(code);
    t->denied[wire < VISIT_STATS_CODES ? wire : err_wire(ERR_INTERNAL)]++;
}

void visit_stats_add_duration(struct visit_stats *t, enum visit_phase phase, uint64_t ms)
{
    struct visit_stats_histogram *times = &t->phase[phase];
    for (size_t i = 0; i < VISIT_STATS_BUCKETS; i++)
        times->within[i] += ms <= visit_stats_bounds_ms[i];
    times->count++;
    times->sum_ms += ms;
}

const char *visit_stats_phase_name(enum visit_phase phase)
{
    static const char *const names[PHASE_COUNT] = {
        [PHASE_PARSE] = "parse",   [PHASE_JUDGE] = "judge", [PHASE_ATTEST] = "attest", [PHASE_APPRAISE] = "appraise",
        [PHASE_LOOKUP] = "lookup", [PHASE_TOKEN] = "token", [PHASE_WRITE] = "write",   [PHASE_CONFIRM] = "confirm",
    };
    return names[phase];
}
