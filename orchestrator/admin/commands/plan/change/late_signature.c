/* late_signature: signs only for a key that the policy lists as its owner. */
#include "orchestrator/admin/commands/plan/change/late_signature.h"
#include "common/base/cleanup.h"
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/client/terminal.h"

static bool awaits(const struct document *policy, const uint8_t *key)
{
    return policy_owners_find(policy, key) != NULL && policy_first_awaits_owner(policy);
}

static const struct document *find_policy(const struct shelf *live, const char *prefix, const uint8_t *key)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    prefix_policies_open(&s, live);

    const struct root_owner *o = root_find_prefix(s.root, prefix);
    for (size_t i = 0; o != NULL && i < s.count; i++) {
        const struct document *policy = s.at[i].document;
        if (str_equal(s.at[i].claim.text, prefix) && awaits(policy, key) &&
            policy_first_is_empty(policy, s.root, shelf_roster(live)))
            return prefix_policies_count_claims(&s, o) == 0 ? policy : NULL;
    }
    return NULL;
}

static int publish(struct change_session *s, const struct document *policy, struct err *err)
{
    const struct ed25519_signer *key = NULL;
    TRY(change_session_key(s, &key, err));

    CLEANUP(buf_done) struct buf note = {.max = NOTE_MAX};
    TRY(note_sign_by(policy->note, policy_owners_find(policy, key->public)->name, key, &note, err));

    const struct policy_prefix claim = policy_prefix_of(policy); /* publishing may replace the document */
    TRY(remote_publish_note(s->loader.remote, buf_view(&note), err));
    s->has_changed = true;
    change_session_say(s, "You have signed the policy of %s*, so you can now put secrets there.", claim.text);
    return 0;
}

int late_signature_offer(struct change_session *s, const struct change_signing *o, const char *prefix, struct err *err)
{
    const struct ed25519_signer *key = NULL;
    TRY(change_session_key(s, &key, err));
    const struct document *policy = find_policy(s->loader.shelf, prefix, key->public);
    if (policy == NULL)
        return 0;

    change_session_say(s,
                       "The administrators have added the team of %s*. Its policy %s is the default one, admits no "
                       "workload yet, and needs your signature.",
                       prefix, policy->name);
    if (!o->yes && terminal_declines("Sign it? [y/N] "))
        return err_set(err, ERR_REFUSED, "nothing was signed");
    return publish(s, policy, err);
}

int late_signature_offer_all(struct change_session *s, const struct change_signing *o, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *root = document_ref(shelf_root(s->loader.shelf));
    for (size_t i = 0; i < root->root.owner_count; i++)
        TRY(late_signature_offer(s, o, root->root.owners[i].prefix, err));
    return 0;
}

int late_signature_complete(struct change_session *s, struct err *err)
{
    const struct change *c = s->chosen->change;
    const struct ed25519_signer *key = NULL;
    if (s->loader.remote == NULL || s->chosen->progress.state != CHANGE_APPLIED)
        return 0;
    TRY(change_session_key(s, &key, err));

    for (const struct change_document *d = c->documents; d < c->documents + c->document_count; d++) {
        const struct document *held = shelf_find_hash(s->loader.remote->shelf, DOCUMENT_POLICY, d->next->hash);
        if (d->before == NULL && awaits(held, key->public))
            TRY(publish(s, held, err));
    }
    return 0;
}
