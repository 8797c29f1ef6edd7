/* describe_prefixes: works out which prefixes each policy protects, before and after a change. */
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/policy_prefixes.h"
#include "orchestrator/admin/describe/describe_compared.h"
#include "orchestrator/cli/description.h"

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
        for (size_t i = 0; o != NULL && i < k->in_force[side].count; i++) {
            const struct prefix_policy *p = &k->in_force[side].at[i];
            if (p->document == own || (p->claim.is_old && prefix_policies_is_old(&k->in_force[side], p->document, o)))
                (void)json_object_set_new(find_policy(k, p->document->name)->prefixes[side], prefix, json_true());
        }
    }
}

/* A further policy counts for the prefix of its line. Without one, it counts for its key's oldest prefix, unless its
 * stored versions show what it is for. */
static void add_further(const struct compared *k, const struct compared_policy *p, enum side side)
{
    const struct prefix_policies *s = &k->in_force[side];
    const struct policy_prefix claim = policy_prefix_of(p->version[side]);
    if (p->version[side] == NULL || (claim.is_claimed && !claim.is_further))
        return;

    /* A new one has no secret until an owner chooses it. One that has lost its prefixes does not pass to another. */
    if (change_find(k->change, 0, DOCUMENT_POLICY, p->version[side]->name) == NULL && p->version[BEFORE] == NULL)
        return;

    if (claim.is_further) {
        const struct root_owner *o = root_find_prefix(s->root, claim.text);
        if (o != NULL && policy_owners_find(p->version[side], o->key.public) != NULL)
            (void)json_object_set_new(p->prefixes[side], o->prefix, json_true());
        return;
    }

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

static void add_version(void *compared, const struct prefix_version *v)
{
    const struct compared_policy *p = find_policy(compared, v->policy->name);
    (void)json_object_set_new(p->prefixes[v->set], v->prefix, json_true());

    const char *name = v->envelope->envelope.secret_name;
    const uint64_t highest = (uint64_t)json_integer_value(json_object_get(p->old_versions, name));
    if (v->set == AFTER && v->envelope->version > highest)
        (void)json_object_set_new(p->old_versions, name, json_integer((json_int_t)v->envelope->version));
}

/* With one prefix for a key, all its policies protect that prefix, unless one claims another. */
static bool is_ambiguous(const struct compared *k, const struct document *policy, const struct root_owner *o)
{
    const struct policy_prefix claim = policy_prefix_of(policy);
    return prefix_policies_count_prefixes(&k->in_force[BEFORE], o->key.public) > 1 ||
           prefix_policies_count_prefixes(&k->in_force[AFTER], o->key.public) > 1 ||
           (claim.is_claimed && !str_equal(claim.text, o->prefix));
}

/* A new policy protects no stored version yet. */
static bool is_wanted(void *compared, const struct document *policy, const struct root_owner *o)
{
    const struct compared *k = compared;
    const struct compared_policy *p = find_policy(k, policy->name);
    const bool is_new = p->version[BEFORE] == NULL && change_find(k->change, 0, DOCUMENT_POLICY, policy->name) == NULL;
    return !is_new && (p->old_versions != NULL || is_ambiguous(k, policy, o));
}

static bool changes_only_nodes(const struct change *c)
{
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next->type != DOCUMENT_ROSTER)
            return false;
    return !change_has_edit(c, CHANGE_REVOKE_DEVICE, NULL) && !change_has_edit(c, CHANGE_HALT_POLICY, NULL);
}

void describe_prefixes_find(struct compared *k, struct change_words *w)
{
    for (struct compared_policy *p = k->policies; p != NULL && p < k->policies + k->policy_count; p++) {
        for (enum side side = BEFORE; side < SIDES; side++)
            p->prefixes[side] = json_object();
        if (p->version[AFTER] != NULL && describe_old_policy_is_affected(k, p->version[AFTER]->name))
            p->old_versions = json_object();
    }

    const struct root *was = k->in_force[BEFORE].root, *is = k->in_force[AFTER].root;
    for (size_t i = 0; i < is->owner_count; i++)
        add_own(k, is->owners[i].prefix);
    for (size_t i = 0; was != is && i < was->owner_count; i++)
        add_own(k, was->owners[i].prefix);

    const struct policy_prefixes_search search = {k->in_force, SIDES, false, is_wanted, add_version, k};
    w->has_unlisted_versions =
        !changes_only_nodes(k->change) && policy_prefixes_find(k->remote, &search, &(struct err){0}) != 0;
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

/* A policy that claims nothing passes to the key's next prefix if the oldest one is removed. */
static void describe_heir(const struct compared *k, const struct root_owner *o, const struct document *own,
                          struct change_words *w)
{
    const struct prefix_policies *before = &k->in_force[BEFORE];
    const struct root_owner *former = prefix_policies_prefix_of(before, prefix_policies_find(before, own->name));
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
        if (p->version[AFTER] != after && json_object_get(p->prefixes[AFTER], o->prefix) != NULL &&
            !prefix_policies_is_old(&k->in_force[AFTER], p->version[AFTER], o))
            change_words_add(w, WORDS_WARNINGS,
                             "Secrets of %s* that are under policy %s stay there, and open for its workloads, until "
                             "they are put again with --policy %s and their earlier versions are withdrawn.",
                             o->prefix, p->version[AFTER]->name, after->name);
}

static void describe_prefix_for_put(const struct compared *k, const struct root_owner *o, struct change_words *w)
{
    const struct prefix_policies *before = &k->in_force[BEFORE], *after = &k->in_force[AFTER];
    const bool is_new = !root_owner_has_key(root_find_prefix(before->root, o->prefix), o->key.public);
    if (is_new && count_policies(after, o->key.public) == 1 && prefix_policies_own(after, o) == NULL)
        change_words_add(w, WORDS_WARNINGS, "The names %s* have no policy of their own, so `put` needs --policy.",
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
