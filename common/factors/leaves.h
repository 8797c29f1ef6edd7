/* leaves: questions to a tree of factors that need no facts. Leaves count in the policy's order. */
#ifndef ENFILADE_FACTORS_LEAVES_H
#define ENFILADE_FACTORS_LEAVES_H

#include "common/factors/factor.h"

size_t factors_need(const struct factor *branch); /* so many of its children */
size_t factors_leaves(const struct factor *tree, const struct factor *ret[FACTOR_LEAVES_MAX]);
bool factors_hold(const struct factor *tree, uint64_t met); /* met: a bit for each leaf */
unsigned factors_level(const struct factor *tree);          /* the least that reads it */
unsigned factors_first_level(const void *terms);            /* factor_type.level of what release 0.1 reads */
unsigned factors_second_level(const void *terms);           /* the same for release 0.2 */

#endif
