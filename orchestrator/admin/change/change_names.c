/* change_names: compares the documents before the first phase with those after the last. */
#include "orchestrator/admin/change/change_names.h"
#include "common/documents/team.h"
#include "orchestrator/admin/change/change_devices.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/join/roster_entry.h"
#include <stdio.h>

#define GROUP_SIZE (SECRET_NAME_MAX + NAME_MAX_LEN)
#define WORKLOADS "Workloads"

struct listing {
    const char *network;
    change_names_visit visit;
    void *arg;
};

/* ---- people */

static bool has_name(struct role_keys list, const struct note_key *key)
{
    for (size_t i = 0; i < list.count; i++)
        if (str_equal(list.keys[i].name, key->name))
            return true;
    return false;
}

static void compare_keys(const struct listing *k, const char *group, struct role_keys before, struct role_keys after)
{
    for (size_t i = 0; i < after.count; i++) {
        const struct note_key *key = &after.keys[i];
        const char *verb = has_name(before, key) ? "replace the key of" : "add";
        if (!role_keys_include(&before, key->public))
            k->visit(k->arg, group, verb, change_key_name(k->network, key));
    }

    for (size_t i = 0; i < before.count; i++)
        if (!has_name(after, &before.keys[i]))
            k->visit(k->arg, group, "remove", change_key_name(k->network, &before.keys[i]));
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
    compare_keys(k, group, before->role[ROLE_ROOT], *administrators);

    for (enum role role = 0; role < ROLE_COUNT; role++) {
        (void)snprintf(group, sizeof(group), "Holders of the %s role", role_name(role));
        if (!is_like_root_role(before, role) || !is_like_root_role(after, role))
            compare_keys(k, role == ROLE_STATUS ? "Signers of the status" : group, before->role[role],
                         after->role[role]);
    }

    compare_keys(k, "Auditors", (struct role_keys){.keys = before->auditors, .count = before->auditor_count},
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
    for (enum team_role role = TEAM_HOLDER; role <= TEAM_WRITER; role++) {
        struct note_key old[TEAM_MEMBERS_MAX], next[TEAM_MEMBERS_MAX];
        char group[GROUP_SIZE];
        (void)snprintf(group, sizeof(group), "%s of %s*", role == TEAM_HOLDER ? "Owners" : "Writers", prefix);
        compare_keys(k, group, copy_members(before, prefix, role, old), copy_members(after, prefix, role, next));
    }
}

static void compare_people(const struct listing *k, const struct root *before, const struct root *after)
{
    compare_roles(k, before, after);
    for (size_t i = 0; i < after->owner_count; i++)
        compare_team(k, after->owners[i].prefix, before, after);
    for (size_t i = 0; i < before->owner_count; i++)
        compare_team(k, before->owners[i].prefix, before, after);
}

/* ---- nodes and workloads */

static void visit_node(const struct listing *k, const char *verb, const struct roster_node *n)
{
    char group[GROUP_SIZE];
    (void)snprintf(group, sizeof(group), "%s that %s operates",
                   (n->roles & NODE_HSM) != 0 ? "HSM nodes" : "Servers without an HSM", n->operator_);
    k->visit(k->arg, group, verb, n->name);
}

static void compare_nodes(const struct listing *k, const struct document *before, const struct document *after)
{
    char fields[ROSTER_ENTRY_CHANGES_MAX];
    for (size_t i = 0; i < after->roster.count; i++) {
        const struct roster_node *n = &after->roster.nodes[i], *old = roster_find(before, bytes_str(n->name));
        if (old == NULL || roster_entry_differs(old, n, fields))
            visit_node(k, old == NULL ? "add" : "update", n);
    }

    for (size_t i = 0; i < before->roster.count; i++)
        if (roster_find(after, bytes_str(before->roster.nodes[i].name)) == NULL)
            visit_node(k, "remove", &before->roster.nodes[i]);
}

static int visit_workload(void *listing, const struct device *before, const struct device *next)
{
    const struct listing *k = listing;
    if (next != NULL)
        k->visit(k->arg, bytes_is_zero(BYTES_OF(next->ak_hash)) ? WORKLOADS " without a TPM" : WORKLOADS " with a TPM",
                 before == NULL ? "add" : "update", next->id);
    return 0;
}

static void visit_edits(const struct listing *k, const struct change_phase *phase)
{
    for (size_t i = 0; i < phase->edit_count; i++) {
        const struct change_edit *e = &phase->edits[i];
        if (e->kind == CHANGE_REVOKE_DEVICE || e->kind == CHANGE_HALT_POLICY)
            k->visit(k->arg, e->kind == CHANGE_HALT_POLICY ? "Policies" : WORKLOADS, "remove", e->name);
    }
}

int change_names_each(const struct change *c, change_names_visit visit, void *arg, struct err *err)
{
    static const struct root no_root;
    static const struct document no_roster = {.type = DOCUMENT_ROSTER};
    struct listing k = {c->network, visit, arg};
    const bool is_first = c->base_root->root.is_founding;

    compare_people(&k, is_first ? &no_root : &c->base_root->root, &c->phases[c->phase_count - 1].root->root);
    compare_nodes(&k, is_first ? &no_roster : shelf_roster(c->base),
                  change_find(c, c->phase_count, DOCUMENT_ROSTER, ""));
    for (size_t i = 0; i < c->phase_count; i++)
        visit_edits(&k, &c->phases[i]);
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next->type == DOCUMENT_INVENTORY)
            TRY(change_devices_each(&c->documents[i], visit_workload, &k, err));
    return 0;
}
