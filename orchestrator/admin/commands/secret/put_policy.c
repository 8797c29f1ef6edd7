/* put_policy: takes a policy only if no other one could have been meant. */
#include "orchestrator/admin/commands/secret/put_policy.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "common/factors/approvals.h"
#include "orchestrator/admin/analysis/access_subjects.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/shell_word.h"

struct candidates {
    const struct document *found; /* a signed one if there is any */
    size_t signed_count;
    struct description names; /* of the signed ones */
};

/* Only the policies that the owner has signed count as theirs, because the policy role can list any key. */
static void consider(const struct prefix_policies *s, const struct named *n, const struct document *policy,
                     struct candidates *c)
{
    if (policy_owners_find(policy, n->owner) == NULL)
        return;

    const bool is_signed = shelf_team_check_policy(s->shelf, policy, n->owner, n->name, NULL) == 0;
    if (is_signed || c->found == NULL)
        c->found = policy;
    if (is_signed) {
        description_add(&c->names, ", ", "%s", policy->name);
        c->signed_count++;
    }
}

static struct candidates find_all(const struct prefix_policies *s, const struct named *n)
{
    struct candidates c = {.found = NULL};
    for (size_t i = 0; i < s->count; i++)
        consider(s, n, s->at[i].document, &c);
    return c;
}

static bool can_serve(const struct document *policy, const char *name)
{
    return !policy_devices_admits_nobody(policy) && !policy_first_is_for_keys(&policy->policy) &&
           access_subjects_check_name(&policy->policy, name, NULL) == 0;
}

/* A claim that the owner has not signed is found only if nothing else is, so that the caller can ask for a signature.
 */
static struct candidates find_for_prefix(const struct prefix_policies *s, const struct named *n,
                                         const struct root_owner *o)
{
    const struct document *own = prefix_policies_own(s, o);
    struct candidates c = {.found = NULL};
    for (size_t i = 0; i < s->count; i++) {
        const struct prefix_policy *p = &s->at[i];
        const bool is_claim = p->claim.is_claimed && !p->claim.is_old && str_equal(p->claim.text, o->prefix);
        const bool is_further = prefix_policies_is_further(s, p, n->owner);
        if (p->document == own || (own == NULL && is_claim) || (is_further && can_serve(p->document, n->name)))
            consider(s, n, p->document, &c);
    }

    /* A further policy is never taken without --policy. */
    if (c.signed_count == 1 && c.found != own)
        c.found = own;
    return c;
}

/* `remove policy/NAME` usually halts a policy, so a halted one counts only for an owner who has no other. */
static void open_policies(const struct remote *r, const struct named *n, struct prefix_policies *s)
{
    prefix_policies_open(s, r->shelf);
    if (find_all(s, n).found != NULL)
        return;

    const struct status *status = &shelf_last_status(r->shelf)->status;
    for (size_t i = 0; i < status->document_count; i++) {
        const struct status_entry *e = &status->documents[i];
        const struct document *policy = shelf_find_hash(r->shelf, DOCUMENT_POLICY, e->hash);
        if (policy != NULL && policy_owners_find(policy, n->owner) != NULL)
            prefix_policies_add(s, policy, false);
    }
}

static int refuse_prefix(const struct prefix_policies *s, const struct root_owner *o, const char *others,
                         struct err *err)
{
    const struct note_key *holders[TEAM_MEMBERS_MAX];
    const size_t count = team_members(s->root, o, TEAM_HOLDER, holders);
    struct description names = {{0}};
    for (size_t i = 0; i < count; i++)
        description_add(&names, ",", "%s", change_key_name(s->network, holders[i]));

    return err_set(err, ERR_USAGE,
                   "the names %s* have no policy of their own. `enfilade add --team %s=%s` gives them one. Or choose "
                   "another with --policy, whose workloads can then open the secret: %s",
                   o->prefix, o->prefix, shell_word(names.text).text, others);
}

