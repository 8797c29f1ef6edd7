/* pcr_entries: descends only into the branches that the workload can meet. */
#include "orchestrator/admin/analysis/pcr_entries.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "common/factors/fleet.h"
#include "common/factors/requester.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_entries.h"
#include "orchestrator/admin/base/printed.h"

/* ---- values; all references are of the format tpm2, so they have the same rules */

static bool is_bank(const struct reference *r, size_t rule)
{
    return r->known->rules[rule].kind == RULE_REGISTERS;
}

static const struct value_list *find_pcr(const struct rule_value *bank, unsigned index)
{
    for (size_t i = 0; i < bank->count; i++)
        if (bank->lists[i].index == index)
            return &bank->lists[i];
    return NULL;
}

static bool has_value(const struct value_list *list, struct bytes value)
{
    for (size_t i = 0; i < list->count; i++)
        if (bytes_equal(list->decoded[i], value))
            return true;
    return false;
}

static uint32_t listed_in(const struct rule_value *bank)
{
    uint32_t bits = 0;
    for (size_t i = 0; i < bank->count; i++)
        bits |= PCR_BIT(bank->lists[i].index);
    return bits;
}

uint32_t pcr_entries_listed(const struct reference *values)
{
    for (size_t i = 0; values->known->rules[i].key != NULL; i++)
        if (str_equal(values->known->rules[i].key, "pcrs"))
            return listed_in(&values->terms[i]);
    return 0;
}

uint32_t pcr_entries_changed(const struct reference *was, const struct reference *now)
{
    uint32_t changed = 0;
    for (size_t i = 0; now->known->rules[i].key != NULL; i++)
        for (size_t k = 0; is_bank(now, i) && k < now->terms[i].count; k++) {
            const struct value_list *pcr = &now->terms[i].lists[k], *old = find_pcr(&was->terms[i], pcr->index);
            for (size_t n = 0; old != NULL && n < pcr->count; n++)
                changed |= has_value(old, pcr->decoded[n]) ? 0 : PCR_BIT(pcr->index);
        }
    return changed;
}

json_t *pcr_entries_values(const struct reference *values)
{
    json_t *all = json_object();
    for (size_t i = 0; values->known->rules[i].key != NULL; i++)
        for (size_t k = 0; is_bank(values, i) && k < values->terms[i].count; k++) {
            const struct value_list *pcr = &values->terms[i].lists[k];
            const struct description key = printed_text("%s.%u", values->known->rules[i].key, pcr->index);
            if (pcr->count == 1)
                (void)json_object_set_new(all, key.text, json_string(pcr->texts[0]));
        }
    return all;
}

static bool are_same(const struct reference *a, const struct reference *b)
{
    for (size_t i = 0; a->known->rules[i].key != NULL; i++)
        if (is_bank(a, i) && listed_in(&a->terms[i]) != listed_in(&b->terms[i]))
            return false;
    return pcr_entries_changed(a, b) == 0 && pcr_entries_changed(b, a) == 0;
}

bool pcr_entries_has(const struct pcr_entries *list, const struct reference *values)
{
    for (size_t i = 0; i < list->count; i++)
        if (are_same(list->at[i], values))
            return true;
    return false;
}

bool pcr_entries_include(const struct pcr_entries *list, const struct pcr_entries *part)
{
    for (size_t i = 0; i < part->count; i++)
        if (!pcr_entries_has(list, part->at[i]))
            return false;
    return true;
}

/* ---- factors */

static void collect(const struct factor *f, const char *workload, struct pcr_entries *to)
{
    if (workload != NULL && !requester_may_meet(f, workload))
        return;
    for (size_t i = 0; i < f->child_count; i++)
        collect(&f->children[i], workload, to);

    const bool is_tpm = evidence_of(f) != NULL && str_equal(evidence_asked(f), "tpm2");
    const bool counts_fleets = workload != NULL && str_equal(workload, PCR_ENTRIES_UNNAMED);
    if (is_tpm && (counts_fleets || !fleet_is_factor(f)) && !pcr_entries_has(to, f->terms))
        to->at[to->count++] = f->terms;
}

void pcr_entries_of_tree(const struct factor *tree, const char *workload, struct pcr_entries *ret)
{
    ret->count = 0;
    if (tree != NULL)
        collect(tree, workload, ret);
}

void pcr_entries_of(const struct document *policy, const char *workload, struct pcr_entries *ret)
{
    ret->count = 0;
    for (size_t i = 0; policy != NULL && i < policy->policy.stage_count; i++)
        collect(&policy->policy.stages[i].factors, workload, ret);
}

/* ---- names */

void pcr_entries_add_patterns(const struct factor *tree, json_t *to)
{
    for (size_t i = 0; tree != NULL && i < tree->child_count; i++)
        pcr_entries_add_patterns(&tree->children[i], to);
    if (tree == NULL || tree->type != &device_name_factor)
        return;

    const struct device_name_terms *names = tree->terms;
    for (size_t i = 0; i < names->count; i++) {
        const struct device_pattern *p = &names->patterns[i];
        (void)json_object_set(to, printed_text("%s%s%s", p->head, p->has_star ? "*" : "", p->tail).text, json_true());
    }
}

json_t *pcr_entries_names(const struct document *policy)
{
    json_auto_t *patterns = json_object();
    for (size_t i = 0; policy != NULL && i < policy->policy.stage_count; i++)
        pcr_entries_add_patterns(&policy->policy.stages[i].factors, patterns);

    json_t *names = json_object();
    for (EACH_MEMBER(i, patterns)) {
        const char *name = json_object_iter_key(i);
        if (name_ok(bytes_str(name)) && !policy_entries_is_placeholder(name))
            (void)json_object_set(names, name, json_true());
    }
    return names;
}

static bool has_name(const struct factor *f, const char *workload)
{
    const struct device_name_terms *t = f->type == &device_name_factor ? f->terms : NULL;
    for (size_t i = 0; t != NULL && i < t->count; i++)
        if (!t->patterns[i].has_star && str_equal(t->patterns[i].head, workload))
            return true;

    for (size_t i = 0; i < f->child_count; i++)
        if (has_name(&f->children[i], workload))
            return true;
    return false;
}

bool pcr_entries_is_named(const struct document *policy, const char *workload)
{
    for (size_t i = 0; policy != NULL && i < policy->policy.stage_count; i++)
        if (has_name(&policy->policy.stages[i].factors, workload))
            return !policy_entries_is_placeholder(workload);
    return false;
}

static void list_named(const struct document *policy, const char *workload, struct pcr_entries *ret)
{
    pcr_entries_of(pcr_entries_is_named(policy, workload) ? policy : NULL, workload, ret);
}

bool pcr_entries_cover(const struct document *policy, const struct document *other, const struct document *part,
                       const char *workload)
{
    struct pcr_entries first, second, wanted;
    list_named(policy, workload, &first);
    list_named(other, workload, &second);
    list_named(part, workload, &wanted);
    for (size_t i = 0; i < wanted.count; i++)
        if (!pcr_entries_has(&first, wanted.at[i]) && !pcr_entries_has(&second, wanted.at[i]))
            return false;
    return true;
}

bool pcr_entries_pin(const struct document *policy, const char *workload)
{
    return !pcr_entries_cover(NULL, NULL, policy, workload);
}
