/* plan_lookup: searches the root and the status of a plan. */
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include "common/base/prefix.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/change/change_signatures.h"
#include <stdio.h>
#include <string.h>

static void each_member_of(const struct root *root, const struct root_owner *owner, plan_member_visit visit, void *arg)
{
    const struct note_key *members[TEAM_MEMBERS_MAX];
    for (enum team_role role = TEAM_HOLDER; role <= TEAM_WRITER; role++) {
        const size_t count = team_members(root, owner, role, members);
        for (size_t i = 0; i < count; i++)
            visit(arg, owner, members[i]);
    }
}

void plan_root_each_member(const struct root *root, plan_member_visit visit, void *arg)
{
    for (size_t i = 0; i < root->owner_count; i++)
        each_member_of(root, &root->owners[i], visit, arg);
}

static void each_key_of_roles(const struct root *root, plan_member_visit visit, void *arg)
{
    for (enum role role = 0; role < ROLE_COUNT; role++)
        for (size_t i = 0; i < root->role[role].count; i++)
            visit(arg, NULL, &root->role[role].keys[i]);
    for (size_t i = 0; i < root->auditor_count; i++)
        visit(arg, NULL, &root->auditors[i]);
}

void plan_root_each_key(const struct root *root, plan_member_visit visit, void *arg)
{
    each_key_of_roles(root, visit, arg);
    plan_root_each_member(root, visit, arg);
}

struct key_search {
    const uint8_t *key;
    const struct note_key *found;
};

static void find_key(void *arg, const struct root_owner *, const struct note_key *key)
{
    struct key_search *s = arg;
    if (s->found == NULL && memcmp(key->public, s->key, ED25519_PUBLIC_LEN) == 0)
        s->found = key;
}

const struct note_key *plan_root_find(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN])
{
    struct key_search search = {key, NULL};
    each_key_of_roles(root, find_key, &search);

    /* Listing a team reads all lines of the root, so only the teams that mention this key are listed. */
    for (size_t i = 0; i < root->owner_count; i++)
        if (memcmp(root->owners[i].key.public, key, ED25519_PUBLIC_LEN) == 0)
            each_member_of(root, &root->owners[i], find_key, &search);
    for (size_t i = 0; i < root->team_line_count && search.found == NULL; i++) {
        const struct team_line *line = &root->team_lines[i];
        if (memcmp(line->key.public, key, ED25519_PUBLIC_LEN) != 0)
            continue;

        const struct root_owner *owner = root_owner_of(root, line->prefix);
        if (owner != NULL)
            each_member_of(root, owner, find_key, &search);
    }
    return search.found;
}

bool plan_is_halted(const struct planning *p, const char *kind, const char *name)
{
    char halt[NAME_MAX_LEN + 8];
    (void)snprintf(halt, sizeof(halt), "%s/%s", kind, name);
    return change_has_halt(p->status, halt);
}

bool plan_drops_policy(const struct planning *p, const struct status_entry *e)
{
    return e->type == DOCUMENT_POLICY && p->policies != NULL && plan_find_policy(p, e->name) == NULL;
}

const char *plan_target_policy(const char *target)
{
    static const char word[] = "policy/";
    if (!str_starts_with(target, word) || !name_ok(bytes_str(target + strlen(word))))
        return NULL;
    return target + strlen(word);
}

bool plan_removes_node(const struct planning *p, const char *name)
{
    return !network_file_has_node(p->file, name) &&
           roster_find(plan_current(p, DOCUMENT_ROSTER), bytes_str(name)) != NULL;
}

bool plan_is_member(const struct root *root, const struct root_owner *o, enum team_role role, const uint8_t *key)
{
    const struct note_key *members[TEAM_MEMBERS_MAX];
    const size_t count = team_members(root, o, role, members);
    for (size_t i = 0; i < count; i++)
        if (change_keys_include(members[i], 1, key))
            return true;
    return false;
}
