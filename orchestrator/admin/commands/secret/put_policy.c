/* put_policy: takes the prefix's own policy, unless a stricter one of that prefix could have been meant. */
#include "orchestrator/admin/commands/secret/put_policy.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "common/factors/approvals.h"
#include "orchestrator/admin/analysis/access_subjects.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_demands.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/analysis/policy_nodes.h"
#include "orchestrator/admin/analysis/prefix_list.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/shell_word.h"
#include <string.h>

/* Returns the name's prefix, or NULL if the name's owner has none for it. */
static const struct root_owner *find_prefix(const struct remote *r, const struct named *n)
{
    const struct root_owner *o = named_root_owner(r, n->name);
    return root_owner_has_key(o, n->owner) ? o : NULL;
}

static bool lists_owner(const struct prefix_policies *s, const struct named *n)
{
    for (size_t i = 0; i < s->count; i++)
        if (policy_owners_find(s->at[i].document, n->owner) != NULL)
            return true;
    return false;
}

/* `remove policy/NAME` usually halts a policy, so a halted one counts only for an owner who has no other. */
static void open_policies(const struct remote *r, const struct named *n, struct prefix_policies *s)
{
    prefix_policies_open(s, r->shelf);
    if (lists_owner(s, n))
        return;

    prefix_policies_done(s);
    prefix_policies_open_with_halted(s, r->shelf);
}

/* ---- a prefix that has its own policy */

struct choice {
    const struct document *own;
    const char *name;
};

static bool can_serve(const struct document *policy, const char *name)
{
    return !policy_devices_admits_nobody(policy) && !policy_first_is_for_keys(&policy->policy) &&
           access_subjects_check_name(&policy->policy, name, NULL) == 0;
}

/* Only a policy that the owner has signed counts, because the policy role can list any key. */
static bool is_stricter(void *choice, const struct prefix_entry *e, const struct document *envelope)
{
    const struct choice *c = choice;
    if (envelope != NULL)
        return true;
    if (e->kind != PREFIX_FURTHER || !e->is_signed || e->is_halted || !can_serve(e->policy, c->name))
        return false;
    return !policy_nodes_includes(c->own, e->policy) || !policy_demands_includes(c->own, e->policy, NULL);
}

/* Whoever forgets --policy for the next secret of that kind would store it under weaker rules. */
static int check_further(struct remote *r, const struct prefix_policies *s, const struct root_owner *o, struct choice c,
                         enum prefix_search search, struct err *err)
{
    CLEANUP(prefix_list_done) struct prefix_list l = {};
    prefix_list_init(&l, s, o, (struct prefix_filter){is_stricter, &c});
    const int rc = prefix_list_search(&l, r, search, err);
    if (rc != 0)
        return err_wrap(err, rc, "the policies of %s* could not be listed, so try again or give --policy", o->prefix);

    struct description further = {};
    for (const struct prefix_entry *e = l.at; e < l.at + l.count; e++)
        if (json_object_size(e->secrets) > 0)
            description_add(&further, "; ", "%s", prefix_list_describe(&l, e).text);
    if (further.text[0] == '\0')
        return 0;

    return err_set(err, ERR_USAGE,
                   "some secrets of %s* must meet conditions that the prefix's own policy lacks, so choose one with "
                   "--policy. Its own is --policy %s. The others are: %.400s",
                   o->prefix, c.own->name, further.text);
}

/* ---- any other name */

static int refuse_prefix(const struct remote *r, const struct root_owner *o, const char *others, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies all = {};
    prefix_policies_open_with_halted(&all, r->shelf);
    const struct document *own = prefix_policies_own(&all, o);

    const struct note_key *holders[TEAM_MEMBERS_MAX];
    const size_t count = team_members(all.root, o, TEAM_HOLDER, holders);
    struct description names = {}, halt = {};
    for (size_t i = 0; i < count; i++)
        description_add(&names, ",", "%s", change_key_name(all.network, holders[i]));
    if (own != NULL && prefix_policies_is_halted(shelf_last_status(r->shelf), own->name))
        description_add(&halt, "",
                        " that is in force. If it is only halted, the administrators lift that with "
                        "`enfilade plan --lift-halt policy/%s`",
                        own->name);

    return err_set(
        err, ERR_USAGE,
        "the names %s* have no policy of their own%s. %s`enfilade add --team %s=%s` gives them one%s%.200s", o->prefix,
        halt.text, halt.text[0] != '\0' ? "Otherwise, " : "", o->prefix, shell_word(names.text).text,
        others[0] != '\0' ? ". Or choose one with --policy, whose workloads can then open the secret: " : "", others);
}

/* It may return a policy that the owner has not signed, so that the caller can ask for the signature. `o` may be NULL.
 */
