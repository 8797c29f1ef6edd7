/* key_policy: fetches the policy, and chooses members for it as the owner's `secret put` will. */
#include "orchestrator/admin/commands/host/key_policy.h"
#include "common/base/cleanup.h"
#include "common/documents/policy_owners.h"
#include "common/documents/roster_attestation.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdlib.h>

/* The owner may leave out every template but the last. Only `put` verifies the nodes' key attestations. */
static int check_members(const struct host *h, const struct shelf *shelf, const struct document *policy,
                         struct err *err)
{
    const struct document *roster = shelf_roster(shelf);
    bool *is_attested = alloc_zeroed(roster->roster.count + 1, sizeof(*is_attested));
    for (size_t i = 0; i < roster->roster.count; i++)
        is_attested[i] = roster_attestation_exists(&roster->roster.nodes[i]);

    const struct members_request request = {.policy = policy,
                                            .roster = roster,
                                            .status = shelf_last_status(shelf),
                                            .weakest = policy->policy.template_count - 1,
                                            .is_attested = is_attested,
                                            .holders = &h->name,
                                            .holder_count = 1};
    struct seal_stage *stages = alloc_zeroed(STAGES_ALL_MAX, sizeof(*stages));
    size_t stage_count = 0;
    const int rc = members_choose(&request, stages, &stage_count, err);
    free(stages);
    free(is_attested);
    return rc != 0 ? err_wrap(err, rc, "a key at %s could not be used", h->name) : 0;
}

int key_policy_check(const struct host *h, const struct key_policy *wanted, struct err *err)
{
    const struct path config = path_in(h->etc.text, "operator.yaml");
    CLEANUP(loader_close) struct loader live = {.shelf = NULL};
    int rc = loader_open(&(struct loader_source){.mode = LOADER_WITH_EXPIRED, .config = config.text}, &live, err);
    if (rc == 0 && (shelf_roster(live.shelf) == NULL || shelf_last_status(live.shelf) == NULL))
        rc = err_set(err, ERR_DOCUMENTS, "this host has no roster or no status");
    if (rc != 0 && !h->is_connected) /* Such a host may have no policies. The owner's put then checks the key's. */
        return 0;
    if (rc != 0)
        return err_wrap(err, rc, "policy %s cannot be checked, so run `enfilade node start` and try again",
                        wanted->name);

    const struct document *policy = shelf_policy_in_force(live.shelf, bytes_str(wanted->name));
    if (policy == NULL)
        return err_set(err, ERR_POLICY,
                       "the network has no active policy %s. Check the name, or ask the owner to write it with "
                       "`enfilade policy new --needs 1,1 --name %s` and to publish it with `enfilade plan`",
                       wanted->name, wanted->name);
    if (policy_owners_find(policy, wanted->owner->key.public) == NULL)
        return err_set(err, ERR_POLICY,
                       "policy %s belongs to other owners than this name. Ask the name's owner to write a policy with "
                       "`enfilade policy new --needs 1,1`",
                       wanted->name);
    if (wanted->weakest != NULL && policy_template(&policy->policy, wanted->weakest) == NULL)
        return err_set(err, ERR_POLICY, "policy %s has no template %s, so every use would be refused. Check --weakest",
                       wanted->name, wanted->weakest);
    return check_members(h, live.shelf, policy, err);
}
