/* tally: counters of fixed size. */
#include "node/release/tally.h"

#define FITS(name, wire, advice, exit_, text) _Static_assert((wire) < TALLY_CODES, "raise it");
ERR_TABLE(FITS)

/* 2500 and 3500 lie just above the deadlines of mirrors and token. */
const unsigned tally_bounds_ms[] = {1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 3500, 10000};

void tally_denial(struct tally *t, int code)
{
    unsigned wire = err_wire(code);
    t->denied[wire < TALLY_CODES ? wire : err_wire(ERR_INTERNAL)]++;
}

void tally_time(struct tally *t, enum tally_phase phase, uint64_t ms)
{
    struct tally_times *times = &t->phase[phase];
    for (size_t i = 0; i < TALLY_BOUNDS; i++)
        times->within[i] += ms <= tally_bounds_ms[i];
    times->count++;
    times->sum_ms += ms;
}

const char *tally_phase_name(enum tally_phase phase)
{
    static const char *const names[PHASE_COUNT] = {
        [PHASE_PARSE] = "parse",   [PHASE_JUDGE] = "judge", [PHASE_ATTEST] = "attest", [PHASE_APPRAISE] = "appraise",
        [PHASE_LOOKUP] = "lookup", [PHASE_TOKEN] = "token", [PHASE_WRITE] = "write",   [PHASE_CONFIRM] = "confirm",
    };
    return names[phase];
}
