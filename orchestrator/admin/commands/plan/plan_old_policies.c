/* plan_old_policies: takes an old policy whether or not it has stored versions, because nobody signs the list of those.
 */
#include "orchestrator/admin/commands/plan/plan_old_policies.h"
#include "common/base/cleanup.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_prefixes.h"
#include "orchestrator/admin/commands/plan/plan_signers.h"
#include "orchestrator/admin/commands/plan/plan_targets.h"

struct search {
    json_t *prefixes, *found;
};

static bool is_other_prefix(void *search, const struct document *policy, const struct root_owner *o)
{
    const struct search *s = search;
    return json_object_get(s->found, policy->name) != NULL && json_object_get(s->prefixes, o->prefix) == NULL;
}

static void leave_out(void *search, const struct prefix_version *v)
{
    (void)json_object_del(((struct search *)search)->found, v->policy->name);
}

json_t *plan_old_policies_find(const struct planning *p, json_t *prefixes)
{
    CLEANUP(prefix_policies_done) struct prefix_policies all;
    plan_targets_open_policies(p, &all);

    json_t *found = json_object();
    for (size_t i = 0; i < all.count; i++) {
        const struct document *old = all.at[i].document;
        const struct root_owner *o = root_find_prefix(all.root, all.at[i].claim.text);
        if (o == NULL || json_object_get(prefixes, o->prefix) == NULL || !prefix_policies_is_old(&all, old, o))
            continue;

        const struct document *own = prefix_policies_own(&all, o);
        if (own != NULL && !plan_signers_needs_more(p, prefixes, old))
            (void)json_object_set_new(found, old->name, json_string(own->name));
    }

    /* Another prefix's signed version shows that the policy serves it. If the nodes do not list that here, each
     * signer's description still names the prefix, and `add` refuses. */
    struct search s = {prefixes, found};
    const struct policy_prefixes_search search = {&all, 1, false, is_other_prefix, leave_out, &s};
    (void)!policy_prefixes_find(p->live->remote, &search, &(struct err){0});
    return found;
}
