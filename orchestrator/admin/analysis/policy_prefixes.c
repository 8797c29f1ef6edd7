/* policy_prefixes: asks the nodes once, and only about the owners and policies that matter. */
#include "orchestrator/admin/analysis/policy_prefixes.h"
#include "common/base/value_text.h"
#include "common/base/word_list.h"
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/versions/versions.h"
#include <stdlib.h>
#include <string.h>

struct searching {
    const struct policy_prefixes_search *search;
    json_t *keys; /* {KEY IN HEX: true} for those that were examined */
    const char **policies;
    size_t policy_count;
};

/* A workload decides itself when it stops reading the values of a former owner. */
static bool was_owner(const struct shelf *shelf, const struct root_owner *o, const uint8_t *key)
{
    for (size_t i = 0; i < shelf_roots_count(shelf); i++)
        if (root_owner_has_key(root_owner_of(&shelf_roots_at(shelf, i)->root, o->prefix), key))
            return true;
    return false;
}

static bool is_wanted(const struct policy_prefixes_search *search, const struct document *policy,
                      const struct root_owner *o, const uint8_t *key)
{
    if (root_owner_has_key(o, key) == search->is_for_former_owners || !search->is_wanted(search->arg, policy, o))
        return false;
    return !search->is_for_former_owners || was_owner(search->sets->shelf, o, key);
}

/* ---- one version */

static const char *longest_prefix(const struct policy_prefixes_search *search, const char *name)
{
    const char *longest = "";
    for (size_t i = 0; i < search->set_count; i++) {
        const struct root_owner *o = root_owner_of(search->sets[i].root, name);
        if (o != NULL && strlen(o->prefix) > strlen(longest))
            longest = o->prefix;
    }
    return longest;
}

/* Returns the version's policy if the version is wanted in this set, and otherwise NULL. */
static const struct document *find_policy(const struct policy_prefixes_search *search, const struct prefix_policies *s,
                                          const struct envelope *e)
{
    const struct root_owner *o = root_owner_of(s->root, e->secret_name);
    const struct document *policy = prefix_policies_find(s, e->policy_name);
    if (e->secret_name[0] == '\0' || o == NULL || policy_owners_find(policy, e->owner) == NULL ||
        !is_wanted(search, policy, o, e->owner))
        return NULL;

    const bool is_own =
        prefix_policies_own(s, o) == policy && str_equal(o->prefix, longest_prefix(search, e->secret_name));
    return is_own && !search->is_for_former_owners ? NULL : policy;
}

static bool wants_layout(void *searching, struct document *sample)
{
    const struct envelope *e = &sample->envelope;
    const struct policy_prefixes_search *search = ((const struct searching *)searching)->search;
    for (size_t i = 0; i < search->set_count; i++)
        if (find_policy(search, &search->sets[i], e) != NULL)
            return true;
    return false;
}

static int visit_envelope(void *searching, struct document *d, struct err *)
{
    const struct policy_prefixes_search *search = ((const struct searching *)searching)->search;
    for (size_t i = 0; i < search->set_count; i++) {
        const struct prefix_version v = {i, longest_prefix(search, d->envelope.secret_name),
                                         find_policy(search, &search->sets[i], &d->envelope), d};
        if (v.policy != NULL)
            search->visit(search->arg, &v);
    }
    return 0;
}

static int visit_version(void *searching, const struct stored_version *stored, struct err *err)
{
    return visit_envelope(searching, stored->envelope, err);
}

/* ---- one owner's key */

static bool is_wanted_policy(const struct policy_prefixes_search *search, const struct root *root,
                             const struct document *policy, const uint8_t *key)
{
    if (policy_owners_find(policy, key) == NULL)
        return false;

    for (size_t i = 0; i < root->owner_count; i++)
        if (is_wanted(search, policy, &root->owners[i], key))
            return true;
    return false;
}

static void search_key(struct searching *k, const uint8_t *key)
{
    for (const struct prefix_policies *s = k->search->sets; s < k->search->sets + k->search->set_count; s++)
        for (size_t i = 0; i < s->count; i++) {
            const struct document *policy = s->at[i].document;
            if (!is_wanted_policy(k->search, s->root, policy, key) ||
                word_list_has(k->policies, k->policy_count, policy->name))
                continue;
            k->policies = alloc_resize(k->policies, k->policy_count + 1, sizeof(*k->policies));
            k->policies[k->policy_count++] = policy->name;
        }
}

static void search_root(struct searching *k, const struct root *root)
{
    for (size_t i = 0; i < root->owner_count; i++) {
        const struct value_text hex = hex_text(BYTES_OF(root->owners[i].key.public));
        if (json_object_get(k->keys, hex.text) == NULL)
            search_key(k, root->owners[i].key.public);
        (void)json_object_set_new(k->keys, hex.text, json_true());
    }
}

static int find(struct remote *r, const struct policy_prefixes_search *search, bool takes_samples, struct err *err)
{
    json_auto_t *keys = json_object();
    struct searching k = {.search = search, .keys = keys};
    for (size_t i = 0; i < search->set_count; i++)
        search_root(&k, search->sets[i].root);
    for (size_t i = 0; search->is_for_former_owners && i < shelf_roots_count(search->sets->shelf); i++)
        search_root(&k, &shelf_roots_at(search->sets->shelf, i)->root);

    const struct versions_query stored = {r,
                                          .scope = VERSIONS_OF_OWNERS,
                                          .wants_layout = wants_layout,
                                          .policies = k.policies,
                                          .policy_count = k.policy_count,
                                          .arg = &k};
    int rc = 0;
    if (k.policy_count > 0 && r == NULL)
        rc = err_set(err, ERR_USAGE, "checking the stored versions needs a connection");
    else if (k.policy_count > 0 && takes_samples)
        rc = versions_each_layout(&stored, visit_envelope, err);
    else if (k.policy_count > 0)
        rc = versions_each(&stored, visit_version, err);
    free(k.policies);
    return rc;
}

int policy_prefixes_find(struct remote *r, const struct policy_prefixes_search *search, struct err *err)
{
    return find(r, search, false, err);
}

int policy_prefixes_sample(struct remote *r, const struct policy_prefixes_search *search, struct err *err)
{
    return find(r, search, true, err);
}
