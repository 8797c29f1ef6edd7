/* tally: counts denials by code and durations by phase, since the start of the process. Pure. */
#ifndef ENFILADE_NODE_TALLY_H
#define ENFILADE_NODE_TALLY_H

#include "common/base/err.h"
#include <stdint.h>

#define TALLY_CODES 64u /* above every wire code */
#define TALLY_BOUNDS 13u

enum tally_phase {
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

extern const unsigned tally_bounds_ms[TALLY_BOUNDS];

struct tally_times {
    uint64_t within[TALLY_BOUNDS]; /* how many took at most tally_bounds_ms[i] */
    uint64_t count, sum_ms;
};

struct tally {                    /* all zero at first */
    uint64_t denied[TALLY_CODES]; /* by wire code */
    struct tally_times phase[PHASE_COUNT];
};

void tally_denial(struct tally *t, int code);
void tally_time(struct tally *t, enum tally_phase phase, uint64_t ms);
const char *tally_phase_name(enum tally_phase phase);

#endif
