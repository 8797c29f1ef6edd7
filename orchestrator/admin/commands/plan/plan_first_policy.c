/* plan_first_policy: writes a policy for each prefix that has none. */
#include "common/base/cleanup.h"
#include "common/documents/devices.h"
#include "common/documents/policy_owners.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/pcr_alternatives.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include "orchestrator/admin/commands/plan/plan_targets.h"
#include "orchestrator/cli/cli.h"
#include <stdio.h>
#include <string.h>

#define GROUPS_MAX (FACTOR_LEAVES_MAX / 2) /* each has names and evidence */
#define NAMES_MAX 64u                      /* the patterns of device_name */
#define NAMES_SHOWN_LEN 400u               /* what fits into an error */

/* With a prefix, a policy that claims another one does not count. */
static bool is_policy_of(const struct document *policy, const uint8_t *owner, const char *prefix)
{
    if (policy_owners_find(policy, owner) == NULL)
        return false;

    const struct policy_prefix claim = policy_prefix_of(policy);
    return prefix == NULL || !claim.is_claimed || str_equal(claim.text, prefix);
}

/* Removed policies count too, so that a removal is not undone at once. */
static bool has_published_policy(const struct planning *p, const uint8_t *owner, const char *prefix)
{
    for (size_t i = 0; i < p->status->status.document_count; i++)
        if (is_policy_of(change_draft_policy(p->live->shelf, &p->status->status.documents[i]), owner, prefix))
            return true;
    return false;
}

static bool has_policy(const struct planning *p, const uint8_t *owner, const char *prefix)
{
    for (size_t i = 0; i < p->policy_count; i++)
        if (is_policy_of(p->policies[i].document, owner, prefix))
            return true;
    return has_published_policy(p, owner, prefix);
}

/* ---- an owner whose key is replaced gets copies of the old key's policies */

/* An approver's key stays if `keeps_approver` is set. */
static void replace_key(json_t *tree, const json_t *old, const json_t *new, bool keeps_approver)
{
    if (json_equal(tree, old))
        (void)json_string_set(tree, json_string_value(new));
    for (size_t i = 0; i < json_array_size(tree); i++)
        replace_key(json_array_get(tree, i), old, new, keeps_approver);
    for (EACH_MEMBER(i, tree))
        if (!keeps_approver || !str_equal(json_object_iter_key(i), "approvers"))
            replace_key(json_object_iter_value(i), old, new, keeps_approver);
}

static int copy_policy(struct planning *p, const struct document *from, const struct note_key *old,
                       const struct note_key *new, struct policy_prefix claim, struct err *err)
{
    json_auto_t *rules = policy_draft_tree(from);
    json_auto_t *old_text = policy_body_key(old), *new_text = policy_body_key(new);
    if (rules == NULL || old_text == NULL || new_text == NULL)
        return err_nomem(err);

    const bool is_approver = policy_approvers_find(from, new->public) != NULL; /* who may be listed only once */
    replace_key(rules, old_text, new_text, is_approver);
    return plan_add_rules(p, from->name, rules, &claim, err);
}

/* A key that has policies already gets only copies of those that name the prefix, and from a file none. */
static int copy_policies(struct planning *p, const struct prefix_policies *before, const struct root_owner *owner,
                         struct err *err)
{
    const struct root_owner *former = root_find_prefix(before->root, owner->prefix);
    if (former == NULL || change_keys_include(&former->key, 1, owner->key.public))
        return 0;

    const struct document *own = prefix_policies_own(before, former);
    const bool copies_all = !has_policy(p, owner->key.public, NULL);
    if (!copies_all && plan_has_files(p))
        return 0;

