/* quorum: evaluates groups in the order of their definition, so that members are evaluated before their group. */
#include "common/ledger/quorum.h"
#include <string.h>

#define BIT(index) (UINT64_C(1) << (index))

static unsigned bits(uint64_t set)
{
    return (unsigned)__builtin_popcountll(set);
}

void quorum_of_mirrors(const struct mirrors *mirrors, struct quorum *ret)
{
    *ret = (struct quorum){
        .witness_count = mirrors->count,
        .top = {.name = "mirrors", .need = mirrors_quorum(mirrors->count), .witnesses = BIT(mirrors->count) - 1}};
    memcpy(ret->witness, mirrors->key, mirrors->count * sizeof(mirrors->key[0]));
}

/* Sums the cost of the group's cheapest members. This is exact because no witness or group is a member twice. */
static unsigned least_of(const struct quorum_group *g, const unsigned *least)
{
    unsigned taken = bits(g->witnesses) < g->need ? bits(g->witnesses) : g->need, sum = taken;
    for (uint64_t left = g->groups; taken < g->need && left != 0; taken++) {
        int best = __builtin_ctzll(left);
        for (int i = best + 1; i < QUORUM_GROUPS_MAX; i++)
            if ((left & BIT(i)) != 0 && least[i] < least[best])
                best = i;
        sum += least[best];
        left &= ~BIT(best);
    }
    return sum;
}

unsigned quorum_least(const struct quorum *q)
{
    unsigned least[QUORUM_GROUPS_MAX] = {0};
    for (size_t i = 0; i < q->group_count; i++)
        least[i] = least_of(&q->group[i], least);
    return least_of(&q->top, least);
}

static unsigned met_in(const struct quorum_group *g, uint64_t witnesses, uint64_t groups)
{
    return bits(g->witnesses & witnesses) + bits(g->groups & groups);
}

int quorum_verify(const struct quorum *q, struct bytes note, unsigned *ret_count, struct err *err)
{
    bool has_signed[COSIGN_KEYS_MAX];
    uint64_t witnesses = 0, groups = 0;
    TRY(cosign_signers(note, q->witness, q->witness_count, has_signed, err));

    for (size_t i = 0; i < q->witness_count; i++)
        witnesses |= has_signed[i] ? BIT(i) : 0;
    for (size_t i = 0; i < q->group_count; i++)
        groups |= met_in(&q->group[i], witnesses, groups) >= q->group[i].need ? BIT(i) : 0;
    *ret_count = bits(witnesses);

    const struct quorum_group *g = &q->top;
    if (met_in(g, witnesses, groups) >= g->need)
        return 0;
    if (g->groups == 0 && bits(g->witnesses) == q->witness_count)
        return err_set(err, ERR_QUORUM, "%u cosignatures of %zu mirrors, but the policy requires %u", *ret_count,
                       q->witness_count, g->need);

    /* Report the innermost group that is not met. */
    while ((g->groups & ~groups) != 0)
        g = &q->group[__builtin_ctzll(g->groups & ~groups)];
    return err_set(err, ERR_QUORUM, "%u cosignatures, but group '%s' has only %u and the policy requires %u",
                   *ret_count, g->name, met_in(g, witnesses, groups), g->need);
}
