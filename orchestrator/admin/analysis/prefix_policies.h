/* prefix_policies: finds the policy that belongs to a prefix.
 *
 * A policy names its owners by their first keys, and one key can identify several prefixes. A prefix's own policy is
 * the one that claims it (policy_prefix.h), with the signature of one of its owners.
 *
 * Policies that release 0.7 has written and hand-written ones claim nothing. A key's first policy was made for the
 * key's oldest prefix, so that prefix takes one of them unless a policy claims it: the one that is named after the key,
 * or else the only one, or else the only one for enrolled workloads. The others are *further* policies.
 * `policy new` gives a further policy a line that names its prefix. prefix_list.h lists all policies of a prefix.
 *
 * `add --fit` gives a prefix a new policy of its own. The earlier ones are its *old* policies, which their lines say.
 *
 * Nodes know nothing of this. They apply the policy that a version names, whatever its prefix is. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_PREFIX_POLICIES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_PREFIX_POLICIES_H

#include "common/documents/shelf.h"
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "orchestrator/cli/description.h"

struct prefix_policy {
    const struct document *document;
    struct policy_prefix claim;
    bool is_planned; /* its owners sign it with the change that is being planned or described */
    bool is_halted;
};

struct prefix_policies {       /* it borrows all documents */
    const struct shelf *shelf; /* for the earlier roots, and the lists of what leavers have signed */
    const struct root *root;
    const char *network;
    struct prefix_policy *at;
    size_t count;
};

void prefix_policies_init(struct prefix_policies *s, const struct shelf *shelf, const struct document *root);
void prefix_policies_add(struct prefix_policies *s, const struct document *policy, bool is_planned);
/* Initialises the set with the shelf's root and its policies in force, without those that are halted or removed. */
void prefix_policies_open(struct prefix_policies *s, const struct shelf *shelf);
void prefix_policies_open_with_halted(struct prefix_policies *s, const struct shelf *shelf);
void prefix_policies_done(struct prefix_policies *s);

const struct document *prefix_policies_find(const struct prefix_policies *s, const char *policy); /* or NULL */

/* `o` is always one of the root's owners. */
bool prefix_policies_is_oldest(const struct prefix_policies *s, const struct root_owner *o); /* of its key's prefixes */
size_t prefix_policies_count_prefixes(const struct prefix_policies *s, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Does the policy list the prefix's key, and has an owner of the prefix signed it? */
bool prefix_policies_is_signed(const struct prefix_policies *s, const struct prefix_policy *p,
                               const struct root_owner *o);
size_t prefix_policies_count_claims(const struct prefix_policies *s, const struct root_owner *o); /* signed ones */

/* Returns the prefix's own policy, or NULL if it has none, or several have the same right. The owners may not have
 * signed a policy that claims nothing. */
const struct document *prefix_policies_own(const struct prefix_policies *s, const struct root_owner *o);
/* Is this one of the prefix's old policies, by a line that an owner has signed? */
bool prefix_policies_is_old(const struct prefix_policies *s, const struct document *policy, const struct root_owner *o);
/* Returns the prefix whose own or old policy this is, or NULL. `policy` is one of the set's, or NULL. */
const struct root_owner *prefix_policies_prefix_of(const struct prefix_policies *s, const struct document *policy);
/* Returns the word for `add --for` that reaches the policy: its prefix, or else policy/NAME. */
struct description prefix_policies_target(const struct prefix_policies *s, const struct document *policy);
/* Is this a policy of that key which belongs to none of its prefixes, and claims none? */
bool prefix_policies_is_further(const struct prefix_policies *s, const struct prefix_policy *p,
                                const uint8_t key[ED25519_PUBLIC_LEN]);
/* Do the documents show that the policy belongs to this prefix? An owner must have signed it, and either its line names
 * the prefix, or its only owner has no other. The caller rules out the prefix's own and old policies. */
bool prefix_policies_is_further_of(const struct prefix_policies *s, const struct prefix_policy *p,
                                   const struct root_owner *o);
/* Could the prefix's secrets be under this policy without anybody having chosen another prefix's policy on purpose?
 * That holds for those whose line names it, and for one that claims nothing if the prefix is the oldest or has none of
 * its own. */
bool prefix_policies_may_serve(const struct prefix_policies *s, const struct prefix_policy *p,
                               const struct root_owner *o);

/* Is this policy halted by its name, or removed? A removal begins with such a halt. */
bool prefix_policies_is_halted(const struct document *status, const char *policy);

/* The same as prefix_policies_own for a prefix that the root may lack. */
const struct document *prefix_policies_own_of(const struct prefix_policies *s, const char *prefix);

#endif