    const size_t count = p->policy_count;
    for (size_t i = 0; i < count; i++) {
        const struct planned_policy *draft = &p->policies[i];
        const bool is_own = own != NULL && str_equal(own->name, draft->document->name);
        const struct policy_prefix claim =
            is_own ? policy_prefix_claim(owner->prefix) : policy_prefix_of(draft->document);
        const struct note_key *old = policy_owners_find(draft->document, former->key.public);
        const bool is_further = claim.is_further && str_equal(claim.text, owner->prefix);
        if (old != NULL && (is_own || (copies_all && !claim.is_claimed) ||
                            (is_further && !plan_is_halted(p, "policy", draft->document->name))))
            TRY(copy_policy(p, draft->document, old, &owner->key, claim, err));
    }
    return 0;
}

/* ---- any other prefix gets a policy for its workloads, as they were measured when they enrolled */

struct group { /* workloads with the same measurements */
    struct bytes evidence;
    size_t workloads[NAMES_MAX], count; /* indices in the file */
};

struct groups { /* of one prefix's workloads */
    struct group at[GROUPS_MAX];
    size_t count;
};

/* Without files, plan_enter admits the workloads that are enrolled already. */
static bool is_workload_of(const struct planning *p, const struct file_member *w, const struct file_owner *owner)
{
    struct device enrolled;
    if (revoked_check_device(p->status, bytes_str(w->name), NULL) == ERR_REVOKED)
        return false;
    if (!plan_has_files(p))
        return w->fingerprint != NULL && json_object_get(p->options->access->targets, owner->parsed_prefix) != NULL &&
               devices_by_id(plan_current(p, DOCUMENT_INVENTORY), bytes_str(w->name), &enrolled, NULL) != 0;

    if (w->owners_count > 0)
        return network_file_is_for_prefix(w, owner);
    return !network_file_has_several_owners(p->file) && network_file_find_sharer(p->file, owner) == NULL;
}

/* plan_inventory may have skipped the request of an enrolled workload. */
static bool fetch_request(const struct planning *p, const struct file_member *w, struct join_request *q)
{
    if (q->body.len == 0 && plan_fetch(p, JOIN_WORKLOAD, w->name, w->fingerprint, q, &(struct err){0}) != 0)
        join_request_done(q);
    return q->body.len > 0;
}

/* Fails unless the policy can name each of the owner's workloads with its measurements. Leaving one out would make the
 * policy depend on the day, because requests expire. */
static int find_groups(const struct planning *p, const struct file_owner *owner, struct groups *ret, struct err *why)
{
    for (size_t i = 0; i < p->file->workloads_count; i++) {
        if (!is_workload_of(p, &p->file->workloads[i], owner))
            continue;
        if (!fetch_request(p, &p->file->workloads[i], &p->requests[i]))
            return err_set(
                why, ERR_NOT_FOUND,
                "the measurements of %s are unknown, because its request has expired or its line has no "
                "fingerprint. Run `enfilade enroll INVITATION` there again, and copy the line that it prints",
                p->file->workloads[i].name);

        const struct bytes evidence = buf_view(&p->requests[i].evidence);
        size_t k = 0;
        while (k < ret->count && (ret->at[k].count == NAMES_MAX || !bytes_equal(ret->at[k].evidence, evidence)))
            k++;
        if (k == GROUPS_MAX)
            return err_set(why, ERR_CONFIG,
                           "its workloads have too many different measurements. " PCR_ROOM_ADVICE
                           ". Begin with fewer workloads");

        ret->at[k].workloads[ret->at[k].count++] = i;
        ret->at[k].evidence = evidence;
        if (k == ret->count)
            ret->count++;
    }

    if (ret->count > 0 || !plan_has_files(p))
        return 0;
    if (p->file->owners_count == 1)
        return err_set(why, ERR_NOT_FOUND, "the file lists no workload. Enrol one");
    return err_set(why, ERR_NOT_FOUND,
                   "the file has several owners, and does not say which workloads are this one's. Add `for: [%s]` to "
                   "their lines",
                   owner->parsed_prefix[0] != '\0' ? owner->prefix : owner->members[0]);
}

static bool may_be_weaker(const struct planning *p, const char *workload)
{
    if (!plan_has_files(p))
        return json_object_get(p->options->access->weaker, workload) != NULL;

    for (size_t i = 0; i < p->options->weaker->count; i++)
        for (const char *at = p->options->weaker->at[i]; *at != '\0'; at += *at == ',') {
            const struct bytes name = BYTES(at, strcspn(at, ","));
            if (bytes_is(name, workload))
                return true;
            at += name.len;
        }
    return false;
}

