/* prefix_policies: looks for a signed claim, and otherwise ranks the policies that claim nothing. */
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "common/base/mutant.h"
#include "common/documents/policy_owners.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_roots.h"
#include "common/documents/shelf_team.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- the set */

void prefix_policies_init(struct prefix_policies *s, const struct shelf *shelf, const struct document *root)
{
    *s = (struct prefix_policies){.shelf = shelf, .root = &root->root, .network = root->network};
}

void prefix_policies_add(struct prefix_policies *s, const struct document *policy, bool is_planned)
{
    s->at = alloc_resize(s->at, s->count + 1, sizeof(*s->at));
    s->at[s->count++] = (struct prefix_policy){policy, policy_prefix_of(policy), is_planned, false};
}

bool prefix_policies_is_halted(const struct document *status, const char *policy)
{
    return status != NULL &&
           (status_lists_policy_halt(status, policy) || revoked_is_removed_policy(status, bytes_str(policy)));
}

static void open_policies(struct prefix_policies *s, const struct shelf *shelf, bool has_halted)
{
    const struct document *status = shelf_last_status(shelf);
    prefix_policies_init(s, shelf, shelf_root(shelf));
    for (size_t i = 0; status != NULL && i < status->status.document_count; i++) {
        const struct document *policy = shelf_policy_of_entry(shelf, &status->status.documents[i]);
        const bool is_halted = policy != NULL && prefix_policies_is_halted(status, policy->name);
        if (policy == NULL || (is_halted && !has_halted))
            continue;

        prefix_policies_add(s, policy, false);
        s->at[s->count - 1].is_halted = is_halted;
    }
}

void prefix_policies_open(struct prefix_policies *s, const struct shelf *shelf)
{
    open_policies(s, shelf, false);
}

void prefix_policies_open_with_halted(struct prefix_policies *s, const struct shelf *shelf)
{
    open_policies(s, shelf, true);
}

void prefix_policies_done(struct prefix_policies *s)
{
    free(s->at);
    *s = (struct prefix_policies){.count = 0};
}

static const struct prefix_policy *find_entry(const struct prefix_policies *s, const char *policy)
{
    for (size_t i = 0; i < s->count; i++)
        if (str_equal(s->at[i].document->name, policy))
            return &s->at[i];
    return NULL;
}

const struct document *prefix_policies_find(const struct prefix_policies *s, const char *policy)
{
    const struct prefix_policy *p = find_entry(s, policy);
    return p != NULL ? p->document : NULL;
}

/* ---- prefixes */

size_t prefix_policies_count_prefixes(const struct prefix_policies *s, const uint8_t key[ED25519_PUBLIC_LEN])
{
    size_t count = 0;
    for (size_t i = 0; i < s->root->owner_count; i++)
        count += root_owner_has_key(&s->root->owners[i], key);
    return count;
}

/* Returns the first of the key's prefixes in `root` that it still has, or NULL. */
static const struct root_owner *find_first(const struct prefix_policies *s, const struct root *root, const uint8_t *key)
{
    for (size_t i = 0; i < root->owner_count; i++) {
        if (!root_owner_has_key(&root->owners[i], key))
            continue;

        const struct root_owner *present = root_find_prefix(s->root, root->owners[i].prefix);
        if (root_owner_has_key(present, key))
            return present;
    }
    return NULL;
}

/* A network file may put a new prefix before the old ones, so the earlier roots decide. */
static const struct root_owner *find_oldest(const struct prefix_policies *s, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const size_t root_count = prefix_policies_count_prefixes(s, key) > 1 ? shelf_roots_count(s->shelf) : 0;
    for (size_t i = 0; i < root_count; i++) {
        const struct root_owner *first = find_first(s, &shelf_roots_at(s->shelf, i)->root, key);
        if (first != NULL)
            return first;
    }
    return find_first(s, s->root, key);
}

bool prefix_policies_is_oldest(const struct prefix_policies *s, const struct root_owner *o)
{
    const struct root_owner *oldest = find_oldest(s, o->key.public);
    return oldest != NULL && oldest == o;
}

/* ---- policies */

bool prefix_policies_is_signed(const struct prefix_policies *s, const struct prefix_policy *p,
                               const struct root_owner *o)
{
    if (policy_owners_find(p->document, o->key.public) == NULL)
        return false;
    return p->is_planned || mutant("PREFIX_SIGNED") ||
           shelf_team_check_policy(s->shelf, p->document, o->key.public, o->prefix, NULL) == 0;
}

static bool names_prefix(const struct prefix_policy *p, const struct root_owner *o)
{
    return p->claim.is_claimed && str_equal(p->claim.text, o->prefix);
}

static bool claims(const struct prefix_policy *p, const struct root_owner *o)
{
    return names_prefix(p, o) && policy_prefix_is_own(&p->claim);
}

size_t prefix_policies_count_claims(const struct prefix_policies *s, const struct root_owner *o)
{
    size_t count = 0;
    for (size_t i = 0; i < s->count; i++)
        count += claims(&s->at[i], o) && prefix_policies_is_signed(s, &s->at[i], o);
    return count;
}

