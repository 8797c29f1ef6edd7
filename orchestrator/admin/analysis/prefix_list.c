/* prefix_list: classifies every policy by its text, and lists a doubtful one once a stored version shows its use. */
#include "orchestrator/admin/analysis/prefix_list.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/analysis/policy_prefixes.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdlib.h>

/* ---- what the documents show */

static const struct document *find_own(const struct prefix_policies *s, const struct root_owner *o)
{
    CLEANUP(prefix_policies_done) struct prefix_policies open = {s->shelf, s->root, s->network, NULL, 0};
    open.at = alloc_zeroed(s->count + 1, sizeof(*open.at));
    for (size_t i = 0; i < s->count; i++)
        if (!s->at[i].is_halted)
            open.at[open.count++] = s->at[i];

    const struct document *own = prefix_policies_own(&open, o);
    return own != NULL ? own : prefix_policies_own(s, o);
}

/* Returns the other prefix to which the policy belongs, or NULL. That prefix may have ended. */
static const char *find_other_home(const struct prefix_list *l, const struct prefix_policy *p)
{
    if (p->claim.is_claimed)
        return str_equal(p->claim.text, l->prefix->prefix) ? NULL : p->claim.text;

    const struct root_owner *home = prefix_policies_prefix_of(l->policies, p->document);
    return home != NULL && home != l->prefix ? home->prefix : NULL;
}

static bool matters(const struct prefix_list *l, const struct prefix_entry *e, const struct document *envelope)
{
    return l->filter.matters == NULL || l->filter.matters(l->filter.arg, e, envelope);
}

/* Moves the entry to the end of the listed ones. */
static void list_entry(struct prefix_list *l, struct prefix_entry *e)
{
    const struct prefix_entry found = *e;
    if (e < l->at + l->count)
        return;

    *e = l->at[l->count];
    l->at[l->count++] = found;
}

static void add_policy(struct prefix_list *l, const struct prefix_policy *p, const struct document *own)
{
    const struct root_owner *o = l->prefix;
    const char *home = p->document != own ? find_other_home(l, p) : NULL;
    struct prefix_entry e = {.policy = p->document,
                             .kind = home != NULL ? PREFIX_FOREIGN : PREFIX_FURTHER,
                             .is_halted = p->is_halted,
                             .is_signed = home == NULL && prefix_policies_is_signed(l->policies, p, o),
                             .is_former = policy_owners_find(p->document, o->key.public) == NULL};
    if (p->document == own)
        e.kind = PREFIX_OWN;
    else if (e.is_signed && p->claim.is_old)
        e.kind = PREFIX_OLD;
    else if (!matters(l, &e, NULL) || mutant("PREFIX_FURTHER"))
        return;

    e.secrets = json_object();
    e.others = home != NULL ? json_pack("{sb}", home, true) : json_object();
    l->at[l->total_count++] = e;
    if (e.kind <= PREFIX_OLD || (e.kind == PREFIX_FURTHER && prefix_policies_is_further_of(l->policies, p, o)))
        list_entry(l, &l->at[l->total_count - 1]);
}

void prefix_list_init(struct prefix_list *l, const struct prefix_policies *s, const struct root_owner *o,
                      struct prefix_filter filter)
{
    *l = (struct prefix_list){
        .at = alloc_zeroed(s->count + 1, sizeof(*l->at)), .policies = s, .prefix = o, .filter = filter};
    const struct document *own = find_own(s, o);
    for (size_t i = 0; i < s->count; i++)
        add_policy(l, &s->at[i], own);
}

void prefix_list_done(struct prefix_list *l)
{
    for (size_t i = 0; i < l->total_count; i++) {
        json_decref(l->at[i].secrets);
        json_decref(l->at[i].others);
    }
    free(l->at);
    *l = (struct prefix_list){};
}

/* ---- what the stored versions show */

/* Searches the first `count` entries, except for the own and old ones. */
static struct prefix_entry *find_entry(const struct prefix_list *l, size_t count, const struct document *policy)
{
    for (struct prefix_entry *e = l->at; e < l->at + count; e++)
        if (e->policy == policy)
            return e->kind > PREFIX_OLD ? e : NULL;
    return NULL;
}

/* A policy that a change is about to add has no version yet. */
static bool is_stored(const struct prefix_list *l, const struct document *policy)
{
    return shelf_find(l->policies->shelf, DOCUMENT_POLICY, bytes_str(policy->name)) != NULL;
}

static bool may_have_secrets(void *list, const struct document *policy, const struct root_owner *o)
{
    const struct prefix_list *l = list;
    return o == l->prefix && find_entry(l, l->total_count, policy) != NULL && is_stored(l, policy);
}

static void add_secret(void *list, const struct prefix_version *v)
{
    struct prefix_list *l = list;
    struct prefix_entry *e = find_entry(l, l->total_count, v->policy);
    if (!matters(l, e, v->envelope))
        return;

    const char *name = v->envelope->envelope.secret_name;
    const json_int_t version = (json_int_t)v->envelope->version;
    if (version > json_integer_value(json_object_get(e->secrets, name)))
        (void)json_object_set_new(e->secrets, name, json_integer(version));
    list_entry(l, e);
}

static bool may_be_shared(void *list, const struct document *policy, const struct root_owner *o)
{
    const struct prefix_list *l = list;
    return o != l->prefix && find_entry(l, l->count, policy) != NULL && is_stored(l, policy);
}

static void add_other(void *list, const struct prefix_version *v)
{
    const struct prefix_list *l = list;
    (void)json_object_set_new(find_entry(l, l->count, v->policy)->others, v->prefix, json_true());
}

int prefix_list_search(struct prefix_list *l, struct remote *r, enum prefix_search search, struct err *err)
{
    struct policy_prefixes_search secrets = {l->policies, 1, false, may_have_secrets, add_secret, l};
    if (search == PREFIX_SEARCH_SAMPLES)
        return policy_prefixes_sample(r, &secrets, err);

    TRY(policy_prefixes_find(r, &secrets, err));
    if (search == PREFIX_SEARCH_VERSIONS)
        return 0;

    secrets.is_for_former_owners = true;
    TRY(policy_prefixes_find(r, &secrets, err));

    const struct policy_prefixes_search others = {l->policies, 1, false, may_be_shared, add_other, l};
    return policy_prefixes_find(r, &others, err);
}

/* ---- the entries */

const struct document *prefix_list_own(const struct prefix_list *l)
{
    for (size_t i = 0; i < l->count; i++)
        if (l->at[i].kind == PREFIX_OWN)
            return l->at[i].policy;
    return NULL;
}

bool prefix_list_is_removed(const struct prefix_list *l, const struct prefix_entry *e)
{
    if (!e->is_halted || e->kind <= PREFIX_OLD)
        return false;

    const struct policy_prefix claim = policy_prefix_of(e->policy);
    const bool has_ended = claim.is_claimed && root_find_prefix(l->policies->root, claim.text) == NULL;
    return json_object_size(e->secrets) == 0 || e->is_former || has_ended;
}

struct description prefix_list_describe(const struct prefix_list *l, const struct prefix_entry *e)
{
    struct description text = policy_label(l->policies, e->policy->name);
    const size_t count = json_object_size(e->secrets);
    if (count > 0)
        description_add(&text, ", ", "which has %s", json_object_iter_key(json_object_iter(e->secrets)));
    if (count > 1)
        description_add(&text, " and ", "%zu more secret%s", count - 1, description_plural(count - 1));
    return text;
}