static int check_evidence(const struct planning *p, const struct groups *groups, struct err *err)
{
    struct description names = {""};
    for (const struct group *g = groups->at; g < groups->at + groups->count; g++)
        for (size_t i = 0; g->evidence.len == 0 && i < g->count; i++) {
            const char *name = p->file->workloads[g->workloads[i]].name;
            if (!may_be_weaker(p, name) && strlen(names.text) < NAMES_SHOWN_LEN)
                description_add(&names, ",", "%s", name);
        }

    if (names.text[0] == '\0')
        return 0;
    return err_set(err, ERR_CONFIG,
                   "a copy of the key would open the secrets of a workload that has enrolled without a TPM. If the "
                   "machine has one, run `enfilade enroll` there again, with --tcti. To admit it as it is, add "
                   "--weaker-evidence %s",
                   names.text);
}

static json_t *make_alternative(const struct planning *p, const struct group *g)
{
    json_t *names = json_array();
    for (size_t i = 0; i < g->count; i++)
        (void)json_array_append_new(names, json_string(p->file->workloads[g->workloads[i]].name));

    json_t *all = json_pack("[{s{so}}]", "device_name", "patterns", names);
    if (g->evidence.len > 0 && json_array_append_new(all, policy_body_tree(g->evidence)) != 0) {
        json_decref(all);
        return NULL;
    }
    return json_pack("{so}", "all", all);
}

/* Returns NULL if memory runs out. */
static json_t *make_factors(const struct planning *p, const struct groups *g)
{
    if (g->count == 1)
        return make_alternative(p, &g->at[0]);

    json_auto_t *any = json_array();
    for (size_t i = 0; i < g->count; i++)
        if (json_array_append_new(any, make_alternative(p, &g->at[i])) != 0)
            return NULL;

    json_auto_t *stage = json_pack("{s{sO}}", "factors", "any", any);
    return pcr_factors_split_list(stage) ? json_incref(json_object_get(stage, "factors")) : NULL;
}

static bool asks_for_keys(const struct planning *p, const struct root_owner *o)
{
    const struct plan_access *access = p->options->access;
    return access != NULL && access->is_for_keys && json_object_get(access->teams, o->prefix) != NULL;
}

static int write_policy(struct planning *p, const struct file_owner *wanted, const struct root_owner *o,
                        const struct groups *groups, struct err *err)
{
    TRY(check_evidence(p, groups, err));
    json_auto_t *factors = groups->count > 0 ? make_factors(p, groups) : NULL;
    if (groups->count > 0 && factors == NULL)
        return err_nomem(err);

    /* A key's first policy is named after its holder, and a later one after the prefix. */
    const bool is_keys_first = o->prefix[0] == '\0' || !has_policy(p, o->key.public, NULL);
    const bool is_for_keys = asks_for_keys(p, o);
    const char *stem = is_keys_first && (!is_for_keys || o->prefix[0] == '\0') ? wanted->members[0] : o->prefix;

    struct policy_first first = {p->file->network, stem, &o->key, .is_for_keys = is_for_keys, .factors = factors};
    TRY(policy_shape_choose(plan_roster_for_policies(p), NULL, &first.shape, err));
    if (is_for_keys)
        first.shape = policy_shape_for_keys(&first.shape);

    json_auto_t *rules = policy_first_rules(&first);
    const struct policy_prefix claim = policy_prefix_claim(o->prefix);
    return plan_add_rules(p, stem, rules, &claim, err);
}

