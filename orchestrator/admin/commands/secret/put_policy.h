/* put_policy: finds the policy that a new name gets without --policy. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_PUT_POLICY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_PUT_POLICY_H

#include "orchestrator/admin/commands/secret/named.h"

/* That is its prefix's own policy (prefix_policies.h), or the owner's only one if the name has no prefix. The caller
 * must still check that the owner has signed it. The result borrows from the remote's shelf.
 *
 * The user must choose if a further policy has a secret of that prefix, and demands what the own policy does not. Only
 * if the shelf has such a stricter policy does this ask the nodes, which replaces their answers.
 *
 * Errors: ERR_USAGE if the user must choose, ERR_POLICY if no policy lists the owner, and those of the remote. */
MUST_CHECK int put_policy_default(struct remote *r, const struct named *n, const char **ret_name, struct err *err);
/* Is the result of put_policy_default certain to be the same for these two names? */
bool put_policy_is_same_default(const struct remote *r, const char *name, const char *other);
/* Is this the policy of the name's prefix, or else the one that a new name would get? */
bool put_policy_is_own(const struct remote *r, const struct named *n, const char *policy);
/* Has the owner signed several policies, and would a new name not get this one by default? */
bool put_policy_is_choice(struct remote *r, const struct named *n, const char *policy);
/* If this is an old policy of the name's prefix, returns the fitted one, and otherwise NULL. An owner of the prefix has
 * signed the versions of both that are in force. */
const char *put_policy_successor(const struct remote *r, const struct named *n, const char *policy);
/* Returns the other prefix that this policy belongs to, or NULL. An inherited policy counts only if the name's prefix
 * has one of its own. */
const char *put_policy_other_prefix(const struct remote *r, const struct named *n, const struct document *policy,
                                    bool is_inherited);
bool put_policy_demands_approvals(const struct policy *policy); /* in any stage of any template */
/* Call this before a name gets a policy that it does not have. ERR_USAGE if that is an old policy. ERR_POLICY
 * if it is another prefix's, and the name's own prefix demands approvals. */
MUST_CHECK int put_policy_check_move(const struct remote *r, const struct named *n, const struct document *policy,
                                     struct err *err);

#endif
