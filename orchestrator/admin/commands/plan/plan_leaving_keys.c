/* plan_leaving_keys: uses the status, because the edit of a policy would need an owner, and could wait.
 *
 * The signers choose if the revocation closes a secret, and the signer service never checks that again. */
#include "orchestrator/admin/commands/plan/plan_leaving_keys.h"
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"

struct revoking {
    const struct prefix_policies *policies;
    struct change_draft *draft;
};

/* A key that is revoked already gets its line too, so that a `revoke` between two signers does not alter the plan. */
static void revoke_if_listed(void *revoking, const struct note_key *key)
{
    const struct revoking *r = revoking;
    bool is_listed = false;
    for (const struct prefix_policy *p = r->policies->at; p < r->policies->at + r->policies->count; p++)
        is_listed = is_listed || policy_approvers_find(p->document, key->public) != NULL ||
                    policy_approvers_has_other_use(p->document, key);

    if (is_listed)
        change_draft_edit(r->draft, CHANGE_REVOKE_KEY, hex_text(BYTES_OF(key->public)).text);
}

int plan_leaving_keys_revoke(const struct planning *p, const char *choice, struct change_draft *d, struct err *err)
{
    if (choice != NULL && str_equal(choice, "keep"))
        return 0;
    if (choice != NULL && !str_equal(choice, "revoke"))
        return err_set(err, ERR_USAGE, "--in-policies: give revoke or keep");

    /* A halt can be lifted, and a policy that this change edits stays in force until a later step. */
    CLEANUP(prefix_policies_done) struct prefix_policies policies;
    prefix_policies_open_with_halted(&policies, p->live->shelf);
    for (size_t i = 0; i < p->policy_count; i++)
        prefix_policies_add(&policies, p->policies[i].document, true);

    if (policies.count > 0)
        policy_approvers_each_leaver(&plan_current(p, DOCUMENT_ROOT)->root, &plan_final_root(p)->root, revoke_if_listed,
                                     &(struct revoking){&policies, d});
    return 0;
}

int plan_leaving_keys_check(const struct change_words *w, const char *choice, struct err *err)
{
    if (choice != NULL || w->closed_by_keys.text[0] == '\0')
        return 0;
    return err_set(
        err, ERR_USAGE,
        "nothing was changed, because policies list a key that loses its last role, and revoking it would "
        "close %.300s. If the key is stolen or you distrust its holder, add `--in-policies revoke`, which "
        "cannot be undone. Otherwise add `--in-policies keep`, and the key counts in each policy until it is "
        "replaced there",
        w->closed_by_keys.text);
}