static int add_first(struct planning *p, const struct file_owner *wanted, const struct root_owner *o, struct err *err)
{
    struct groups groups = {.count = 0};
    struct err why = {0};
    if (find_groups(p, wanted, &groups, &why) == 0)
        return write_policy(p, wanted, o, &groups, err);

    if (!plan_has_files(p) && why.code == ERR_CONFIG)
        return err_set(err, ERR_CONFIG, "owner %s can get no policy: %s", wanted->members[0], why.text);
    if (!plan_has_files(p)) /* plan_enter reports a request that is missing */
        return 0;

    const bool is_first = !has_policy(p, o->key.public, NULL);
    (void)fprintf(stderr,
                  "enfilade: owner %s has no policy yet%s%s, and gets none: %s, or write a policy into %s with "
                  "`enfilade policy new`\n",
                  wanted->members[0], is_first ? "" : " for ", is_first ? "" : o->prefix, why.text,
                  network_file_path(p->options->path, p->file->policies).text);
    return 0;
}

/* A first policy that its owner has never signed does not count. */
static bool has_accepted_policy(const struct planning *p, const struct root_owner *o)
{
    for (size_t i = 0; i < p->status->status.document_count; i++) {
        const struct document *policy = change_draft_policy(p->live->shelf, &p->status->status.documents[i]);
        if (is_policy_of(policy, o->key.public, o->prefix) && !policy_first_awaits_owner(policy))
            return true;
    }
    return false;
}

/* A file that adds a prefix for an owner with a policy in force has never needed that owner's signature. And prefixes
 * that share a policy of release 0.7 keep it until somebody asks for another. */
static bool asks_for_policy(const struct planning *p, const struct root_owner *o)
{
    if (plan_has_files(p))
        return !has_published_policy(p, o->key.public, NULL) && !has_policy(p, o->key.public, o->prefix);

    const struct plan_access *access = p->options->access;
    if (access == NULL) /* plan --admit */
        return false;

    const bool is_target =
        json_object_get(access->targets, o->prefix) != NULL && json_object_size(access->entering) > 0;
    return json_object_get(access->teams, o->prefix) != NULL || (is_target && !has_accepted_policy(p, o));
}

/* `own` is NULL if several policies claim the prefix. */
static int check_kept(const struct planning *p, const struct root_owner *o, const struct document *own, bool is_new,
                      struct err *err)
{
    if (own == NULL || plan_has_files(p))
        return 0;
    if (asks_for_keys(p, o) && !policy_first_is_for_keys(&own->policy))
        return err_set(err, ERR_CONFIG,
                       "the names %s* have policy %s already, which is not for signing keys. Give the keys a prefix "
                       "of their own",
                       o->prefix, own->name);
    return is_new ? plan_reuse_prefix(p, o, own, err) : 0;
}

static int plan_prefix(struct planning *p, const struct prefix_policies *before, struct prefix_policies *after,
                       const struct file_owner *wanted, struct err *err)
{
    const struct root_owner *o = root_find_prefix(after->root, wanted->parsed_prefix);
    const struct root_owner *former = root_find_prefix(before->root, wanted->parsed_prefix);
    if (o == NULL)
        return 0;

    /* A command never gives a prefix a policy that its new key happens to have. The author of a file may mean that. */
    const struct document *own = prefix_policies_own(after, o);
    const bool has_new_key = !root_owner_has_key(former, o->key.public);
    if (prefix_policies_count_claims(after, o) > 0 || (own != NULL && (plan_has_files(p) || !has_new_key)))
        return check_kept(p, o, own, former == NULL, err);

    const size_t count = p->policy_count;
    TRY(copy_policies(p, before, o, err));
    if (p->policy_count == count && asks_for_policy(p, o))
        TRY(add_first(p, wanted, o, err));

    for (size_t i = count; i < p->policy_count; i++)
        prefix_policies_add(after, p->policies[i].document, true);
    return 0;
}

int plan_first_policies(struct planning *p, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies before;
    CLEANUP(prefix_policies_done) struct prefix_policies after;
    prefix_policies_open(&before, p->live->shelf);
    plan_targets_open_policies(p, &after);

    for (size_t i = 0; i < p->file->owners_count; i++)
        TRY(plan_prefix(p, &before, &after, &p->file->owners[i], err));
    return 0;
}
