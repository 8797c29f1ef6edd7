/* survey_prefixes: collects for each policy the prefix that it belongs to, and the prefixes of its stored versions. */
#include "orchestrator/admin/commands/status/survey_prefixes.h"
#include "common/base/cleanup.h"
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/remote/remote_stored.h"
#include <jansson.h>
#include <string.h>

struct sharing {
    struct survey *survey;
    const struct prefix_policies *policies;
    json_t *prefixes; /* {POLICY: {PREFIX: true}} */
};

/* Returns NULL if workloads do not look for this version, because its name has another owner now. */
static const char *prefix_of(const struct sharing *k, const struct envelope *e)
{
    const struct root *root = k->policies->root;
    const struct root_owner *o = secret_name_owner(root->owners, root->owner_count, e->secret_name);
    const bool is_owners = o != NULL && memcmp(o->key.public, e->owner, sizeof(e->owner)) == 0;
    return is_owners && e->secret_name[0] != '\0' ? o->prefix : NULL;
}

static bool adds_prefix(void *sharing, const struct envelope *e)
{
    const struct sharing *k = sharing;
    const json_t *known = json_object_get(k->prefixes, e->policy_name);
    const char *prefix = prefix_of(k, e);
    return known != NULL && prefix != NULL && json_object_get(known, prefix) == NULL;
}

static void add_prefix(const struct sharing *k, const char *policy, const char *prefix)
{
    (void)json_object_set_new(json_object_get(k->prefixes, policy), prefix, json_true());
}

static void add_version(void *sharing, const struct document *d)
{
    if (adds_prefix(sharing, &d->envelope))
        add_prefix(sharing, d->envelope.policy_name, prefix_of(sharing, &d->envelope));
}

static bool may_be_shared(const struct prefix_policies *s, const struct document *policy)
{
    size_t count = 0;
    for (size_t i = 0; i < s->root->owner_count; i++)
        count += policy_owners_find(policy, s->root->owners[i].key.public) != NULL;
    return count > 1;
}

static int add_owner(struct sharing *k, const struct root_owner *o, struct err *err)
{
    const struct prefix_policies *s = k->policies;
    const char **names = alloc_in(&k->survey->memory, json_object_size(k->prefixes), sizeof(*names));
    struct remote_stored_search search = {o->key.public, names, 0, adds_prefix, add_version, k};
    for (size_t i = 0; i < s->count; i++)
        if (json_object_get(k->prefixes, s->at[i].document->name) != NULL &&
            policy_owners_find(s->at[i].document, o->key.public) != NULL)
            names[search.policy_count++] = s->at[i].document->name;

    return search.policy_count > 0 ? remote_stored_each(k->survey->remote, &search, err) : 0;
}

/* What is known already comes first, so that the nodes must list only the versions that may add something. */
static int collect(struct sharing *k, struct err *err)
{
    const struct root *root = k->policies->root;
    for (size_t i = 0; i < root->owner_count; i++) {
        const struct root_owner *o = &root->owners[i];
        const struct document *own = prefix_policies_own(k->policies, o);
        if (own != NULL)
            add_prefix(k, own->name, o->prefix);
    }
    for (size_t i = 0; i < k->survey->secret_count; i++)
        add_version(k, k->survey->secrets[i].envelope);

    for (size_t i = 0; i < root->owner_count; i++)
        if (prefix_policies_is_oldest(k->policies, &root->owners[i])) /* once for each key */
            TRY(add_owner(k, &root->owners[i], err));
    return 0;
}

static void note_policy(const struct sharing *k, const struct document *policy)
{
    const json_t *prefixes = json_object_get(k->prefixes, policy->name);
    if (json_object_size(prefixes) < 2)
        return;

    const struct root *root = k->policies->root;
    struct description shared = {""};
    for (size_t i = 0; i < root->owner_count; i++)
        if (json_object_get(prefixes, root->owners[i].prefix) != NULL)
            description_add(&shared, " and ", "%s*", root->owners[i].prefix);

    struct access_names names = {.count = 0};
    (void)access_workloads_each(&k->survey->network, &policy->policy, NULL, access_names_add, &names);
    struct description who = access_names_describe(&names);
    if (access_workloads_admission(&policy->policy, NULL, NULL) != ACCESS_REFUSED)
        description_add(&who, ", and ", "any caller that meets its factors");

    if (who.text[0] != '\0')
        findings_add(k->survey, SURVEY_OK, NULL,
                     "%s share policy %s, so %s can open secrets of each, if only in earlier or removed versions. If "
                     "that is not intended, see \"Separate two prefixes\" in the manual's guides/teams.md",
                     shared.text, policy->name, who.text);
}

void survey_prefixes_find(struct survey *s)
{
    if (s->sync_error.code != 0 || s->secrets_error.code != 0)
        return;

    CLEANUP(prefix_policies_done) struct prefix_policies policies;
    prefix_policies_open(&policies, s->remote->shelf);

    json_auto_t *prefixes = json_object();
    for (size_t i = 0; i < policies.count; i++)
        if (may_be_shared(&policies, policies.at[i].document))
            (void)json_object_set_new(prefixes, policies.at[i].document->name, json_object());
    if (json_object_size(prefixes) == 0)
        return;

    struct sharing k = {s, &policies, prefixes};
    struct err why = {.code = 0};
    if (collect(&k, &why) != 0)
        findings_add(s, SURVEY_OK, NULL, "it is unknown whether earlier versions are under another prefix's policy: %s",
                     why.text);
    for (size_t i = 0; i < policies.count; i++)
        note_policy(&k, policies.at[i].document);
}
