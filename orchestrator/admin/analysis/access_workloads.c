/* access_workloads: puts each question to admission_of. */
#include "orchestrator/admin/analysis/access_workloads.h"
#include "common/base/prefix.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "orchestrator/admin/analysis/policy_leaves.h"

struct admission_question access_workloads_question(const struct access_network *n, const struct policy *p,
                                                    const struct envelope *envelope)
{
    return (struct admission_question){p, envelope, .root = n->root, .status = n->status};
}

enum admitted access_workloads_match(const struct policy *p, const struct device *d, const struct json_t *pcrs)
{
    const struct admission_question q = {p, .assumes_conditions = true};
    return admission_of(&q, &(struct requester){REQUESTER_ENROLLED, d, .pcrs = pcrs}, NULL);
}

static bool is_no_name(const struct factor *leaf, const void *)
{
    return leaf->type != &device_name_factor || device_name_is_spiffe(leaf);
}

bool access_workloads_needs_name(const struct policy *p, const struct device *d)
{
    return access_workloads_match(p, d, NULL) != ADMITTED_NO &&
           !admission_may_open(&(struct admission_question){p, .assumes_conditions = true, .filter = is_no_name}, d);
}

bool access_workloads_is_listed(const struct policy *p, const char *name)
{
    const struct factor *leaves[POLICY_LEAVES_MAX];
    bool is_listed = false;
    for (size_t i = policy_leaves(p, leaves); i-- > 0;) {
        const struct device_name_terms *t = leaves[i]->type == &device_name_factor ? leaves[i]->terms : NULL;
        for (size_t k = 0; t != NULL && k < t->count; k++) {
            const bool matches = device_pattern_matches(&t->patterns[k], name);
            if (matches && t->patterns[k].has_star)
                return false;
            is_listed |= matches;
        }
    }
    return is_listed;
}

static bool lists_part_of(const struct reference *want, uint32_t pcrs)
{
    if (want->known == NULL || !str_equal(want->format, "tpm2") || want->builds != NULL)
        return false;

    uint32_t listed = 0;
    for (size_t i = 0; want->known->rules[i].key != NULL; i++)
        for (size_t k = 0; k < want->terms[i].count; k++) {
            if (str_starts_with(want->known->rules[i].key, "pcrs_")) /* another bank */
                return false;
            if (str_equal(want->known->rules[i].key, "pcrs"))
                listed |= UINT32_C(1) << want->terms[i].lists[k].index;
        }
    return listed != pcrs && (listed & ~pcrs) == 0;
}

static bool asks_for_less(const struct factor *leaf, const void *pcrs)
{
    return leaf->type != &evidence_factor || lists_part_of(leaf->terms, *(const uint32_t *)pcrs);
}

bool access_workloads_passes_with_less(const struct policy *p, const struct device *d, uint32_t pcrs)
{
    const struct admission_question q = {p, .assumes_conditions = true, .filter = asks_for_less, .filter_arg = &pcrs};
    return admission_may_open(&q, d);
}

struct listing {
    access_workloads_visit visit;
    void *arg;
};

static void visit_name(void *listing, const struct requester *who, enum admitted)
{
    const struct listing *l = listing;
    l->visit(l->arg, who->device->id);
}

bool access_workloads_each(const struct access_network *n, const struct policy *p, const struct envelope *envelope,
                           access_workloads_visit visit, void *arg)
{
    const struct admission_question q = access_workloads_question(n, p, envelope);
    return readers_each_workload(&q, n->inventory, visit_name, &(struct listing){visit, arg});
}

void access_names_add(void *names, const char *name)
{
    struct access_names *list = names;
    if (list->count < ACCESS_NAMES_SHOWN)
        words_copy(list->at[list->count], sizeof(name_text), name);
    list->count++;
}

void access_names_add_reader(void *names, const struct requester *who, enum admitted)
{
    access_names_add(names, who->device->id);
}

struct description access_names_describe(const struct access_names *names)
{
    struct description text = {""};
    for (size_t i = 0; i < names->count && i < ACCESS_NAMES_SHOWN; i++)
        description_add(&text, i + 1 == names->count ? " and " : ", ", "%s", names->at[i]);
    if (names->count > ACCESS_NAMES_SHOWN)
        description_add(&text, " and ", "%zu more", names->count - ACCESS_NAMES_SHOWN);
    return text;
}
