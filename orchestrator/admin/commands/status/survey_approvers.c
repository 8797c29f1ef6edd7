/* survey_approvers: compares the approvers of the policies in force with the revocations, and with the earlier roots.
 */
#include "orchestrator/admin/commands/status/survey_approvers.h"
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "common/documents/approval_check.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/analysis/approver_shortage.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/cli/shell_word.h"
#include <jansson.h>

struct search {
    struct survey *survey;
    const struct document *root;
    const struct prefix_policies *in_force;
    json_t *seen; /* {PUBLIC KEY: true} */
};

/* ---- too few approvers */

static struct approver_shortage find_shortage(const struct search *s, const struct document *policy,
                                              const struct note_key *revoking)
{
    const struct survey *v = s->survey;
    return approver_shortage_find(
        &(struct approver_question){v->network.inventory, v->status, policy, NULL, revoking, revoking != NULL});
}

static bool has_revoked_approver(const struct survey *s, const struct policy *p)
{
    for (const struct approver_set *set = p->approver_sets;
         set != NULL && set < p->approver_sets + p->approver_set_count; set++)
        for (size_t i = 0; i < set->count; i++)
            if (status_revokes(s->status, REVOKED_APPROVER, BYTES_OF(set->people[i].key.public)))
                return true;
    return false;
}

/* A file may mean to admit a workload that its approvers can never approve for, so that alone is no finding. */
static void check_count(const struct search *s, const struct document *policy)
{
    const struct approver_shortage shortage = find_shortage(s, policy, NULL);
    if (shortage.requesters.count == 0 || !(shortage.is_total || has_revoked_approver(s->survey, &policy->policy)))
        return;

    bool has_secrets = false;
    for (size_t i = 0; i < s->survey->secret_count; i++)
        has_secrets |= s->survey->secrets[i].policy == policy;
    findings_add_with(
        s->survey,
        (struct finding){.name = FINDING_APPROVERS_TOO_FEW, .state = has_secrets ? SURVEY_OUTAGE : SURVEY_WARNING},
        "%s", approver_shortage_describe(s->root, policy, &shortage).text);
}

/* ---- people who have left */

/* A revocation applies to every policy that has the key. */
static struct description describe_cost(const struct search *s, const struct note_key *key)
{
    struct description cost = {""};
    for (size_t i = 0; i < s->in_force->count; i++) {
        const struct document *policy = s->in_force->at[i].document;
        if (policy_approvers_find(policy, key->public) == NULL)
            continue;

        const struct approver_shortage shortage = find_shortage(s, policy, key);
        if (shortage.requesters.count > 0)
            description_add(&cost, ", and ", "it closes the secrets of policy %s for %s %s", policy->name,
                            access_names_describe(&shortage.requesters).text,
                            policy_approvers_is_orphaned(&s->root->root, policy) ? "permanently"
                                                                                 : "until the key has a successor");
    }

    if (cost.text[0] == '\0')
        description_add(&cost, "", "each request then has one approver less");
    return cost;
}

/* A name would also revoke the person's new key in the policies that have it, so the command has the whole key. */
static void warn_of_approver(const struct search *s, const struct document *policy, const struct note_key *key)
{
    json_auto_t *whole = policy_body_key(key);
    json_auto_t *urgent = NULL;
    if (whole != NULL && !status_revokes(s->survey->status, REVOKED_APPROVER, BYTES_OF(key->public)))
        urgent =
            json_sprintf("That key can still approve. If this is urgent, first run `enfilade revoke --approver %s` "
                         "on a signer's host. That cannot be undone, and %s",
                         shell_word(json_string_value(whole)).text, describe_cost(s, key).text);

    const char *text = urgent != NULL ? json_string_value(urgent) : "That key is revoked, so fewer people can approve";
    findings_add_with(
        s->survey, (struct finding){.name = FINDING_APPROVER_LEFT, .policy = policy->name, .cause = key->name},
        "policy %s has the approver %s, whose key was removed from the network or replaced. %s. %s", policy->name,
        change_key_name(policy->network, key), policy_approvers_advice(s->root, policy, key).text, text);
}

struct leaver {
    const struct search *search;
    const struct document *policy;
    const struct approver *approver; /* NULL if the policy no longer has the key */
    const char *name;
};

/* A policy forgets whose workload it is when that approver is taken out. Only a name such as laptop-dave then tells. */
static bool is_of_leaver(const struct leaver *k, const char *workload)
{
    for (size_t i = 0; k->approver != NULL && i < k->approver->device_count; i++)
        if (str_equal(k->approver->devices[i], workload))
            return true;

    const char *dash = strrchr(workload, '-');
    return dash != NULL && str_equal(dash + 1, k->name) && !access_people_root_has(&k->search->root->root, k->name);
}

static void warn_if_of_leaver(void *leaver, const char *workload)
{
    const struct leaver *k = leaver;
    if (is_of_leaver(k, workload))
        findings_add_with(
            k->search->survey,
            (struct finding){.name = FINDING_WORKLOAD_PERSON_LEFT, .policy = k->policy->name, .cause = workload},
            "%s can still ask for the secrets of policy %s, although the key of %s was removed or replaced. "
            "If that machine has left too, the administrators run `enfilade remove %s`, which closes all "
            "secrets for it",
            workload, k->policy->name, k->name, workload);
}

static void check_key(void *search, const struct note_key *key)
{
    struct search *s = search;
    const struct value_text hex = hex_text(BYTES_OF(key->public));
    if (json_object_get(s->seen, hex.text) != NULL)
        return;

    (void)json_object_set_new(s->seen, hex.text, json_true());
    if (policy_approvers_has_role(&s->root->root, key->public))
        return;

    const bool is_revoked = status_revokes(s->survey->status, REVOKED_APPROVER, BYTES_OF(key->public));
    for (size_t i = 0; i < s->in_force->count; i++) {
        const struct document *policy = s->in_force->at[i].document;
        struct leaver k = {s, policy, approval_find_approver(policy, key->public),
                           change_key_name(policy->network, key)};
        if (k.approver != NULL)
            warn_of_approver(s, policy, &k.approver->key);
        if (policy->policy.approver_set_count > 0)
            (void)access_workloads_each(&s->survey->network, &policy->policy, NULL, warn_if_of_leaver, &k);
        if (policy_approvers_has_other_use(policy, key))
            findings_add_with(
                s->survey,
                (struct finding){.name = FINDING_POLICY_KEY_REMOVED, .policy = policy->name, .cause = k.name},
                "policy %s still %s key of %s that was removed from the network or replaced, for example for vouchers. "
                "Replace it in the policy's file (manual: A key in a policy must be replaced)",
                policy->name, is_revoked ? "lists a revoked" : "trusts a", k.name);
    }
}

void survey_approvers_find(struct survey *s)
{
    const struct shelf *shelf = s->remote->shelf;
    if (s->status == NULL || shelf_root(shelf) == NULL)
        return;

    CLEANUP(prefix_policies_done) struct prefix_policies in_force;
    prefix_policies_open(&in_force, shelf);

    json_auto_t *seen = json_object();
    struct search search = {s, shelf_root(shelf), &in_force, seen};
    for (size_t i = 0; i < in_force.count; i++)
        check_count(&search, in_force.at[i].document);
    for (size_t i = 0; i < shelf_roots_count(shelf); i++)
        policy_approvers_each_key(&shelf_roots_at(shelf, i)->root, check_key, &search);
}
