/* describe_prefixes: works out which prefixes each policy protects, before and after a change. */
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/describe_compared.h"
#include "orchestrator/admin/remote/remote_stored.h"
#include "orchestrator/cli/description.h"
#include <stdlib.h>

static const struct root_owner *owner_of(const struct compared *k, enum side side, const char *name)
{
    return root_owner_of(k->in_force[side].root, name);
}

static struct compared_policy *find_policy(const struct compared *k, const char *name)
{
    for (struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++)
        if (str_equal(p->version[p->version[AFTER] != NULL ? AFTER : BEFORE]->name, name))
            return p;
    return NULL;
}

/* ---- the policies that belong to prefixes */

static void add_own(const struct compared *k, const char *prefix)
{
    for (enum side side = BEFORE; side < SIDES; side++) {
        const struct root_owner *o = owner_of(k, side, prefix);
        const struct document *own = o != NULL ? prefix_policies_own(&k->in_force[side], o) : NULL;
        if (own != NULL)
            (void)json_object_set_new(find_policy(k, own->name)->prefixes[side], prefix, json_true());
    }
}

/* A further policy counts for its key's oldest prefix, unless its stored versions show what it is for. */
static void add_further(const struct compared *k, const struct compared_policy *p, enum side side)
{
    const struct prefix_policies *s = &k->in_force[side];
    if (p->version[side] == NULL || policy_prefix_of(p->version[side]).is_claimed)
        return;

    /* One that has lost its prefixes does not pass to another. */
    const bool is_known = json_object_size(p->prefixes[side]) > 0;
    const bool had_prefixes = side == AFTER && json_object_size(p->prefixes[BEFORE]) > 0;
    for (size_t i = 0; i < s->root->owner_count; i++) {
        const struct root_owner *o = &s->root->owners[i];
        const bool is_former = had_prefixes && policy_owners_find(p->version[BEFORE], o->key.public) != NULL &&
                               json_object_get(p->prefixes[BEFORE], o->prefix) == NULL;
        if (policy_owners_find(p->version[side], o->key.public) == NULL || is_former)
            continue;
        if (prefix_policies_count_prefixes(s, o->key.public) == 1 || (!is_known && prefix_policies_is_oldest(s, o)))
            (void)json_object_set_new(p->prefixes[side], o->prefix, json_true());
    }
}

/* ---- stored versions */

/* Returns the longest prefix of the name in either root, or NULL. */
static const char *prefix_of(const struct compared *k, const char *name)
{
    const struct root_owner *was = owner_of(k, BEFORE, name), *is = owner_of(k, AFTER, name);
    if (was == NULL && is == NULL)
        return NULL;
    return was == NULL || (is != NULL && strlen(is->prefix) > strlen(was->prefix)) ? is->prefix : was->prefix;
}

/* Returns the prefixes of the version's policy, or NULL if workloads cannot open the version on that side. */
static json_t *prefixes_for(const struct compared *k, const struct envelope *e, enum side side)
{
    const struct compared_policy *p = find_policy(k, e->policy_name);
    if (p == NULL || policy_owners_find(p->version[side], e->owner) == NULL)
        return NULL;
    return root_owner_has_key(owner_of(k, side, e->secret_name), e->owner) ? p->prefixes[side] : NULL;
}

static bool adds_prefix(void *compared, const struct envelope *e)
{
    for (enum side side = BEFORE; side < SIDES; side++) {
        const json_t *prefixes = prefixes_for(compared, e, side);
        if (prefixes != NULL && json_object_get(prefixes, prefix_of(compared, e->secret_name)) == NULL)
            return true;
    }
    return false;
}

static void add_version(void *compared, const struct document *d)
{
    for (enum side side = BEFORE; side < SIDES; side++) {
        json_t *prefixes = prefixes_for(compared, &d->envelope, side);
        if (prefixes != NULL)
            (void)json_object_set_new(prefixes, prefix_of(compared, d->envelope.secret_name), json_true());
    }
}

/* With one prefix for a key, all its policies protect that prefix, unless one claims another. */
static bool is_ambiguous(const struct compared *k, const struct document *policy, const struct root_owner *o)
{
    const struct policy_prefix claim = policy_prefix_of(policy);
    return prefix_policies_count_prefixes(&k->in_force[BEFORE], o->key.public) > 1 ||
           prefix_policies_count_prefixes(&k->in_force[AFTER], o->key.public) > 1 ||
           (claim.is_claimed && !str_equal(claim.text, o->prefix));
}

/* Returns false if the versions matter, and could not be listed. */
static bool add_stored(struct compared *k, const struct root_owner *o)
{
    const char **names = alloc_zeroed(k->policy_count + 1, sizeof(*names));
    struct remote_stored_search search = {o->key.public, names, 0, adds_prefix, add_version, k};
    for (const struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++) {
        const struct document *policy = p->version[BEFORE] != NULL ? p->version[BEFORE] : p->version[AFTER];
        const bool is_new =
            p->version[BEFORE] == NULL && change_find(k->change, 0, DOCUMENT_POLICY, policy->name) == NULL;
        if (!is_new && policy_owners_find(policy, o->key.public) != NULL && is_ambiguous(k, policy, o))
            names[search.policy_count++] = policy->name;
    }

    const bool is_listed = search.policy_count == 0 ||
                           (k->remote != NULL && remote_stored_each(k->remote, &search, &(struct err){0}) == 0);
    free(names);
    return is_listed;
}

static bool changes_only_nodes(const struct change *c)
{
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next->type != DOCUMENT_ROSTER)
            return false;
    return !change_has_edit(c, CHANGE_REVOKE_DEVICE, NULL) && !change_has_edit(c, CHANGE_HALT_POLICY, NULL);
}

