/* halted_prefix: asks prefix_list about each halted policy that is a prefix's own. */
#include "orchestrator/admin/commands/emergency/halted_prefix.h"
#include "common/base/cleanup.h"
#include "common/base/word_list.h"
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "orchestrator/client/remote/remote_policies.h"

int halted_prefix_load(struct loader *l, const struct renew_changes *halted, struct err *err)
{
    if (halted->halt_policy_count == 0 || halted->halt_network || !remote_policies_are_partial(l->shelf))
        return 0;

    remote_policies_select_all(l->remote);
    return loader_refresh(l, true, err);
}

static bool is_halted(const struct renew_changes *halted, const struct document *policy)
{
    return halted->halt_network || word_list_has(halted->halt_policies, halted->halt_policy_count, policy->name);
}

/* Returns NULL unless the policy has a line that names a prefix, and lists that prefix's owner. */
static const struct root_owner *find_claimed(const struct root *root, const struct document *policy)
{
    const struct policy_prefix claim = policy_prefix_of(policy);
    const struct root_owner *o = claim.is_claimed ? root_find_prefix(root, claim.text) : NULL;
    return o != NULL && policy_owners_find(policy, o->key.public) != NULL ? o : NULL;
}

/* Returns the prefix whose own policy this is, or NULL. A repeated command finds that policy halted already. The halt
 * may also be the answer to a version that the owners have not signed, which leaves the prefix without one. */
static const struct root_owner *find_prefix(const struct prefix_policies *open, const struct prefix_policies *all,
                                            const char *name)
{
    const struct document *policy = prefix_policies_find(all, name);
    const struct policy_prefix claim = policy_prefix_of(policy);
    if (claim.is_old || claim.is_further)
        return NULL;

    const struct root_owner *o = prefix_policies_prefix_of(open, policy);
    if (o == NULL)
        o = prefix_policies_prefix_of(all, policy);
    if (o != NULL)
        return o;

    o = find_claimed(all->root, policy);
    const bool has_other = o != NULL && (prefix_policies_own(open, o) || prefix_policies_count_claims(open, o) > 0);
    return has_other ? NULL : o;
}

static bool is_open(void *halted, const struct prefix_entry *e, const struct document *)
{
    return !e->is_halted && !is_halted(halted, e->policy);
}

int halted_prefix_each(const struct shelf *s, struct remote *r, const struct renew_changes *halted,
                       halted_prefix_visit visit, void *arg, struct err *err)
{
    if (halted->halt_policy_count == 0 || halted->halt_network)
        return 0;

    CLEANUP(prefix_policies_done) struct prefix_policies open = {}, all = {};
    prefix_policies_open(&open, s);
    prefix_policies_open_with_halted(&all, s);

    int rc = 0;
    for (size_t i = 0; i < halted->halt_policy_count; i++) {
        const struct root_owner *o = find_prefix(&open, &all, halted->halt_policies[i]);
        if (o == NULL)
            continue;

        CLEANUP(prefix_list_done) struct prefix_list l = {};
        prefix_list_init(&l, &all, o, (struct prefix_filter){is_open, (void *)halted});
        if (r != NULL && rc == 0)
            rc = prefix_list_search(&l, r, PREFIX_SEARCH_ALL, err);

        for (const struct prefix_entry *e = l.at; e < l.at + l.count; e++)
            if (is_open((void *)halted, e, NULL))
                visit(arg, &l, e);
    }
    return rc;
}

/* A procedure that was written before the fit names the old policy. But its user may also mean only the old versions,
 * so the current ones are not halted on a guess. */
int halted_prefix_check_old(const struct shelf *s, const struct renew_changes *halted, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies open = {};
    prefix_policies_open(&open, s);
    for (size_t i = 0; i < halted->halt_policy_count; i++) {
        const struct document *policy = shelf_find(s, DOCUMENT_POLICY, bytes_str(halted->halt_policies[i]));
        const struct root_owner *o = policy_prefix_of(policy).is_further ? NULL : find_claimed(open.root, policy);
        const struct document *own = o != NULL ? prefix_policies_own(&open, o) : NULL;
        if (own != NULL && !is_halted(halted, own))
            return err_set(err, ERR_USAGE,
                           "policy %s is halted, but %s* now has policy %s, whose versions still open. Unless you want "
                           "that, run `enfilade halt policy/%s`",
                           halted->halt_policies[i], o->prefix, own->name, own->name);
    }
    return 0;
}
