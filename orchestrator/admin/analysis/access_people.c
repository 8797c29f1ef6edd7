/* access_people: adds one entry after the other, and merges the people whom an entry connects. */
#include "orchestrator/admin/analysis/access_people.h"
#include "common/documents/policy_owners.h"
#include "common/documents/team.h"
#include "common/evidence/issuer_signers.h"
#include "common/factors/approvals.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/vouched.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/publish/members.h"
#include <stdlib.h>
#include <string.h>

static bool has_key(const struct access_entry *e, const uint8_t *key)
{
    return e->key != NULL && key != NULL && memcmp(e->key, key, ED25519_PUBLIC_LEN) == 0;
}

static void merge(struct access_people *p, size_t a, size_t b)
{
    const size_t first = a < b ? a : b, other = a < b ? b : a;
    if (first == other)
        return;

    for (size_t i = other; i < p->count; i++)
        if (p->at[i].person == other)
            p->at[i].person = first;
}

static void add(struct access_people *p, const char *name, const uint8_t *key)
{
    for (size_t i = 0; i < p->count; i++)
        /* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): every entry below `count` has a name */
        if (strcmp(p->at[i].name, name) == 0 && (key == NULL || has_key(&p->at[i], key)))
            return;
    if (p->count == ACCESS_ENTRIES_MAX) {
        p->is_full = true;
        return;
    }

    const size_t added = p->count++;
    p->at[added] = (struct access_entry){name, key, added};
    for (size_t i = 0; i < added; i++)
        if (str_equal(p->at[i].name, name) || has_key(&p->at[i], key))
            merge(p, p->at[i].person, p->at[added].person);
}

static void add_keys(struct access_people *p, const struct note_key *keys, size_t count)
{
    const size_t len = strlen(p->network);
    for (size_t i = 0; i < count; i++) {
        const char *name = keys[i].name;
        const bool has_prefix = strncmp(name, p->network, len) == 0 && name[len] == '/' && name[len + 1] != '\0';
        add(p, has_prefix ? name + len + 1 : name, keys[i].public);
    }
}

static void add_signers(struct access_people *p, const struct policy *policy)
{
    const struct factor *leaves[POLICY_LEAVES_MAX];
    const size_t count = policy_leaves(policy, leaves);
    for (size_t i = 0; i < count; i++) {
        if (leaves[i]->type == &vouched_factor) {
            const struct vouched_terms *t = leaves[i]->terms;
            add_keys(p, t->signers, t->signer_count);
        }

        if (evidence_of(leaves[i]) == NULL)
            continue;
        const struct reference *want = leaves[i]->terms;
        if (want->builds != NULL)
            add_keys(p, want->builds->signers, want->builds->signer_count);
        if (want->issuer != NULL)
            add_keys(p, want->issuer->signers, want->issuer->count);
    }
}

static void add_policy(struct access_people *p, const struct policy *policy)
{
    add_keys(p, policy->owners, policy->owner_count);
    for (size_t i = 0; i < policy->approver_set_count; i++)
        for (size_t k = 0; k < policy->approver_sets[i].count; k++)
            add_keys(p, &policy->approver_sets[i].people[k].key, 1);

    add_signers(p, policy);
    for (size_t i = 0; i < policy->recovery.count; i++)
        add(p, policy->recovery.keys[i].name, NULL);
}

static void add_status_key(struct access_people *p, const struct roster *roster, const struct note_key *key)
{
    const char *slash = strrchr(key->name, '/'), *host = slash != NULL ? slash + 1 : key->name;
    if (roster != NULL)
        for (size_t i = 0; i < roster->count; i++)
            if (str_equal(roster->nodes[i].name, host))
                add(p, roster->nodes[i].operator_, key->public);
    add_keys(p, key, 1);
}

int access_people_open(const struct document *root, const struct roster *roster, const struct document *policy,
                       struct access_people *ret, struct err *err)
{
    *ret = (struct access_people){.network = root != NULL ? root->network : policy->network};

    ret->at = alloc_zeroed(ACCESS_ENTRIES_MAX, sizeof(*ret->at));

    if (root != NULL)
        for (enum role role = 0; role < ROLE_COUNT; role++)
            if (role != ROLE_STATUS)
                add_keys(ret, root->root.role[role].keys, root->root.role[role].count);
    add_policy(ret, &policy->policy);
    for (size_t i = 0; root != NULL && i < root->root.team_line_count; i++) {
        const struct team_line *line = &root->root.team_lines[i];
        if (line->role == TEAM_HOLDER && policy_owners_find(policy, line->team) != NULL)
            add_keys(ret, &line->key, 1);
    }
    if (roster != NULL)
        for (size_t i = 0; i < roster->count; i++)
            add(ret, roster->nodes[i].operator_, NULL);
    if (root != NULL)
        for (size_t i = 0; i < root->root.role[ROLE_STATUS].count; i++)
            add_status_key(ret, roster, &root->root.role[ROLE_STATUS].keys[i]);

    if (ret->is_full)
        return err_set(err, ERR_FULL, "policy %s concerns more than %u keys", policy->name, ACCESS_ENTRIES_MAX);
    return 0;
}

void access_people_add_name(struct access_people *p, const char *name)
{
    add(p, name, NULL);
}

void access_people_close(struct access_people *p)
{
    free(p->at);
}

static bool has_name(const struct note_key *keys, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (members_has_name(&keys[i], name))
            return true;
    return false;
}

static bool has_member(const struct root *root, const struct root_owner *owner, enum team_role role, const char *name)
{
    const struct note_key *members[TEAM_MEMBERS_MAX];
    const size_t count = team_members(root, owner, role, members);
    for (size_t i = 0; i < count; i++)
        if (members_has_name(members[i], name))
            return true;
    return false;
}

bool access_people_root_has(const struct root *root, const char *name)
{
    bool has = has_name(root->auditors, root->auditor_count, name);
    for (enum role role = 0; role < ROLE_COUNT; role++)
        has |= has_name(root->role[role].keys, root->role[role].count, name);

    for (size_t i = 0; !has && i < root->owner_count; i++)
        has = has_member(root, &root->owners[i], TEAM_HOLDER, name) ||
              has_member(root, &root->owners[i], TEAM_WRITER, name);
    return has;
}

static bool has_person(const struct access_group *g, size_t person)
{
    for (size_t i = 0; i < g->count; i++)
        if (g->persons[i] == person)
            return true;
    return false;
}

bool access_group_has_key(const struct access_group *g, const uint8_t key[ED25519_PUBLIC_LEN])
{
    if (g == NULL)
        return false;

    for (size_t i = 0; i < g->people->count; i++)
        if (has_key(&g->people->at[i], key))
            return has_person(g, g->people->at[i].person);
    return false;
}

bool access_group_has_name(const struct access_group *g, const char *name)
{
    if (g == NULL)
        return false;

    for (size_t i = 0; i < g->people->count; i++)
        if (str_equal(g->people->at[i].name, name))
            return has_person(g, g->people->at[i].person);
    return false;
}
