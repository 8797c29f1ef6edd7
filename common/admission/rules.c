/* rules: the checks that the chain checker, the chain generator and the node share. */
#include "common/admission/rules.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/documents/roster_attestation.h"
#include "common/documents/roster_keys.h"
#include <limits.h>
#include <string.h>

/* ---- checks against the status */

/* Only the version that the status names counts, so nobody can go back to an older policy with weaker rules. */
int rules_policy_in_force(const struct document *status, const struct document *policy, struct err *err)
{
    const struct status_entry *e = status_find_entry(&status->status, DOCUMENT_POLICY, bytes_str(policy->name));
    if (e == NULL)
        return err_set(err, ERR_POLICY, "policy %s: the status does not name it, so it is not active", policy->name);
    if (status_entry_names(e, policy) || mutant("CURRENT"))
        return 0;
    return err_set(err, ERR_STALE, "policy %s: the status names version %llu, not this one of version %llu",
                   policy->name, (unsigned long long)e->version, (unsigned long long)policy->version);
}

int rules_not_halted(const struct document *status, const char *policy, struct err *err)
{
    if (status_halts(status, BYTES_NONE, BYTES_NONE) && !mutant("HALTS"))
        return err_set(err, ERR_HALTED, "the network is halted");
    if (status_halts(status, BYTES_NONE, bytes_str(policy)) && !mutant("HALTS"))
        return err_set(err, ERR_HALTED, "policy %s is halted", policy);
    return 0;
}

int rules_in_service(const struct document *status, const char *stage, const char *node, struct err *err)
{
    if (status_revokes(status, REVOKED_NODE, bytes_str(node)) && !mutant("REVOKED_NODE"))
        return err_set(err, ERR_REVOKED, "stage %s: node %s is revoked", stage, node);
    if (status_halts(status, bytes_str(node), BYTES_NONE) && !mutant("HALTS"))
        return err_set(err, ERR_HALTED, "stage %s: node %s is halted", stage, node);
    return 0;
}

/* ---- one member */

