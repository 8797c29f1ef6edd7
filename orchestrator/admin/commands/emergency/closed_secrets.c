/* closed_secrets: lists the secrets only of those policies that have too few approvers. */
#include "orchestrator/admin/commands/emergency/closed_secrets.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/analysis/approver_shortage.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/remote/remote_envelopes.h"
#include "orchestrator/admin/remote/remote_listed.h"
#include "orchestrator/cli/warnings.h"

static int warn_if_closed(void *question, struct document *d, struct err *err)
{
    struct approver_question q = *(const struct approver_question *)question;
    (void)err;
    if (!str_equal(d->envelope.policy_name, q.policy->name))
        return 0;

    q.envelope = &d->envelope;
    const struct approver_shortage shortage = approver_shortage_find(&q);
    if (shortage.requesters.count > 0)
        warnings_add("%s is now closed for %s", d->envelope.secret_name[0] != '\0' ? d->envelope.secret_name : d->name,
                     access_names_describe(&shortage.requesters).text);
    return 0;
}

static void warn_of_policy(struct remote *r, struct approver_question *q)
{
    const struct approver_shortage shortage = approver_shortage_find(q);
    if (shortage.requesters.count == 0)
        return;

    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {0};
    struct err why = {0};
    int rc = remote_envelopes_list(r, NULL, NULL, &list, &why);
    if (rc == 0 && list.count > 0)
        rc = remote_listed_fetch(r, list.at, list.count, warn_if_closed, q, &why);
    if (rc != 0)
        warnings_add("the secrets that are now closed could not be listed: %s", why.text);
    warnings_add("%s", approver_shortage_describe(shelf_root(r->shelf), q->policy, &shortage).text);
}

static bool has_revoked_key(const struct renew_changes *changes, const struct document *policy)
{
    for (size_t i = 0; i < changes->revoke_hash_count; i++)
        if (changes->revoke_hashes[i].kind == REVOKED_APPROVER &&
            policy_approvers_find(policy, changes->revoke_hashes[i].hash) != NULL)
            return true;
    return false;
}

void closed_secrets_warn(struct remote *r, const struct renew_changes *changes, const struct document *status)
{
    CLEANUP(prefix_policies_done) struct prefix_policies in_force;
    prefix_policies_open(&in_force, r->shelf);
    for (size_t i = 0; i < in_force.count; i++) {
        struct approver_question q = {shelf_inventory(r->shelf), status, in_force.at[i].document, NULL, NULL};
        if (has_revoked_key(changes, q.policy))
            warn_of_policy(r, &q);
    }
}
