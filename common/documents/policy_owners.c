/* policy_owners: searches a policy's list of owners. */
#include "common/documents/policy_owners.h"
#include <string.h>

static size_t owner_count(const struct document *d)
{
    return d != NULL && d->type == DOCUMENT_POLICY ? d->policy.owner_count : 0;
}

const struct note_key *policy_owners_find(const struct document *policy, const uint8_t key[ED25519_PUBLIC_LEN])
{
    for (size_t i = 0; i < owner_count(policy); i++)
        if (memcmp(policy->policy.owners[i].public, key, ED25519_PUBLIC_LEN) == 0)
            return &policy->policy.owners[i];
    return NULL;
}

bool policy_owners_has_signed(const struct document *policy, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct note_key *owner = policy_owners_find(policy, key);
    return owner != NULL && policy->policy.owner_signed[owner - policy->policy.owners];
}

bool policy_owners_lacks_signature(const struct document *policy)
{
    for (size_t i = 0; i < owner_count(policy); i++)
        if (!policy->policy.owner_signed[i])
            return true;
    return false;
}
