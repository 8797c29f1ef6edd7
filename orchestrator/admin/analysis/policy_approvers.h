/* policy_approvers: relates the people whom a policy trusts to those whom the root names. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_APPROVERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_APPROVERS_H

#include "common/documents/types.h"
#include "orchestrator/cli/description.h"

#define APPROVER_UNKNOWN "the network has no person %s. An approver who is given by name needs a role, such as auditor"

/* Visits each key that the root mentions, also those that a team has removed. A key may come again. */
void policy_approvers_each_key(const struct root *root, void (*visit)(void *arg, const struct note_key *key),
                               void *arg);
/* Does the key have a place in this root other than the status role, whose keys belong to hosts? */
bool policy_approvers_is_person(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN]);
bool policy_approvers_has_role(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN]); /* also that one */
/* Visits each key once that has a role in `before`, and none in `next`. */
void policy_approvers_each_leaver(const struct root *before, const struct root *next,
                                  void (*visit)(void *arg, const struct note_key *key), void *arg);
/* Finds the key of the only such person with this name. *ret is borrowed from the root. ERR_CONFIG. */
MUST_CHECK int policy_approvers_resolve(const struct document *root, const char *name, const struct note_key **ret,
                                        struct err *err);

/* Returns the key as the policy's approvers have it, where it may have another name, or NULL. */
const struct note_key *policy_approvers_find(const struct document *policy, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Does the policy list the key as neither an approver nor an owner, for example for vouchers? */
bool policy_approvers_has_other_use(const struct document *policy, const struct note_key *key);
/* Must an owner of this prefix sign each new version? */
bool policy_approvers_needs_owner(const struct document *policy, const struct root_owner *o);
/* Have all of the policy's owners left and lost the prefixes that it serves? Nobody can then sign a new version. */
bool policy_approvers_is_orphaned(const struct root *root, const struct document *policy);

/* Returns sentences, without the last full stop, that name the commands which take this approver out of the policy. */
struct description policy_approvers_advice(const struct document *root, const struct document *policy,
                                           const struct note_key *approver);
/* Says how to close the versions under a policy whose owners have left. */
struct description policy_approvers_withdrawal(const char *policy);

#endif
