/* old_policies: reads the other policies only if a halted one claims a prefix. */
#include "orchestrator/admin/commands/emergency/old_policies.h"
#include "common/base/cleanup.h"
#include "common/base/word_list.h"
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/client/remote/remote_policies.h"

static const struct document *find_policy(const struct shelf *s, const char *name)
{
    return shelf_find(s, DOCUMENT_POLICY, bytes_str(name));
}

int old_policies_load(struct loader *l, const struct renew_changes *halted, struct err *err)
{
    for (size_t i = 0; i < halted->halt_policy_count && remote_policies_are_partial(l->shelf); i++) {
        if (find_policy(l->shelf, halted->halt_policies[i]) == NULL) {
            remote_policies_select(l->remote, halted->halt_policies[i]);
            TRY(loader_refresh(l, true, err));
        }
        if (policy_prefix_of(find_policy(l->shelf, halted->halt_policies[i])).is_claimed) {
            remote_policies_select_all(l->remote);
            return loader_refresh(l, true, err);
        }
    }
    return 0;
}

/* Returns NULL unless the policy claims a prefix, and lists its owner. */
static const struct root_owner *find_prefix(const struct prefix_policies *open, const struct document *policy)
{
    const struct policy_prefix claim = policy_prefix_of(policy);
    const struct root_owner *o = claim.is_claimed ? root_find_prefix(open->root, claim.text) : NULL;
    return o != NULL && policy_owners_find(policy, o->key.public) != NULL ? o : NULL;
}

static bool is_halted(const struct renew_changes *halted, const struct document *policy)
{
    return halted->halt_network || word_list_has(halted->halt_policies, halted->halt_policy_count, policy->name);
}

void old_policies_each(const struct shelf *s, const struct renew_changes *halted,
                       void (*visit)(void *arg, const char *own, const char *old), void *arg)
{
    CLEANUP(prefix_policies_done) struct prefix_policies open;
    prefix_policies_open(&open, s);
    for (size_t i = 0; i < halted->halt_policy_count; i++) {
        const struct document *own = find_policy(s, halted->halt_policies[i]);
        const struct root_owner *o = policy_prefix_of(own).is_old ? NULL : find_prefix(&open, own);
        for (size_t k = 0; o != NULL && k < open.count; k++)
            if (prefix_policies_is_old(&open, open.at[k].document, o) && !is_halted(halted, open.at[k].document))
                visit(arg, own->name, open.at[k].document->name);
    }
}

/* A procedure that was written before the fit names the old policy. But its user may also mean only the old versions,
 * so the current ones are not halted on a guess. */
int old_policies_check(const struct shelf *s, const struct renew_changes *halted, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies open;
    prefix_policies_open(&open, s);
    for (size_t i = 0; i < halted->halt_policy_count; i++) {
        const struct root_owner *o = find_prefix(&open, find_policy(s, halted->halt_policies[i]));
        const struct document *own = o != NULL ? prefix_policies_own(&open, o) : NULL;
        if (own != NULL && !is_halted(halted, own))
            return err_set(err, ERR_USAGE,
                           "policy %s is halted, but %s* now has policy %s, whose versions still open. Unless you want "
                           "that, run `enfilade halt policy/%s`",
                           halted->halt_policies[i], o->prefix, own->name, own->name);
    }
    return 0;
}
