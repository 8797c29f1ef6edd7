/* policy_owners: answers questions about the owners that a policy lists. `policy` may be NULL, and then has none. */
#ifndef ENFILADE_DOCUMENTS_POLICY_OWNERS_H
#define ENFILADE_DOCUMENTS_POLICY_OWNERS_H

#include "common/documents/document.h"

/* Returns the owner with this key, or NULL. A document of another type has no owners. */
const struct note_key *policy_owners_find(const struct document *policy, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Is this key an owner's, and has it signed this version? */
bool policy_owners_has_signed(const struct document *policy, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Has some owner not signed this version? */
bool policy_owners_lacks_signature(const struct document *policy);

#endif
