/* plan_leave: takes the workloads of `enfilade remove --for` out of policies, if that really ends their access. */
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/devices.h"
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_entries.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include "orchestrator/admin/commands/plan/plan_targets.h"
#include "orchestrator/admin/remote/remote_stored.h"
#include <inttypes.h>
#include <stdio.h>

#define SECRETS_SHOWN 20u

static int leave_policy(const struct planning *p, const struct device *d, struct planned_policy *draft, struct err *err)
{
    json_auto_t *rules = policy_draft_tree(draft->document);
    if (!policy_entries_remove(rules, d->id))
        return err_nomem(err);
    TRY(policy_draft_replace(&draft->document, rules, p->now_ms, err));

    if (access_workloads_admission(&draft->document->policy, NULL, d) == ACCESS_REFUSED)
        return 0;
    return err_set(err, ERR_CONFIG,
                   "policy %s would still admit %s, by a pattern or without asking for its name. Edit that policy, or "
                   "revoke the workload with `enfilade remove %s`. " PLAN_BY_HAND,
                   draft->document->name, d->id, d->id);
}

/* ---- versions under other policies */

struct search {
    struct planning *plan;
    const struct root_owner *owner;
    const struct device *device;
    json_t *found; /* {"SECRET under policy POLICY": the highest version} */
};

/* A policy for guests admits a caller for its evidence or token, whatever workload it is. */
static bool admits(const struct planning *p, const struct planned_policy *draft, const struct device *d)
{
    const struct policy *policy = &draft->document->policy;
    return !plan_is_halted(p, "policy", policy->name) &&
           access_workloads_admission(policy, NULL, d) != ACCESS_REFUSED &&
           (access_workloads_admission(policy, NULL, NULL) == ACCESS_REFUSED ||
            access_workloads_match(policy, d, NULL) == MATCH_ADMITTED ||
            access_workloads_admission(policy, NULL, d) == ACCESS_BY_NAME);
}

static bool is_open(void *search, const struct envelope *e)
{
    const struct search *s = search;
    const struct root *root = &plan_final_root(s->plan)->root;
    const struct planned_policy *draft = plan_find_policy(s->plan, e->policy_name);
    return root_owner_of(root, e->secret_name) == s->owner && draft != NULL && admits(s->plan, draft, s->device);
}

static void note_version(void *search, const struct document *d)
{
    const struct search *s = search;
    const struct policy *policy = &plan_find_policy(s->plan, d->envelope.policy_name)->document->policy;
    if (access_workloads_admission(policy, &d->envelope, s->device) == ACCESS_REFUSED)
        return;

    struct description what = {""};
    description_add(&what, "", "%s under policy %s", d->envelope.secret_name, policy->name);
    if ((uint64_t)json_integer_value(json_object_get(s->found, what.text)) < d->version)
        (void)json_object_set_new(s->found, what.text, json_integer((json_int_t)d->version));
}

static int refuse(const struct search *s, const char *advice, struct err *err)
{
    size_t count = 0;
    for (EACH_MEMBER(i, s->found))
        if (count++ < SECRETS_SHOWN)
            (void)fprintf(stderr, "enfilade: %s could still open %s, up to version %" PRIu64 "\n", s->device->id,
                          json_object_iter_key(i), (uint64_t)json_integer_value(json_object_iter_value(i)));

    return err_set(err, ERR_CONFIG,
                   "%s would keep access to %zu secret%s of %s* under other policies, including removed ones that can "
                   "be restored. %s",
                   s->device->id, count, description_plural(count), s->owner->prefix, advice);
}

static int search_key(struct search *s, const uint8_t key[ED25519_PUBLIC_LEN], struct err *err)
{
    struct planning *p = s->plan;
    const char **names = alloc_in(&p->memory, p->policy_count + 1, sizeof(*names));
    struct remote_stored_search search = {key, names, 0, is_open, note_version, s};
    for (size_t i = 0; i < p->policy_count; i++)
        if (policy_owners_find(p->policies[i].document, key) != NULL && admits(p, &p->policies[i], s->device))
            names[search.policy_count++] = p->policies[i].document->name;
    if (search.policy_count == 0 || mutant("LEAVE_VERSIONS"))
        return 0;

    if (p->live->remote == NULL)
        return err_set(err, ERR_USAGE, "--for needs a connection, to check the stored versions");
    return remote_stored_each(p->live->remote, &search, err);
}

/* A workload decides itself when it stops reading the values of a former owner. */
static int search_former_keys(struct search *s, struct err *err)
{
    const struct shelf *shelf = s->plan->live->shelf;
    const struct note_key *last = &s->owner->key;
    for (size_t i = shelf_roots_count(shelf); i-- > 0;) {
        const struct root *root = &shelf_roots_at(shelf, i)->root;
        const struct root_owner *o = root_owner_of(root, s->owner->prefix);
        if (o == NULL || change_keys_include(last, 1, o->key.public))
            continue;

        last = &o->key;
        TRY(search_key(s, last->public, err));
    }
    return 0;
}

static int check_prefix(struct planning *p, const struct root_owner *o, const struct device *d, struct err *err)
{
    json_auto_t *found = json_object();
    struct search s = {p, o, d, found};
    TRY(search_key(&s, o->key.public, err));
    if (json_object_size(found) > 0)
        return refuse(&s,
                      "Put each again with the --policy of its prefix, and run `enfilade secret withdraw NAME --before "
                      "N` with the new version. Or take the workload out of those policies too, by adding policy/NAME "
                      "to --for",
                      err);

    TRY(search_former_keys(&s, err));
    if (json_object_size(found) > 0)
        return refuse(&s,
                      "A former owner has put them. Once the new owner has put what is still needed, close them with "
                      "`enfilade remove policy/NAME --force`. If that policy protects other secrets too, add "
                      "policy/NAME to --for instead, or have the former owner withdraw them",
                      err);
    return 0;
}

/* ---- all workloads */

static int leave(struct planning *p, const char *workload, const struct plan_targets *targets, struct err *err)
{
    struct device d;
    TRY(devices_by_id(plan_current(p, DOCUMENT_INVENTORY), bytes_str(workload), &d, err));
    for (size_t i = 0; i < targets->count; i++)
        TRY(leave_policy(p, &d, targets->at[i], err));

    const struct root *root = &plan_final_root(p)->root;
    for (size_t i = 0; i < root->owner_count; i++)
        if (json_object_get(p->options->access->targets, root->owners[i].prefix) != NULL)
            TRY(check_prefix(p, &root->owners[i], &d, err));
    return 0;
}

int plan_leave(struct planning *p, struct err *err)
{
    const struct plan_access *access = p->options->access;
    if (access == NULL || json_object_size(access->leaving) == 0)
        return 0;

    struct plan_targets targets;
    TRY(plan_targets_find(p, false, &targets, err));

    /* The order of the file is the same for all signers. */
    for (size_t i = 0; i < p->file->workloads_count; i++)
        if (json_object_get(access->leaving, p->file->workloads[i].name) != NULL)
            TRY(leave(p, p->file->workloads[i].name, &targets, err));
    return 0;
}
