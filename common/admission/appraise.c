/* appraise: evaluates a policy's factors against the facts of a visit. */
#include "common/admission/appraise.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/own_secrets.h"
#include <stdio.h>
#include <string.h>

static void name_leaf(const struct factor *f, char ret[APPRAISE_NAME_MAX])
{
    const char *format = evidence_asked(f);
    if (format != NULL)
        (void)snprintf(ret, APPRAISE_NAME_MAX, "%s:%s", f->type->name, format);
    else
        (void)snprintf(ret, APPRAISE_NAME_MAX, "%s", f->type->name);
}

static void evaluate(const struct factor *f, const struct appraise_facts *x, struct appraise_leaf *ret)
{
    struct explanation found = {"", ""};
    ret->code = f->type->evaluate(f->terms, x, &found);
    ret->met = ret->code == 0;

    memcpy(ret->expected, found.expected, EXPLANATION_TEXT_MAX);
    memcpy(ret->actual, found.actual, EXPLANATION_TEXT_MAX);
}

static int walk_tree(const struct factor *f, const struct appraise_facts *facts, struct appraise_verdict *v,
                     int *ret_code, unsigned depth);

/* Evaluates `all`, `any` or `at_least`. If too few children are met, the code is that of the first that is not, but
 * an alternative for other workloads counts last. */
static int walk_children(const struct factor *f, const struct appraise_facts *facts, struct appraise_verdict *v,
                         int *ret_code, unsigned depth)
{
    size_t met = 0;
    int first = ERR_POLICY;
    bool is_for_others = false;
    for (size_t i = 0; i < f->child_count; i++) {
        int code = ERR_INTERNAL;
        TRY(walk_tree(&f->children[i], facts, v, &code, depth + 1));
        if (code == 0) {
            met++;
        } else if (first == ERR_POLICY || (is_for_others && code != ERR_POLICY)) {
            first = code;
            is_for_others = code == ERR_DEVICE && f->kind == FACTOR_ANY && f->children[i].kind == FACTOR_ALL;
        }
    }

    const size_t need = factors_need(f);

    /* An empty group, or one that needs no child, is never met, because it would admit everybody. */
    bool is_met = f->child_count > 0 && need > 0 && met >= need;
    *ret_code = is_met ? 0 : first;
    return 0;
}

static int walk_tree(const struct factor *f, const struct appraise_facts *facts, struct appraise_verdict *v,
                     int *ret_code, unsigned depth)
{
    if (depth > FACTOR_DEPTH_MAX)
        return ERR_FULL;
    if (f->kind == FACTOR_ALL || f->kind == FACTOR_ANY || f->kind == FACTOR_AT_LEAST)
        return walk_children(f, facts, v, ret_code, depth);

    if (f->type == NULL)
        return ERR_POLICY; /* a leaf without a type is never met */
    if (v->count >= APPRAISE_LEAVES_MAX)
        return ERR_FULL;

    struct appraise_leaf *leaf = &v->leaf[v->count++];
    *leaf = (struct appraise_leaf){.code = ERR_POLICY};
    name_leaf(f, leaf->name);
    if (facts != NULL)
        evaluate(f, facts, leaf);
    *ret_code = leaf->code;
    return 0;
}

/* Returns whether the caller would pass with another secret. Only own_secrets fails with ERR_POLICY. */
static bool fails_only_for_secret(const struct factor *tree, const struct appraise_verdict *v)
{
    uint64_t met = 0, refused_secret = 0;
    for (size_t i = 0; i < v->count; i++) {
        met |= (uint64_t)v->leaf[i].met << i;
        refused_secret |= (uint64_t)(v->leaf[i].code == ERR_POLICY) << i;
    }
    return refused_secret != 0 && factors_hold(tree, met | refused_secret);
}

int appraise(const struct factor *tree, const struct appraise_facts *facts, struct appraise_verdict *ret)
{
    *ret = (struct appraise_verdict){.code = ERR_POLICY};

    int code = ERR_POLICY;
    struct appraise_facts with_tree = *facts;
    with_tree.tree = tree;
    TRY(walk_tree(tree, &with_tree, ret, &code, 0));

    ret->code = code != 0 && fails_only_for_secret(tree, ret) ? ERR_POLICY : code;
    return 0;
}

static bool reads_evidence(const struct factor *leaf)
{
    const struct own_secrets_terms *own = own_secrets_of(leaf);
    return evidence_asked(leaf) != NULL || (own != NULL && own->token != NULL);
}

int appraise_before_evidence(const struct factor *tree, const struct appraise_facts *facts,
                             struct appraise_verdict *ret)
{
    struct appraise_facts assumed = *facts;
    assumed.assumes_evidence = true;
    assumed.all_approve = true;
    TRY(appraise(tree, &assumed, ret));

    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const size_t count = factors_leaves(tree, leaves);
    ret->count = 0;
    for (size_t i = 0; i < count; i++)
        if (!ret->leaf[i].met || !reads_evidence(leaves[i]))
            ret->leaf[ret->count++] = ret->leaf[i];
    return 0;
}

int appraise_names(const struct factor *tree, char (*ret_names)[APPRAISE_NAME_MAX], size_t max, size_t *ret_count)
{
    struct appraise_verdict v = {0};
    int code;
    TRY(walk_tree(tree, NULL, &v, &code, 0));
    if (v.count > max)
        return ERR_FULL;

    for (size_t i = 0; i < v.count; i++)
        memcpy(ret_names[i], v.leaf[i].name, sizeof(v.leaf[i].name));
    *ret_count = v.count;
    return 0;
}
