/* change_names: compares the documents before the first phase with those after the last. */
#include "orchestrator/admin/change/change_names.h"
#include "common/base/mutant.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/pcr_entries.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/change/change_devices.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/join/roster_entry.h"
#include "orchestrator/client/empty_stage.h"
#include <stdio.h>

#define GROUP_SIZE (SECRET_NAME_MAX + NAME_MAX_LEN)
#define WORKLOADS "Workloads"

struct listing {
    const char *network;
    change_names_visit visit;
    void *arg;
    json_t *subjects; /* NULL, or {SUBJECT: {DETAIL: true}} */
    json_t *claims;   /* NULL, or {CLAIM: true} */
};

/* A subject is what a change concerns, such as "node n5" or "prefix shop/". */
static void add_detail(const struct listing *k, const char *kind, const char *name, const char *verb, const char *whom)
{
    if (k->subjects == NULL)
        return;
    json_auto_t *part = json_pack("{s+{s++b}}", kind, name, verb, whom[0] != '\0' ? " " : "", whom, true);
    (void)json_object_update_recursive(k->subjects, part);
}

/* A claim is what two changes compete for: a whole subject, or one person's place in it. */
static void add_claim(const struct listing *k, const char *kind, const char *name, const char *person)
{
    if (k->claims == NULL)
        return;
    json_auto_t *part = json_pack("{s+++b}", kind, name, "\n", person, true);
    (void)json_object_update(k->claims, part);
}

static void add_subject(const struct listing *k, const char *kind, const char *name, const char *verb, const char *whom)
{
    add_detail(k, kind, name, verb, whom);
    add_claim(k, kind, name, "");
}

struct place { /* of people */
    const char *group, *kind, *name;
};

static void visit_person(const struct listing *k, struct place place, const char *verb, const struct note_key *key)
{
    k->visit(k->arg, (struct change_name){place.group, verb, change_key_name(k->network, key), NULL});
    add_detail(k, place.kind, place.name, verb, change_key_name(k->network, key));
    add_claim(k, place.kind, place.name, change_key_name(k->network, key));
}

/* ---- people */

static bool has_name(struct role_keys list, const struct note_key *key)
{
    for (size_t i = 0; i < list.count; i++)
        if (str_equal(list.keys[i].name, key->name))
            return true;
    return false;
}

static void compare_keys(const struct listing *k, struct place place, struct role_keys before, struct role_keys after)
{
    for (size_t i = 0; i < after.count; i++) {
        const struct note_key *key = &after.keys[i];
        const char *verb = has_name(before, key) ? "replace the key of" : "add";
        if (!role_keys_include(&before, key->public))
            visit_person(k, place, verb, key);
    }

    for (size_t i = 0; i < before.count; i++)
        if (!has_name(after, &before.keys[i]))
            visit_person(k, place, "remove", &before.keys[i]);
}

static bool is_like_root_role(const struct root *root, enum role role)
{
    return role_keys_are_equivalent(&root->role[ROLE_ROOT], &root->role[role]);
}

static void compare_roles(const struct listing *k, const struct root *before, const struct root *after)
{
    char group[GROUP_SIZE];
    const struct role_keys *administrators = &after->role[ROLE_ROOT];
    (void)snprintf(group, sizeof(group), "Administrators (%u of %zu must sign)", administrators->threshold,
                   administrators->count);
    compare_keys(k, (struct place){group, "administrators", ""}, before->role[ROLE_ROOT], *administrators);

    for (enum role role = 0; role < ROLE_COUNT; role++) {
        (void)snprintf(group, sizeof(group), "Holders of the %s role", role_name(role));
        const struct place place = {role == ROLE_STATUS ? "Signers of the status" : group, "role ", role_name(role)};
        if (!is_like_root_role(before, role) || !is_like_root_role(after, role))
            compare_keys(k, place, before->role[role], after->role[role]);
    }

    compare_keys(k, (struct place){"Auditors", "auditors", ""},
                 (struct role_keys){.keys = before->auditors, .count = before->auditor_count},
                 (struct role_keys){.keys = after->auditors, .count = after->auditor_count});
}

static struct role_keys copy_members(const struct root *root, const char *prefix, enum team_role role,
                                     struct note_key memory[TEAM_MEMBERS_MAX])
{
    const struct note_key *members[TEAM_MEMBERS_MAX];
    struct role_keys list = {.keys = memory};
    for (size_t i = 0; i < root->owner_count; i++)
        if (str_equal(root->owners[i].prefix, prefix))
            list.count = team_members(root, &root->owners[i], role, members);

    for (size_t i = 0; i < list.count; i++)
        memory[i] = *members[i];
    return list;
}

