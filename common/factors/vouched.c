/* vouched: requires that enough of the listed signers have confirmed the device's keys in the inventory. */
#include "common/factors/vouched.h"
#include "common/base/mutant.h"
#include "common/factors/leaves.h"
#include "common/factors/requester_facts.h"
#include <string.h>

struct raw_vouched {
    char *count, **by;
    unsigned by_count;
};
static const cyaml_schema_field_t vouched_fields[] = {
    FIELD_TEXT("count", struct raw_vouched, count),
    FIELD_TEXTS("by", CYAML_FLAG_DEFAULT, struct raw_vouched, by, 1, VOUCHED_SIGNERS_MAX),
    CYAML_FIELD_END,
};

static int read_vouched(struct reader *r, const void *raw, void *ret_terms)
{
    const struct raw_vouched *given = raw;
    struct vouched_terms *t = ret_terms;
    TRY(read_vkeys(r, "vouched.by", given->by, given->by_count, &t->signers, &t->signer_count));
    return read_unsigned(r, "vouched.count", given->count, 1, given->by_count, &t->count);
}

bool vouchers_have(const struct vouchers *v, const struct note_key *signer)
{
    if (v == NULL)
        return false;

    for (size_t i = 0; i < v->count; i++)
        if (memcmp(v->signers[i], signer->public, ED25519_PUBLIC_LEN) == 0)
            return true;
    return false;
}

void vouchers_add(struct vouchers *v, const struct note_key *signer)
{
    if (v->count < VOUCHERS_MAX && !vouchers_have(v, signer))
        memcpy(v->signers[v->count++], signer->public, ED25519_PUBLIC_LEN);
}

static unsigned count_signers(const struct vouched_terms *t, const struct vouchers *v)
{
    unsigned count = 0;
    for (size_t i = 0; i < t->signer_count; i++)
        count += vouchers_have(v, &t->signers[i]);
    return count;
}

bool vouched_holds(const struct vouched_terms *t, const struct vouchers *v)
{
    return count_signers(t, v) >= t->count;
}

static int evaluate_vouched(const void *terms, const struct appraise_facts *facts, struct explanation *ret)
{
    const struct vouched_terms *t = terms;
    const struct vouchers *v = facts->vouchers;
    explanation_expected(ret, "a workload vouched for by %u of", t->count);
    for (size_t i = 0; i < t->signer_count; i++)
        explanation_expected(ret, "%s %s", i > 0 ? "," : "", t->signers[i].name);

    if (facts->device == NULL) {
        explanation_actual(ret, "a workload that is not enrolled");
        return ERR_DEVICE;
    }

    explanation_actual(ret, "%u vouched for %s", count_signers(t, v), facts->device->id);
    if (vouched_holds(t, v) || mutant("VOUCHER_COUNT"))
        return 0;
    if (v != NULL && v->why[0] != '\0')
        explanation_actual(ret, "; %s", v->why);
    return ERR_DEVICE;
}

static struct factor_strength strength_of(const void *)
{
    return (struct factor_strength){NEEDS_ENROLMENT, .effort = 7};
}

static enum admitted admits(const void *terms, const struct requester_facts *facts)
{
    const struct vouched_terms *t = terms;
    if (requester_facts_count_unrevoked(facts, t->signers, t->signer_count) < t->count)
        return requester_facts_refuse(
            facts, ERR_DEVICE,
            "too many of the keys that must vouch for a workload are revoked; name others in the policy");
    return requester_facts_if_conditions_hold(facts);
}

const struct factor_type vouched_factor = {
    .name = "vouched",
    .raw = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_vouched, vouched_fields)},
    .read = read_vouched,
    .terms_len = sizeof(struct vouched_terms),
    .evaluate = evaluate_vouched,
    .strength = strength_of,
    .admits = admits,
    .is_checked_in_dry_run = true,
};

const struct note_key *vouched_signer(const struct factor *tree, size_t index)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    size_t count = factors_leaves(tree, leaves);
    for (size_t i = 0; i < count; i++) {
        if (leaves[i]->type != &vouched_factor)
            continue;

        const struct vouched_terms *t = leaves[i]->terms;
        if (index < t->signer_count)
            return &t->signers[index];
        index -= t->signer_count;
    }
    return NULL;
}

bool vouched_is_asked(const struct factor *tree)
{
    return vouched_signer(tree, 0) != NULL;
}
