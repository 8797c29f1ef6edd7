/* survey_approvers: looks for the keys that only earlier roots have in the policies that are in force. */
#include "orchestrator/admin/commands/status/survey_approvers.h"
#include "common/base/cleanup.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/status/findings.h"
#include <jansson.h>

struct search {
    struct survey *survey;
    const struct document *root;
    const struct prefix_policies *in_force;
    json_t *seen; /* {PUBLIC KEY: true} */
};

/* A name would also revoke the person's new key in the policies that have it, so the command has the whole key. */
static void warn_of_approver(const struct search *s, const struct document *policy, const struct note_key *key)
{
    CLEANUP(buf_done) struct buf urgent;
    buf_init(&urgent, FINDING_MAX);
    buf_str(&urgent, "That key can still approve. If this is urgent, first run `enfilade revoke --approver ");
    note_key_text(key, &urgent);
    buf_str(&urgent, "` on a signer's host. That cannot be undone. If too few approvers remain, it closes the "
                     "policy's secrets ");
    buf_str(&urgent,
            policy_approvers_is_orphaned(&s->root->root, policy) ? "permanently" : "until the key has a successor");

    const char *text = buf_cstr(&urgent);
    if (text == NULL || status_revokes(s->survey->status, REVOKED_APPROVER, BYTES_OF(key->public)))
        text = "That key is revoked, so fewer people can approve";
    findings_add(s->survey, SURVEY_WARNING, NULL,
                 "policy %s has the approver %s, whose key was removed from the network or replaced. %s. %s",
                 policy->name, change_key_name(policy->network, key),
                 policy_approvers_advice(s->root, policy, key).text, text);
}

static void check_key(void *search, const struct note_key *key)
{
    struct search *s = search;
    char hex[2 * ED25519_PUBLIC_LEN + 1];
    hex_encode(BYTES_OF(key->public), hex);
    if (json_object_get(s->seen, hex) != NULL)
        return;

    (void)json_object_set_new(s->seen, hex, json_true());
    const struct role_keys *signers = &s->root->root.role[ROLE_STATUS];
    if (policy_approvers_is_person(&s->root->root, key->public) ||
        change_keys_include(signers->keys, signers->count, key->public))
        return;

    for (size_t i = 0; i < s->in_force->count; i++) {
        const struct document *policy = s->in_force->at[i].document;
        const struct note_key *approver = policy_approvers_find(policy, key->public);
        if (approver != NULL)
            warn_of_approver(s, policy, approver);
        if (policy_approvers_has_other_use(policy, key))
            findings_add(s->survey, SURVEY_WARNING, NULL,
                         "policy %s still trusts a key of %s that was removed from the network or replaced, for "
                         "example for vouchers. Replace it in the policy's file (manual: A key in a policy must be "
                         "replaced)",
                         policy->name, change_key_name(policy->network, key));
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
    for (size_t i = 0; i < shelf_roots_count(shelf); i++)
        policy_approvers_each_key(&shelf_roots_at(shelf, i)->root, check_key, &search);
}