static bool is_unclaimed_of(const struct prefix_policy *p, const uint8_t key[ED25519_PUBLIC_LEN])
{
    return !p->claim.is_claimed && policy_owners_find(p->document, key) != NULL;
}

enum rank { RANK_NONE, RANK_UNSIGNED, RANK_EMPTY, RANK_GUESTS, RANK_ENROLLED, RANK_NAMED, RANK_CLAIMED };

static bool is_named_after(const struct prefix_policies *s, const struct document *policy, const struct note_key *key)
{
    char name[sizeof(policy->network) + sizeof(policy->name)];
    (void)snprintf(name, sizeof(name), "%s/%s", s->network, policy->name);
    return str_equal(name, key->name);
}

static enum rank rank_of(const struct prefix_policies *s, const struct prefix_policy *p, const struct root_owner *o,
                         bool is_oldest)
{
    if (claims(p, o))
        return prefix_policies_is_signed(s, p, o) ? RANK_CLAIMED : RANK_NONE;
    if (!is_oldest || !is_unclaimed_of(p, o->key.public))
        return RANK_NONE;

    if (!prefix_policies_is_signed(s, p, o))
        return RANK_UNSIGNED;
    if (is_named_after(s, p->document, &o->key))
        return RANK_NAMED;
    if (policy_devices_admits_nobody(p->document))
        return RANK_EMPTY;
    return policy_devices_admission(p->document, "") == DEVICE_IGNORED ? RANK_GUESTS : RANK_ENROLLED;
}

const struct document *prefix_policies_own(const struct prefix_policies *s, const struct root_owner *o)
{
    const bool is_oldest = prefix_policies_is_oldest(s, o);
    const struct document *best = NULL;
    enum rank highest = RANK_NONE;
    for (size_t i = 0; i < s->count; i++) {
        const enum rank rank = rank_of(s, &s->at[i], o, is_oldest);
        if (rank < highest)
            continue;

        best = rank > highest ? s->at[i].document : NULL;
        highest = rank;
    }
    return best;
}

const struct document *prefix_policies_own_of(const struct prefix_policies *s, const char *prefix)
{
    const struct root_owner *o = root_find_prefix(s->root, prefix);
    return o != NULL ? prefix_policies_own(s, o) : NULL;
}

bool prefix_policies_is_old(const struct prefix_policies *s, const struct document *policy, const struct root_owner *o)
{
    const struct prefix_policy *p = policy != NULL ? find_entry(s, policy->name) : NULL;
    return p != NULL && p->claim.is_old && names_prefix(p, o) && prefix_policies_is_signed(s, p, o);
}

const struct root_owner *prefix_policies_prefix_of(const struct prefix_policies *s, const struct document *policy)
{
    const struct policy_prefix claim = policy_prefix_of(policy);
    for (size_t i = 0; i < s->root->owner_count; i++) {
        const struct root_owner *o = &s->root->owners[i];
        if (policy_owners_find(policy, o->key.public) == NULL ||
            (claim.is_claimed && !str_equal(claim.text, o->prefix)))
            continue;
        if (!claim.is_claimed && !prefix_policies_is_oldest(s, o))
            continue;
        if (prefix_policies_own(s, o) == policy || prefix_policies_is_old(s, policy, o))
            return o;
    }
    return NULL;
}

struct description prefix_policies_target(const struct prefix_policies *s, const struct document *policy)
{
    const struct root_owner *o = prefix_policies_prefix_of(s, policy);
    struct description text = {""};
    if (o != NULL && o->prefix[0] != '\0')
        description_add(&text, "", "%s", o->prefix);
    else
        description_add(&text, "", "policy/%s", policy->name);
    return text;
}

bool prefix_policies_is_further(const struct prefix_policies *s, const struct prefix_policy *p,
                                const uint8_t key[ED25519_PUBLIC_LEN])
{
    if (!is_unclaimed_of(p, key))
        return false;

    const struct root_owner *oldest = find_oldest(s, key);
    return oldest == NULL || prefix_policies_own(s, oldest) != p->document;
}

bool prefix_policies_is_further_of(const struct prefix_policies *s, const struct prefix_policy *p,
                                   const struct root_owner *o)
{
    if (!prefix_policies_is_signed(s, p, o))
        return false;
    if (p->claim.is_claimed)
        return names_prefix(p, o);
    return p->document->policy.owner_count == 1 && prefix_policies_count_prefixes(s, o->key.public) == 1;
}

bool prefix_policies_may_serve(const struct prefix_policies *s, const struct prefix_policy *p,
                               const struct root_owner *o)
{
    if (names_prefix(p, o))
        return policy_owners_find(p->document, o->key.public) != NULL;
    return is_unclaimed_of(p, o->key.public) && (prefix_policies_is_oldest(s, o) || prefix_policies_own(s, o) == NULL);
}
