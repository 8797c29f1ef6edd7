/* dice: gives a property test the same random numbers for the same seed. */
#ifndef ENFILADE_TESTS_DICE_H
#define ENFILADE_TESTS_DICE_H

#include <stdint.h>

struct dice {
    uint64_t state; /* begins as the seed */
};

/* Returns a number below `sides`. Source: SplitMix64. */
static inline unsigned dice_roll(struct dice *d, unsigned sides)
{
    d->state += UINT64_C(0x9e3779b97f4a7c15);
    uint64_t x = d->state;
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return (unsigned)((x ^ x >> 31) % sides);
}

static inline bool dice_one_in(struct dice *d, unsigned count)
{
    return dice_roll(d, count) == 0;
}

#endif