int rules_filters(const struct policy_stage *p, const struct roster_node *n, struct err *err)
{
    const struct {
        const char *word;
        name_text *names;
        size_t count;
        const char *has;
    } rows[] = {
        {"region", p->regions, p->region_count, n->region},
        {"operator", p->operators, p->operator_count, n->operator_},
        {"vendor", p->vendors, p->vendor_count, n->vendor},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (rows[i].count > 0 && !name_list_has(rows[i].names, rows[i].count, rows[i].has))
            return err_set(err, ERR_CHAIN, "stage %s: node %s: the policy does not allow %s %s", p->name, n->name,
                           rows[i].word, rows[i].has);

    if (p->shares == SHARES_IN_TOKEN && !roster_shares_in_token(n))
        return err_set(err, ERR_CHAIN,
                       "stage %s: node %s opens shares in its host's memory (profile 4), and the "
                       "policy says shares: in_token; choose another node",
                       p->name, n->name);
    if (p->hsm_keys == HSM_KEYS_ATTESTED && !roster_attestation_exists(n))
        return err_set(err, ERR_CHAIN,
                       "stage %s: node %s has no key attestation, and the policy says hsm_keys: attested; choose "
                       "another node",
                       p->name, n->name);
    return 0;
}

int rules_node(const struct policy_stage *p, const struct envelope_member *m, const struct document *roster,
               const struct roster_node **ret_node, struct err *err)
{
    const struct roster_node *n = roster_find(roster, bytes_str(m->node));
    if (n == NULL || (n->roles & NODE_HSM) == 0)
        return err_set(err, ERR_CHAIN, "stage %s: node %s is not in the roster with the role hsm", p->name, m->node);
    if (n->profile != m->profile || !roster_keys_has_seal(n, m->seal))
        return err_set(
            err, ERR_CHAIN,
            "stage %s: node %s has a different seal key or profile than when the envelope was sealed; seal again",
            p->name, n->name);

    TRY(rules_filters(p, n, err));
    *ret_node = n;
    return 0;
}

/* ---- one stage */

/* Returns the fewest distinct values that any `need` of the nodes can have, by taking the largest groups of equal
 * values first. Returns UINT_MAX if there are fewer than `need` nodes. */
static unsigned least_distinct(const char *const *values, size_t count, unsigned need)
{
    bool used[SLOT_MAX] = {false};
    unsigned covered = 0, groups = 0;
    while (covered < need) {
        /* Find the largest group that is not used yet. */
        size_t best = 0, best_count = 0;
        for (size_t i = 0; i < count; i++) {
            size_t same = 0;
            for (size_t k = 0; k < count; k++)
                same += !used[k] && str_equal(values[i], values[k]);
            if (!used[i] && same > best_count) {
                best = i;
                best_count = same;
            }
        }
        if (best_count == 0)
            return UINT_MAX;

        const char *value = values[best];
        for (size_t k = 0; k < count; k++)
            used[k] = used[k] || str_equal(value, values[k]);
        covered += (unsigned)best_count;
        groups++;
    }
    return groups;
}

const char *rules_trait(const struct roster_node *n, enum trait trait)
{
    if (trait == TRAIT_REGION)
        return n->region;
    return trait == TRAIT_OPERATOR ? n->operator_ : n->vendor;
}

unsigned rules_min_distinct(const struct policy_stage *p, enum trait trait)
{
    if (trait == TRAIT_REGION)
        return p->min_regions;
    return trait == TRAIT_OPERATOR ? p->min_operators : p->min_vendors;
}

int rules_diverse(const struct policy_stage *p, const struct roster_node *const *nodes, size_t count, unsigned need,
                  struct err *err)
{
    for (enum trait t = 0; t < TRAIT_COUNT; t++) {
        const char *values[SLOT_MAX];
        for (size_t i = 0; i < count; i++)
            values[i] = rules_trait(nodes[i], t);

        unsigned found = least_distinct(values, count, need);
        if (found < rules_min_distinct(p, t))
            return err_set(err, ERR_CHAIN,
                           "stage %s: some %u of the listed members have %u distinct %ss, the policy requires %u",
                           p->name, need, found, trait_name(t), rules_min_distinct(p, t));
    }
    return 0;
}

/* ---- two members */

/* One token must not count as two members, whether under one name or under two. */
int rules_check_different_nodes(const struct roster_node *a, const struct roster_node *b, struct err *err)
{
    if (str_equal(a->name, b->name))
        return err_set(err, ERR_CHAIN, "node %s is listed twice", a->name);
    if (memcmp(a->seal, b->seal, EC_POINT_LEN) == 0)
        return err_set(err, ERR_CHAIN, "nodes %s and %s have the same seal key", a->name, b->name);
    return 0;
}

bool rules_are_apart(const struct policy_template *t, size_t a, size_t b, enum trait trait)
{
    for (const struct policy_apart *p = t->apart; p != NULL && p < t->apart + t->apart_count; p++) {
        bool names_both = (p->stage[0] == a && p->stage[1] == b) || (p->stage[0] == b && p->stage[1] == a);
        if (p->by == trait && names_both)
            return true;
    }
    return false;
}

int rules_check_pair(const struct policy_template *t, size_t at_a, const struct roster_node *a, size_t at_b,
                     const struct roster_node *b, struct err *err)
{
    TRY(rules_check_different_nodes(a, b, err));

    for (enum trait trait = 0; trait < TRAIT_COUNT; trait++) {
        bool distinct = (t->distinct & 1u << trait) != 0;
        if ((distinct || rules_are_apart(t, at_a, at_b, trait)) &&
            str_equal(rules_trait(a, trait), rules_trait(b, trait)))
            return err_set(err, ERR_CHAIN,
                           "%s in stage %s and %s in stage %s have the same %s, %s, which the policy's `%s` forbids",
                           a->name, t->stages[at_a].name, b->name, t->stages[at_b].name, trait_name(trait),
                           rules_trait(a, trait), distinct ? "distinct" : "apart");
    }
    return 0;
}
