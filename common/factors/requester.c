/* requester: asks each leaf twice, with the requester's own evidence and with any, and combines the answers. */
#include "common/factors/requester.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"

struct outcome {
    enum admitted own; /* with what the requester has */
    bool is_possible;  /* with any further evidence */
    bool is_personal;  /* one of those possible ways asks for the requester's name or for its evidence */
};

struct tally { /* of the children of one branch */
    size_t yes_count, perhaps_count, possible_count;
    bool is_personal;
};

static enum admitted ask(const struct factor *leaf, const struct requester_facts *facts)
{
    const enum factor_needs needs = factors_strength(leaf).needs;
    if (needs == NEEDS_ENROLMENT && facts->who.kind != REQUESTER_ENROLLED)
        return ADMITTED_NO;
    if (needs == NEEDS_CERTIFICATE && facts->who.kind == REQUESTER_GUEST)
        return ADMITTED_NO;

    return leaf->type->admits != NULL ? leaf->type->admits(leaf->terms, facts)
                                      : requester_facts_if_conditions_hold(facts);
}

static bool identifies(const struct factor *leaf, const struct requester *who)
{
    if (who->evidence != NULL)
        return evidence_allows_guests(leaf);
    return evidence_of(leaf) != NULL || factors_strength(leaf).needs == NEEDS_ENROLMENT;
}

static struct outcome try_leaf(const struct factor *leaf, const struct requester_facts *facts)
{
    if (facts->filter != NULL && !facts->filter(leaf, facts->filter_arg))
        return (struct outcome){};

    const enum admitted own = ask(leaf, facts);
    if (own != ADMITTED_NO)
        return (struct outcome){own, true, identifies(leaf, &facts->who)};
    if (facts->who.has_any_evidence || factors_strength(leaf).needs == NEEDS_ENROLMENT)
        return (struct outcome){};

    struct requester_facts with_more = *facts;
    with_more.who.has_any_evidence = true;
    return (struct outcome){.is_possible = ask(leaf, &with_more) != ADMITTED_NO};
}

static void tally_add(struct tally *t, struct outcome child)
{
    t->yes_count += child.own == ADMITTED_YES;
    t->perhaps_count += child.own == ADMITTED_PERHAPS;
    t->possible_count += child.is_possible;
    t->is_personal |= child.is_personal;
}

static struct outcome tally_outcome(const struct tally *t, size_t need)
{
    if (t->possible_count < need)
        return (struct outcome){};

    struct outcome result = {ADMITTED_NO, true, t->is_personal};
    if (t->yes_count + t->perhaps_count >= need)
        result.own = t->yes_count >= need ? ADMITTED_YES : ADMITTED_PERHAPS;
    return result;
}

/* An `any` with names is a list of readers. A workload that it leaves out is not meant by the token beside them. */
static bool lists_only_others(const struct factor *f, struct outcome result, const struct requester *who)
{
    const bool needs_more = result.is_possible && result.own == ADMITTED_NO && !result.is_personal;
    return needs_more && who->device != NULL && f->kind == FACTOR_ANY && factors_have_type(f, &device_name_factor);
}

/* Most alternatives begin with other workloads' names, so a branch ends as soon as it cannot be met. */
static struct outcome try_tree(const struct factor *f, const struct requester_facts *facts)
{
    if (f->kind == FACTOR_LEAF)
        return try_leaf(f, facts);

    const size_t need = factors_need(f);
    struct tally t = {};
    for (size_t i = 0; i < f->child_count && t.possible_count + (f->child_count - i) >= need; i++)
        tally_add(&t, try_tree(&f->children[i], facts));

    const struct outcome result = tally_outcome(&t, need);
    return lists_only_others(f, result, &facts->who) ? (struct outcome){} : result;
}

enum admitted requester_meets(const struct factor *const *trees, size_t count, const struct requester_facts *facts)
{
    struct tally t = {};
    for (size_t i = 0; i < count && t.possible_count == i; i++)
        tally_add(&t, try_tree(trees[i], facts));
    const struct outcome all = tally_outcome(&t, count);

    /* Some enrolled workload with a token would pass most policies by its name, which says nothing about the token. */
    const struct requester *who = &facts->who;
    if (who->evidence != NULL && who->kind == REQUESTER_ENROLLED && !all.is_personal)
        return ADMITTED_NO;
    if (all.own != ADMITTED_NO)
        return all.own;
    return all.is_personal ? ADMITTED_PERHAPS : ADMITTED_NO;
}

bool requester_may_meet(const struct factor *tree, const char *id)
{
    struct device d = {.ak_hash = {1}};
    WORDS_COPY(d.id, id);
    const struct requester_facts facts = {.who = {REQUESTER_ENROLLED, &d, .has_any_evidence = true},
                                          .assumes_conditions = true};
    return requester_meets(&tree, 1, &facts) != ADMITTED_NO;
}