int put_policy_default(const struct remote *r, const struct named *n, const char **ret_name, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    open_policies(r, n, &s);

    const struct root_owner *o = named_root_owner(r, n->name);
    const struct candidates all = find_all(&s, n);
    const struct candidates c = o != NULL ? find_for_prefix(&s, n, o) : all;
    if (c.signed_count > 1)
        return err_set(err, ERR_USAGE, "you have several policies, so choose one with --policy: %s", c.names.text);
    if (o != NULL && c.found == NULL && all.signed_count > 0)
        return refuse_prefix(&s, o, all.names.text, err);
    if (all.found == NULL)
        return err_set(err, ERR_POLICY,
                       "no active policy lists your key as an owner: add one to the network with `enfilade plan`. "
                       "`enfilade add --workloads NAME --for PREFIX` writes a first policy for a new workload");

    *ret_name = c.found != NULL ? c.found->name : all.found->name; /* the latter is not signed */
    return 0;
}

bool put_policy_is_own(const struct remote *r, const struct named *n, const char *policy)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    open_policies(r, n, &s);

    const struct root_owner *o = named_root_owner(r, n->name);
    const struct document *own = o != NULL ? prefix_policies_own(&s, o) : NULL;
    if (own != NULL)
        return str_equal(own->name, policy);

    const char *usual = NULL;
    return put_policy_default(r, n, &usual, NULL) == 0 && str_equal(usual, policy);
}

bool put_policy_is_choice(const struct remote *r, const struct named *n, const char *policy)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    open_policies(r, n, &s);

    const char *usual = NULL;
    if (find_all(&s, n).signed_count < 2 || put_policy_successor(r, n, policy) != NULL)
        return false;
    return put_policy_default(r, n, &usual, NULL) != 0 || !str_equal(usual, policy);
}

const char *put_policy_successor(const struct remote *r, const struct named *n, const char *policy)
{
    const struct root_owner *o = named_root_owner(r, n->name);
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    prefix_policies_open(&s, r->shelf);
    if (o == NULL || !prefix_policies_is_old(&s, prefix_policies_find(&s, policy), o))
        return NULL;

    const struct document *own = prefix_policies_own(&s, o);
    return own != NULL && policy_prefix_of(own).is_claimed ? own->name : NULL;
}

const char *put_policy_other_prefix(const struct remote *r, const struct named *n, const struct document *policy,
                                    bool is_inherited)
{
    const struct root_owner *o = named_root_owner(r, n->name);
    if (o == NULL)
        return NULL;

    CLEANUP(prefix_policies_done) struct prefix_policies s;
    open_policies(r, n, &s);
    const struct document *own = prefix_policies_own(&s, o);
    if (own == policy || (own == NULL && is_inherited))
        return NULL;

    const struct root_owner *home = prefix_policies_prefix_of(&s, policy);
    return home != NULL && home != o ? home->prefix : NULL;
}

bool put_policy_demands_approvals(const struct policy *policy)
{
    for (size_t i = 0; i < policy->stage_count; i++)
        if (approvals_in(&policy->stages[i].factors) != NULL)
            return true;
    return false;
}

/* A halt of the prefix's own policy must not make its secrets easier to give away. */
static const struct document *find_guarded(const struct remote *r, const struct named *n)
{
    const struct root_owner *o = named_root_owner(r, n->name);
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    prefix_policies_open(&s, r->shelf);
    if (prefix_policies_own(&s, o) == NULL) {
        prefix_policies_done(&s);
        prefix_policies_open_with_halted(&s, r->shelf);
    }

    const struct document *own = prefix_policies_own(&s, o);
    return own != NULL && put_policy_demands_approvals(&own->policy) ? own : NULL;
}

int put_policy_check_move(const struct remote *r, const struct named *n, const struct document *policy, struct err *err)
{
    const char *other = put_policy_other_prefix(r, n, policy, false);
    const struct document *guarded = other != NULL ? find_guarded(r, n) : NULL;
    if (guarded == NULL || mutant("PUT_KEEPS_APPROVALS"))
        return 0;
    return err_set(err, ERR_POLICY,
                   "policy %s belongs to the names %s*, so their workloads could open %s without the approvals that "
                   "its own policy %s demands. Leave out --policy",
                   policy->name, other, n->name, guarded->name);
}
