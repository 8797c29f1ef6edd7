/* leaves: traverses a factor tree. */
#include "common/factors/leaves.h"
#include <assert.h>

size_t factors_need(const struct factor *branch)
{
    if (branch->kind == FACTOR_ALL)
        return branch->child_count;
    return branch->kind == FACTOR_ANY ? 1 : branch->at_least;
}

static void add_leaves(const struct factor *f, const struct factor **to, size_t *count)
{
    for (size_t i = 0; i < f->child_count; i++)
        add_leaves(&f->children[i], to, count);
    if (f->kind != FACTOR_LEAF)
        return;
    assert(*count < FACTOR_LEAVES_MAX);
    to[(*count)++] = f;
}

size_t factors_leaves(const struct factor *tree, const struct factor *ret[FACTOR_LEAVES_MAX])
{
    size_t count = 0;
    add_leaves(tree, ret, &count);
    return count;
}

/* Shifts the bits of its leaves out of *met. */
static bool holds(const struct factor *f, uint64_t *met)
{
    if (f->kind == FACTOR_LEAF) {
        bool is_met = (*met & 1) != 0;
        *met >>= 1;
        return is_met;
    }

    size_t count = 0;
    for (size_t i = 0; i < f->child_count; i++)
        count += holds(&f->children[i], met);
    return count >= factors_need(f);
}

bool factors_hold(const struct factor *tree, uint64_t met)
{
    return holds(tree, &met);
}

bool factors_have_type(const struct factor *tree, const struct factor_type *type)
{
    for (size_t i = 0; i < tree->child_count; i++)
        if (factors_have_type(&tree->children[i], type))
            return true;
    return tree->type == type;
}

struct factor_strength factors_strength(const struct factor *leaf)
{
    if (leaf->type->strength == NULL)
        return (struct factor_strength){NEEDS_UNKNOWN, .effort = 0};
    return leaf->type->strength(leaf->terms);
}