static void compare_team(const struct listing *k, const char *prefix, const struct root *before,
                         const struct root *after)
{
    if (root_find_prefix(before, prefix) == NULL)
        add_claim(k, "prefix ", prefix, "");

    for (enum team_role role = TEAM_HOLDER; role <= TEAM_WRITER; role++) {
        struct note_key old[TEAM_MEMBERS_MAX], next[TEAM_MEMBERS_MAX];
        char group[GROUP_SIZE];
        (void)snprintf(group, sizeof(group), "%s of %s*", role == TEAM_HOLDER ? "Owners" : "Writers", prefix);
        compare_keys(k, (struct place){group, "prefix ", prefix}, copy_members(before, prefix, role, old),
                     copy_members(after, prefix, role, next));
    }
}

static void compare_marks(const struct listing *k, const struct root *before, const struct root *after)
{
    for (size_t i = 0; i < after->hardware_key_count; i++) {
        const struct hardware_key *mark = &after->hardware_keys[i];
        const struct note_key *key = change_hardware_find_key(after, mark->public);
        const struct place place = {mark->kind == HARDWARE_FIDO2 ? "FIDO2 keys" : "Smart cards", "hardware keys", ""};
        if (key != NULL && root_hardware_kind(before, mark->public) != mark->kind)
            visit_person(k, place, "mark the key of", key);
    }
}

static void compare_people(const struct listing *k, const struct root *before, const struct root *after)
{
    compare_roles(k, before, after);
    compare_marks(k, before, after);
    for (size_t i = 0; i < after->owner_count; i++)
        compare_team(k, after->owners[i].prefix, before, after);
    for (size_t i = 0; i < before->owner_count; i++)
        compare_team(k, before->owners[i].prefix, before, after);
}

/* ---- nodes and workloads */

static void visit_node(const struct listing *k, const char *verb, const struct roster_node *n, bool stays)
{
    char group[GROUP_SIZE];
    (void)snprintf(group, sizeof(group), "%s that %s operates",
                   (n->roles & NODE_HSM) != 0 ? "HSM nodes" : "Servers without an HSM", n->operator_);
    k->visit(k->arg, (struct change_name){group, verb, n->name, stays ? n : NULL});
    add_subject(k, "node ", n->name, verb, "");
}

static void compare_nodes(const struct listing *k, const struct document *before, const struct document *after)
{
    char fields[ROSTER_ENTRY_CHANGES_MAX];
    for (size_t i = 0; i < after->roster.count; i++) {
        const struct roster_node *n = &after->roster.nodes[i], *old = roster_find(before, bytes_str(n->name));
        if (old == NULL || roster_entry_differs(old, n, fields))
            visit_node(k, old == NULL ? "add" : "update", n, true);
    }

    for (size_t i = 0; i < before->roster.count; i++)
        if (roster_find(after, bytes_str(before->roster.nodes[i].name)) == NULL)
            visit_node(k, "remove", &before->roster.nodes[i], false);
}

static int visit_workload(void *listing, const struct device *before, const struct device *next)
{
    const struct listing *k = listing;
    if (next == NULL)
        add_subject(k, "workload ", before->id, "drop", "");
    if (next == NULL || revoked_is_dropped_id(bytes_str(next->id))) /* such a row only keeps a key refused */
        return 0;

    const char *verb = before == NULL ? "add" : "update";
    const char *group = bytes_is_zero(BYTES_OF(next->ak_hash)) ? WORKLOADS " without a TPM" : WORKLOADS " with a TPM";
    k->visit(k->arg, (struct change_name){group, verb, next->id, NULL});
    add_subject(k, "workload ", next->id, verb, "");
    return 0;
}

static void visit_edits(const struct listing *k, const struct change_phase *phase)
{
    for (size_t i = 0; i < phase->edit_count; i++) {
        const struct change_edit *e = &phase->edits[i];
        if (e->kind != CHANGE_REVOKE_DEVICE && e->kind != CHANGE_HALT_POLICY)
            continue;
        const char *group = e->kind == CHANGE_HALT_POLICY ? "Policies" : WORKLOADS;
        k->visit(k->arg, (struct change_name){group, "remove", e->name, NULL});
        add_subject(k, e->kind == CHANGE_HALT_POLICY ? "policy " : "workload ", e->name, "remove", "");
    }
}

static int list_names(const struct change *c, struct listing k, struct err *err)
{
    static const struct root no_root;
    static const struct document no_roster = {.type = DOCUMENT_ROSTER};
    const bool is_first = c->base_root->root.is_founding;

    compare_people(&k, is_first ? &no_root : &c->base_root->root, &change_last_root(c)->root);
    compare_nodes(&k, is_first ? &no_roster : shelf_roster(c->base), change_last_roster(c));
    for (size_t i = 0; i < c->phase_count; i++)
        visit_edits(&k, &c->phases[i]);
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next->type == DOCUMENT_INVENTORY)
            TRY(change_devices_each(&c->documents[i], visit_workload, &k, err));
    return 0;
}

int change_names_each(const struct change *c, change_names_visit visit, void *arg, struct err *err)
{
    return list_names(c, (struct listing){.network = c->network, .visit = visit, .arg = arg}, err);
}

/* ---- subjects */

static bool has_same_entry(const struct document *a, const struct document *b, const char *workload)
{
    return pcr_entries_is_named(a, workload) == pcr_entries_is_named(b, workload) &&
           pcr_entries_cover(a, NULL, b, workload) && pcr_entries_cover(b, NULL, a, workload);
}

