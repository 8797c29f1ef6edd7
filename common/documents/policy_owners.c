/* policy_owners: searches a policy's list of owners, and verifies who has signed for them. */
#include "common/documents/policy_owners.h"
#include "common/base/mutant.h"
#include "common/crypto/note_keys.h"
#include "common/documents/team.h"
#include <string.h>

static size_t owner_count(const struct document *d)
{
    return d != NULL && d->type == DOCUMENT_POLICY ? d->policy.owner_count : 0;
}

const struct note_key *policy_owners_find(const struct document *policy, const uint8_t key[ED25519_PUBLIC_LEN])
{
    return owner_count(policy) > 0 ? note_keys_find(policy->policy.owners, owner_count(policy), key) : NULL;
}

bool policy_owners_first_key_has_signed(const struct document *policy, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct note_key *owner = policy_owners_find(policy, key);
    return owner != NULL && policy->policy.owner_signed[owner - policy->policy.owners];
}

bool policy_owners_has_signed(const struct document *policy, const uint8_t key[ED25519_PUBLIC_LEN], const char *name)
{
    if (policy_owners_find(policy, key) == NULL)
        return false;

    for (size_t i = 0; i < policy->policy.holder_count; i++) {
        const struct team_line *holder = &policy->policy.holders[i];
        if (team_line_covers(holder, key, name != NULL ? name : holder->prefix))
            return true;
    }
    return policy_owners_first_key_has_signed(policy, key);
}

bool policy_owners_lacks_signature(const struct document *policy)
{
    for (size_t i = 0; i < owner_count(policy); i++)
        if (!policy_owners_has_signed(policy, policy->policy.owners[i].public, NULL))
            return true;
    return false;
}

bool policy_owners_has_sealed_for(const struct document *policy, const struct document *envelope)
{
    if (mutant("OWNER_AGREES"))
        return true;
    return envelope->signed_by.role != TEAM_WRITER && hash_equal(envelope->envelope.policy_hash, policy->hash);
}

bool policy_owners_agree(const struct document *policy, const struct document *envelope)
{
    const struct envelope *e = &envelope->envelope;
    if (policy_owners_find(policy, e->owner) == NULL)
        return false;
    return policy_owners_has_sealed_for(policy, envelope) || policy_owners_has_signed(policy, e->owner, e->secret_name);
}

static bool is_holder_of_an_owner(const struct document *policy, const struct team_line *line)
{
    return line->role == TEAM_HOLDER && policy_owners_find(policy, line->team) != NULL;
}

int policy_owners_verify(struct document *policy, const struct document *root, struct err *err)
{
    struct policy *p = &policy->policy;
    const struct team_line *lines = root->root.team_lines;
    struct bytes text;
    TRY(note_verify_forms(root->root.forms, policy->note, p->owners, p->owner_count, p->owner_signed, &text, err));

    size_t candidates = 0;
    for (size_t i = 0; i < root->root.team_line_count; i++)
        candidates += is_holder_of_an_owner(policy, &lines[i]);
    if (candidates == 0)
        return 0;
    p->holders = arena_alloc(&policy->memory, candidates, sizeof(*p->holders));
    if (p->holders == NULL)
        return err_nomem(err);

    for (size_t i = 0; i < root->root.team_line_count; i++) {
        bool has_signed = false;
        if (is_holder_of_an_owner(policy, &lines[i]))
            TRY(note_verify_forms(root->root.forms, policy->note, &lines[i].key, 1, &has_signed, &text, err));
        if (has_signed && team_grant_is_valid(root, &lines[i]))
            p->holders[p->holder_count++] = lines[i];
    }
    return 0;
}
