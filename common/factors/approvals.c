/* approvals: requires approvals from a number of people in a set. */
#include "common/factors/approvals.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/factors/leaves.h"
#include "common/factors/requester_facts.h"
#include <string.h>

struct raw_standing {
    char *uses, *lifetime_s;
};
struct raw_approvals {
    char *count, *of, *text, *within_s;
    struct raw_standing *standing;
};
static const cyaml_schema_field_t standing_fields[] = {
    FIELD_TEXT("uses", struct raw_standing, uses),
    FIELD_TEXT("lifetime_s", struct raw_standing, lifetime_s),
    CYAML_FIELD_END,
};
static const cyaml_schema_field_t approvals_fields[] = {
    FIELD_TEXT("count", struct raw_approvals, count),
    FIELD_TEXT("of", struct raw_approvals, of),
    FIELD_TEXT("text", struct raw_approvals, text),
    FIELD_TEXT("within_s", struct raw_approvals, within_s),
    CYAML_FIELD_MAPPING_PTR("standing", CYAML_FLAG_OPTIONAL, struct raw_approvals, standing, standing_fields),
    CYAML_FIELD_END,
};

bool approvals_text_ok(struct bytes text)
{
    return text.len <= APPROVALS_TEXT_MAX && bytes_is_printable(text);
}

static int read_approvals(struct reader *r, const void *raw, void *ret_terms)
{
    const struct raw_approvals *given = raw;
    struct approvals_terms *t = ret_terms;
    WORDS_COPY(t->place, r->at);
    TRY(read_unsigned(r, "approvals.count", given->count, 1, APPROVALS_COUNT_MAX, &t->count));
    TRY(read_name(r, "approvals.of", given->of, t->of));

    if (!approvals_text_ok(bytes_str(given->text)))
        return read_fail(r, ERR_FORMAT, "approvals.text", "must be one line of at most %u ASCII characters",
                         APPROVALS_TEXT_MAX);
    WORDS_COPY(t->text, given->text);

    uint64_t seconds = 0;
    TRY(read_u64(r, "approvals.within_s", given->within_s, 1, APPROVALS_WITHIN_MAX_S, &seconds));
    t->within_ms = seconds * 1000;

    if (given->standing == NULL)
        return 0;
    TRY(read_u64(r, "approvals.standing.uses", given->standing->uses, 1, STANDING_USES_MAX, &t->standing_uses));
    TRY(read_u64(r, "approvals.standing.lifetime_s", given->standing->lifetime_s, 1, STANDING_LIFETIME_MAX_S,
                 &seconds));
    t->standing_lifetime_ms = seconds * 1000;
    return 0;
}

const struct approver *approver_by_key(const struct approver_set *set, const uint8_t key[ED25519_PUBLIC_LEN])
{
    for (size_t i = 0; i < set->count; i++)
        if (memcmp(set->people[i].key.public, key, ED25519_PUBLIC_LEN) == 0)
            return &set->people[i];
    return NULL;
}

static bool lists_devices(const struct approver_set *set)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->people[i].device_count > 0)
            return true;
    return false;
}

bool approver_is_requester(const struct approver_set *set, const struct approver *who, const char *device)
{
    if (mutant("APPROVAL_REQUESTER"))
        return false;

    /* A workload without an id could belong to anybody in the set, who could then approve their own request. */
    if (device[0] == '\0' && lists_devices(set))
        return true;

    return name_list_has(who->devices, who->device_count, device);
}

static bool has_approved(const struct appraise_facts *facts, const struct approver *who)
{
    return facts->all_approve || name_list_has(facts->approvers, facts->approver_count, who->key.name);
}

static int evaluate_approvals(const void *terms, const struct appraise_facts *facts, struct explanation *ret)
{
    const struct approvals_terms *t = terms;
    const char *device = facts->device != NULL ? facts->device->id : "";
    unsigned count = 0;
    for (size_t i = 0; t->set != NULL && i < t->set->count; i++) {
        const struct approver *who = &t->set->people[i];
        count += has_approved(facts, who) && !approver_is_requester(t->set, who, device);
    }

    const bool excludes_some = t->set != NULL && lists_devices(t->set);
    explanation_expected(ret, "%u of %s%s", t->count, t->of,
                         excludes_some ? ", not counting those whose `devices` list the workload" : "");
    explanation_actual(ret, facts->all_approve ? "%u may approve for this workload" : "%u approved", count);
    return count >= t->count ? 0 : ERR_APPROVALS;
}

static struct factor_strength strength_of(const void *terms)
{
    const struct approvals_terms *t = terms;
    return (struct factor_strength){NEEDS_SIGNATURE, .effort = 8 * t->count};
}

unsigned approvals_count_able(const struct approvals_terms *t, const struct requester_facts *facts)
{
    const struct requester *who = &facts->who;
    const bool is_any_workload = who->kind == REQUESTER_ENROLLED && who->device == NULL;
    const char *id = who->device != NULL ? who->device->id : "";

    unsigned able = 0;
    for (const struct approver *a = t->set->people; a < t->set->people + t->set->count; a++)
        able += requester_facts_count_unrevoked(facts, &a->key, 1) > 0 &&
                (is_any_workload || !approver_is_requester(t->set, a, id));
    return able;
}

static enum admitted admits(const void *terms, const struct requester_facts *facts)
{
    const struct approvals_terms *t = terms;
    if (facts->assumes_conditions || approvals_count_able(t, facts) >= t->count)
        return ADMITTED_YES;

    struct requester_facts of_anybody = *facts;
    of_anybody.who = *REQUESTER_ANYBODY;
    if (approvals_count_able(t, &of_anybody) < t->count)
        return requester_facts_refuse(facts, ERR_APPROVALS,
                                      "too many approvers of the set %s are revoked; name others in the policy", t->of);
    return requester_facts_refuse(
        facts, ERR_APPROVALS,
        "it has too few approvers left for any of its workloads, because nobody approves their own "
        "request");
}

const struct factor_type approvals_factor = {
    .name = "approvals",
    .raw = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_approvals, approvals_fields)},
    .read = read_approvals,
    .terms_len = sizeof(struct approvals_terms),
    .evaluate = evaluate_approvals,
    .strength = strength_of,
    .admits = admits,
    .is_checked_in_dry_run = true,
    .lead_in = "approval by ",
};

const struct approvals_terms *approvals_in(const struct factor *tree)
{
    const struct approvals_terms *found = tree->type == &approvals_factor ? tree->terms : NULL;
    for (size_t i = 0; i < tree->child_count && found == NULL; i++)
        found = approvals_in(&tree->children[i]);
    return found;
}