static int choose_without_own(const struct remote *r, const struct prefix_policies *s, const struct named *n,
                              const struct root_owner *o, const char **ret_name, struct err *err)
{
    const struct document *found = NULL, *lacking = NULL;
    struct description names = {};
    size_t count = 0;
    for (const struct prefix_policy *p = s->at; p < s->at + s->count; p++) {
        const bool is_of_other = o != NULL && (p->claim.is_old || !prefix_policies_may_serve(s, p, o));
        if (is_of_other || policy_owners_find(p->document, n->owner) == NULL)
            continue;

        if (shelf_team_check_policy(s->shelf, p->document, n->owner, n->name, NULL) == 0) {
            description_add(&names, ", ", "%s", p->document->name);
            found = p->document;
            count++;
        } else if (lacking == NULL || policy_prefix_is_own(&p->claim)) {
            lacking = p->document;
        }
    }

    const struct policy_prefix claim = policy_prefix_of(lacking);
    if (lacking != NULL && (count == 0 || (o != NULL && policy_prefix_is_own(&claim))))
        *ret_name = lacking->name;
    else if (count == 1 && o == NULL)
        *ret_name = found->name;
    else if (count > 1)
        return err_set(err, ERR_USAGE, "you have several policies, so choose one with --policy: %s", names.text);
    else if (lists_owner(s, n))
        return refuse_prefix(r, o, names.text, err);
    else
        return err_set(err, ERR_POLICY,
                       "no active policy lists your key as an owner: add one to the network with `enfilade plan`. "
                       "`enfilade add --workloads NAME --for PREFIX` writes a first policy for a new workload");
    return 0;
}

/* ---- the choice */

static int choose(struct remote *r, const struct named *n, enum prefix_search search, const char **ret_name,
                  struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s = {};
    open_policies(r, n, &s);

    const struct root_owner *o = find_prefix(r, n);
    const struct document *own = o != NULL ? prefix_policies_own(&s, o) : NULL;
    if (own == NULL)
        return choose_without_own(r, &s, n, o, ret_name, err);

    TRY(check_further(r, &s, o, (struct choice){own, n->name}, search, err));
    *ret_name = own->name;
    return 0;
}

int put_policy_default(struct remote *r, const struct named *n, const char **ret_name, struct err *err)
{
    return choose(r, n, PREFIX_SEARCH_VERSIONS, ret_name, err);
}

/* own_secrets looks at a name up to its last slash. */
bool put_policy_is_same_default(const struct remote *r, const char *name, const char *other)
{
    const char *slash = strrchr(name, '/');
    const size_t len = slash != NULL ? (size_t)(slash - name) + 1 : 0;
    if (strncmp(name, other, len) == 0 && strchr(other + len, '/') == NULL)
        return true;
    if (named_root_owner(r, name) != named_root_owner(r, other))
        return false;

    const struct status *status = &shelf_last_status(r->shelf)->status;
    for (size_t i = 0; i < status->document_count; i++) {
        const struct document *d = shelf_policy_of_entry(r->shelf, &status->documents[i]);
        if (d != NULL &&
            access_subjects_check_name(&d->policy, name, NULL) != access_subjects_check_name(&d->policy, other, NULL))
            return false;
    }
    return true;
}

bool put_policy_is_own(const struct remote *r, const struct named *n, const char *policy)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s = {};
    open_policies(r, n, &s);

    const struct root_owner *o = find_prefix(r, n);
    const struct document *own = o != NULL ? prefix_policies_own(&s, o) : NULL;
    if (own != NULL)
        return str_equal(own->name, policy);

    const char *usual = "";
    return choose_without_own(r, &s, n, o, &usual, NULL) == 0 && str_equal(usual, policy);
}

static size_t count_signed(const struct remote *r, const struct named *n, size_t limit)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s = {};
    open_policies(r, n, &s);

    size_t count = 0;
    for (size_t i = 0; i < s.count && count < limit; i++)
        count += policy_owners_find(s.at[i].document, n->owner) != NULL &&
                 shelf_team_check_policy(s.shelf, s.at[i].document, n->owner, n->name, NULL) == 0;
    return count;
}

/* Every put of an existing name asks this, so it takes the cheap search. */
bool put_policy_is_choice(struct remote *r, const struct named *n, const char *policy)
{
    if (count_signed(r, n, 2) < 2 || put_policy_successor(r, n, policy) != NULL)
        return false;

    const char *usual = NULL;
    return !put_policy_is_own(r, n, policy) || choose(r, n, PREFIX_SEARCH_SAMPLES, &usual, &(struct err){}) != 0;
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

    const struct policy_prefix claim = policy_prefix_of(policy);
    const struct root_owner *home =
        claim.is_further ? root_find_prefix(s.root, claim.text) : prefix_policies_prefix_of(&s, policy);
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

/* A script that has learned the policy's name would go on storing under the weaker stages after a fit. */
static int refuse_old(const struct remote *r, const struct named *n, const struct document *policy, struct err *err)
{
    const char *fitted = put_policy_successor(r, n, policy->name);
    return err_set(err, ERR_USAGE, "policy %s is an old policy of %s*, and takes no new names. Leave out --policy%s%s",
                   policy->name, policy_prefix_of(policy).text, fitted != NULL ? ", or give --policy " : "",
                   fitted != NULL ? fitted : "");
}

int put_policy_check_move(const struct remote *r, const struct named *n, const struct document *policy, struct err *err)
{
    if (policy_prefix_of(policy).is_old && !mutant("OLD_TAKES_NO_NAME"))
        return refuse_old(r, n, policy, err);

    const char *other = put_policy_other_prefix(r, n, policy, false);
    const struct document *guarded = other != NULL ? find_guarded(r, n) : NULL;
    if (guarded == NULL || mutant("PUT_KEEPS_APPROVALS"))
        return 0;
    return err_set(err, ERR_POLICY,
                   "policy %s belongs to the names %s*, so their workloads could open %s without the approvals that "
                   "the policy of %s* demands. Leave out --policy",
                   policy->name, other, n->name, named_root_owner(r, n->name)->prefix);
}
