/* leaves: answers questions about a factor tree that need no facts. Leaves are numbered in the policy's order. */
#ifndef ENFILADE_FACTORS_LEAVES_H
#define ENFILADE_FACTORS_LEAVES_H

#include "common/factors/factor.h"

size_t factors_need(const struct factor *branch); /* how many of its children must be met */
/* Lists the leaves, and returns their number. */
size_t factors_leaves(const struct factor *tree, const struct factor *ret[FACTOR_LEAVES_MAX]);
/* Returns whether the tree is met if exactly the leaves in `met` are. Bit i stands for leaf i. */
bool factors_hold(const struct factor *tree, uint64_t met);
bool factors_have_type(const struct factor *tree, const struct factor_type *type); /* in any leaf */

struct factor_strength factors_strength(const struct factor *leaf);

#endif