/* Returns the number of workloads in `version` for which `other` has something else. `verb` is for those that it lacks.
 */
static size_t add_entries(const struct listing *k, const char *policy, const struct document *version,
                          const struct document *other, const char *verb)
{
    json_auto_t *names = pcr_entries_names(version);
    size_t count = 0;
    for (EACH_MEMBER(i, names)) {
        const char *name = json_object_iter_key(i);
        if (has_same_entry(version, other, name))
            continue;
        add_subject(k, "workload ", name, pcr_entries_is_named(other, name) ? "update in policy" : verb, policy);
        count++;
    }
    return count;
}

static bool is_same_approver(const struct approver *a, const struct approver *b)
{
    bool is_same = change_keys_include(&a->key, 1, b->key.public) && str_equal(a->key.name, b->key.name) &&
                   a->device_count == b->device_count;
    for (size_t i = 0; is_same && i < a->device_count; i++)
        is_same = str_equal(a->devices[i], b->devices[i]);
    return is_same;
}

static bool has_same_approvers(const struct change_document *d)
{
    const struct policy *before = &d->before->policy, *next = &d->next->policy;
    bool is_same = before->approver_set_count == next->approver_set_count;
    for (size_t i = 0; is_same && i < next->approver_set_count; i++) {
        const struct approver_set *a = &before->approver_sets[i], *b = &next->approver_sets[i];
        is_same = str_equal(a->name, b->name) && a->count == b->count;
        for (size_t k = 0; is_same && k < a->count; k++)
            is_same = is_same_approver(&a->people[k], &b->people[k]);
    }
    return is_same;
}

/* Changes that only give one prefix to different workloads do not compete for its policy. */
static void add_policy(const struct listing *k, const struct change_document *d)
{
    const char *name = d->next->name;
    const size_t workload_count = add_entries(k, name, d->next, d->before, "add to policy") +
                                  add_entries(k, name, d->before, d->next, "remove from policy");

    const struct policy_prefix prefix = policy_prefix_of(d->next);
    if (d->before == NULL && prefix.is_claimed && !prefix.is_further)
        add_subject(k, "prefix ", prefix.text, "new policy", "");
    else if (d->before == NULL || workload_count == 0 || !has_same_approvers(d))
        add_subject(k, "policy ", name, d->before == NULL ? "add" : "update", "");
}

static bool has_approver(const struct document *policy, const char *name)
{
    for (size_t i = 0; policy != NULL && i < policy->policy.approver_set_count; i++) {
        const struct approver_set *set = &policy->policy.approver_sets[i];
        for (const struct approver *who = set->people; who < set->people + set->count; who++)
            if (str_equal(change_key_name(policy->network, &who->key), name))
                return true;
    }
    return false;
}

bool change_names_in_policy(const struct change_document *d, const char *name)
{
    if (d->next->type != DOCUMENT_POLICY)
        return false;

    const struct policy_prefix prefix = policy_prefix_of(d->next);
    if (d->before == NULL && prefix.is_claimed && !prefix.is_further && str_equal(prefix.text, name))
        return true;

    const bool is_approver = has_approver(d->before, name) || has_approver(d->next, name);
    if (is_approver && (d->before == NULL || !has_same_approvers(d)))
        return true;

    return !has_same_entry(d->before, d->next, name);
}

static void skip_name(void *, struct change_name)
{
}

/* Either object may be NULL. */
static void list_subjects(const struct change *c, json_t *ret_subjects, json_t *ret_claims)
{
    const struct listing k = {c->network, skip_name, NULL, ret_subjects, ret_claims};
    (void)!list_names(c, k, &(struct err){0}); /* nobody can sign a change that lacks a part */
    for (const struct change_document *d = c->documents; d < c->documents + c->document_count; d++)
        if (d->next->type == DOCUMENT_POLICY && (d->before == NULL || !policy_draft_is_same(d->before, d->next)))
            add_policy(&k, d);
}

bool change_names_overlap(const struct change *a, const struct change *b)
{
    json_auto_t *ours = json_object();
    json_auto_t *theirs = json_object();
    list_subjects(a, NULL, ours);
    list_subjects(b, NULL, theirs);
    if (mutant("RIVAL_OVERLAP"))
        return json_equal(ours, theirs) != 0;

    for (EACH_MEMBER(i, ours))
        if (json_object_get(theirs, json_object_iter_key(i)) != NULL)
            return true;
    return false;
}

struct description change_names_describe(const struct change *c)
{
    struct description text = {""};
    json_auto_t *subjects = json_object();
    list_subjects(c, subjects, NULL);
    for (EACH_MEMBER(i, subjects)) {
        struct description details = {""};
        for (EACH_MEMBER(k, json_object_iter_value(i)))
            description_add(&details, ", ", "%s", json_object_iter_key(k));
        description_add(&text, ", ", "%s (%s)", json_object_iter_key(i), details.text);
    }
    return text;
}