static bool add_all_stored(struct compared *k)
{
    bool is_listed = true;
    const struct root *was = k->in_force[BEFORE].root, *is = k->in_force[AFTER].root;
    for (size_t i = 0; i < is->owner_count; i++)
        if (prefix_policies_is_oldest(&k->in_force[AFTER], &is->owners[i]))
            is_listed &= add_stored(k, &is->owners[i]);
    for (size_t i = 0; i < was->owner_count; i++)
        if (prefix_policies_count_prefixes(&k->in_force[AFTER], was->owners[i].key.public) == 0)
            is_listed &= add_stored(k, &was->owners[i]);
    return is_listed;
}

void describe_prefixes_find(struct compared *k, struct change_words *w)
{
    for (struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++)
        for (enum side side = BEFORE; side < SIDES; side++)
            p->prefixes[side] = json_object();

    const struct root *was = k->in_force[BEFORE].root, *is = k->in_force[AFTER].root;
    for (size_t i = 0; i < is->owner_count; i++)
        add_own(k, is->owners[i].prefix);
    for (size_t i = 0; was != is && i < was->owner_count; i++)
        add_own(k, was->owners[i].prefix);

    w->has_unlisted_versions = !changes_only_nodes(k->change) && !add_all_stored(k);
    for (const struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++)
        for (enum side side = BEFORE; side < SIDES; side++)
            add_further(k, p, side);
}

/* ---- what `put` chooses */

static size_t count_policies(const struct prefix_policies *s, const uint8_t key[ED25519_PUBLIC_LEN])
{
    size_t count = 0;
    for (size_t i = 0; i < s->count; i++)
        count += policy_owners_find(s->at[i].document, key) != NULL;
    return count;
}

static const struct root_owner *find_own_prefix(const struct prefix_policies *s, const char *policy)
{
    for (size_t i = 0; i < s->root->owner_count; i++) {
        const struct document *own = prefix_policies_own(s, &s->root->owners[i]);
        if (own != NULL && str_equal(own->name, policy))
            return &s->root->owners[i];
    }
    return NULL;
}

/* A policy that claims nothing passes to the key's next prefix if the oldest one is removed. */
static void describe_heir(const struct compared *k, const struct root_owner *o, const struct document *own,
                          struct change_words *w)
{
    const struct root_owner *former = find_own_prefix(&k->in_force[BEFORE], own->name);
    struct access_names workloads = {.count = 0};
    if (former != NULL && !str_equal(former->prefix, o->prefix))
        (void)access_workloads_each(&k->network[AFTER], &own->policy, NULL, access_names_add, &workloads);
    if (workloads.count == 0)
        return;

    change_words_add(w, WORDS_WEAKER, "Policy %s passes from %s* to %s*, so %s can open each new secret there.",
                     own->name, former->prefix, o->prefix, access_names_describe(&workloads).text);
    change_words_add_grant(w, access_names_describe(&workloads).text, o->prefix, own->name);
}

static void describe_other_policy(const struct compared *k, const struct root_owner *o, struct change_words *w)
{
    const struct root_owner *was = owner_of(k, BEFORE, o->prefix);
    const struct document *before = was != NULL ? prefix_policies_own(&k->in_force[BEFORE], was) : NULL;
    const struct document *after = prefix_policies_own(&k->in_force[AFTER], o);
    if (prefix_policies_count_claims(&k->in_force[AFTER], o) > 1)
        change_words_add(w, WORDS_WARNINGS,
                         "Several policies serve the names %s*, so `put` needs --policy until all but one are removed.",
                         o->prefix);
    if (after == NULL || (before != NULL && str_equal(before->name, after->name)))
        return;

    describe_heir(k, o, after, w);
    for (const struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++)
        if (p->version[AFTER] != after && json_object_get(p->prefixes[AFTER], o->prefix) != NULL)
            change_words_add(w, WORDS_WARNINGS,
                             "Secrets of %s* that are under policy %s stay there, and open for its workloads, until "
                             "they are put again with --policy %s and their earlier versions are withdrawn.",
                             o->prefix, p->version[AFTER]->name, after->name);
}

static void describe_prefix_for_put(const struct compared *k, const struct root_owner *o, struct change_words *w)
{
    const struct prefix_policies *before = &k->in_force[BEFORE], *after = &k->in_force[AFTER];
    const bool is_new = !root_owner_has_key(prefix_policies_find_prefix(before, o->prefix), o->key.public);
    const size_t count = count_policies(after, o->key.public);
    if (count > 1 && (is_new || count_policies(before, o->key.public) <= 1))
        change_words_add(w, WORDS_WARNINGS,
                         "With release 0.7 or earlier, `put` needs --policy for each new name of %s*, because the key "
                         "of %s has several policies.",
                         o->prefix, change_key_name(after->network, &o->key));
    if (count == 1 && is_new && prefix_policies_own(after, o) == NULL)
        change_words_add(w, WORDS_WARNINGS,
                         "The names %s* have no policy of their own, so `put` needs --policy. Release 0.7 or earlier "
                         "takes the policy of another prefix instead, and its workloads can then open the secret.",
                         o->prefix);
}

void describe_prefixes_for_put(const struct compared *k, struct change_words *w)
{
    const struct root *root = k->in_force[AFTER].root;
    for (size_t i = 0; i < root->owner_count; i++) {
        describe_prefix_for_put(k, &root->owners[i], w);
        describe_other_policy(k, &root->owners[i], w);
    }
}
