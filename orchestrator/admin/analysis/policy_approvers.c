/* policy_approvers: searches a root for names, and a policy for keys. */
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/crypto/note_keys.h"
#include "common/documents/approval_check.h"
#include "common/documents/policy_owners.h"
#include "common/documents/team.h"
#include "common/factors/approvals.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/cli/shell_word.h"
#include <stdlib.h>
#include <string.h>

#define KEY_TEXT_LEN 44u /* the base64 at the end of a key's text */

static const char *short_name(const char *network, const struct note_key *key)
{
    const size_t len = strlen(network);
    return strncmp(key->name, network, len) == 0 && key->name[len] == '/' ? key->name + len + 1 : key->name;
}

/* ---- the root */

void policy_approvers_each_key(const struct root *root, void (*visit)(void *arg, const struct note_key *key), void *arg)
{
    for (enum role role = 0; role < ROLE_COUNT; role++)
        for (size_t i = 0; i < root->role[role].count; i++)
            visit(arg, &root->role[role].keys[i]);
    for (size_t i = 0; i < root->auditor_count; i++)
        visit(arg, &root->auditors[i]);
    for (size_t i = 0; i < root->owner_count; i++)
        visit(arg, &root->owners[i].key);
    for (size_t i = 0; i < root->team_line_count; i++)
        visit(arg, &root->team_lines[i].key);
}

bool policy_approvers_is_person(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN])
{
    for (enum role role = 0; role < ROLE_COUNT; role++)
        if (role != ROLE_STATUS && note_keys_find(root->role[role].keys, root->role[role].count, key) != NULL)
            return true;
    return note_keys_find(root->auditors, root->auditor_count, key) != NULL ||
           team_has_member(root, NULL, key, TEAM_HOLDER) || team_has_member(root, NULL, key, TEAM_WRITER);
}

bool policy_approvers_has_role(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct role_keys *signers = &root->role[ROLE_STATUS];
    return policy_approvers_is_person(root, key) || note_keys_find(signers->keys, signers->count, key) != NULL;
}

struct leavers {
    const struct root *before, *next;
    struct note_key *keys;
    size_t count;
};

static void add_if_leaving(void *leavers, const struct note_key *key)
{
    struct leavers *k = leavers;
    if (policy_approvers_has_role(k->next, key->public) || !policy_approvers_has_role(k->before, key->public) ||
        note_keys_find(k->keys, k->count, key->public) != NULL)
        return;

    k->keys = alloc_resize(k->keys, k->count + 1, sizeof(*k->keys));
    k->keys[k->count++] = *key;
}

void policy_approvers_each_leaver(const struct root *before, const struct root *next,
                                  void (*visit)(void *arg, const struct note_key *key), void *arg)
{
    struct leavers k = {.before = before, .next = next};
    policy_approvers_each_key(before, add_if_leaving, &k);
    for (size_t i = 0; i < k.count; i++)
        visit(arg, &k.keys[i]);
    free(k.keys);
}

struct search {
    const struct document *root;
    const char *name;
    const struct note_key *found;
    bool is_ambiguous;
};

static void search_name(void *search, const struct note_key *key)
{
    struct search *s = search;
    if (!str_equal(short_name(s->root->network, key), s->name))
        return;
    if (!policy_approvers_is_person(&s->root->root, key->public) && !mutant("APPROVER_IS_PERSON"))
        return;

    s->is_ambiguous |= s->found != NULL && note_keys_find(s->found, 1, key->public) == NULL;
    s->found = key;
}

int policy_approvers_resolve(const struct document *root, const char *name, const struct note_key **ret,
                             struct err *err)
{
    struct search s = {.root = root, .name = name};
    policy_approvers_each_key(&root->root, search_name, &s);
    if (s.found == NULL)
        return err_set(err, ERR_CONFIG, APPROVER_UNKNOWN, name);
    if (s.is_ambiguous)
        return err_set(err, ERR_CONFIG, "several keys have the name %s; write the right one into the policy's file",
                       name);
    *ret = s.found;
    return 0;
}

/* ---- a policy */

const struct note_key *policy_approvers_find(const struct document *policy, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct approver *who = approval_find_approver(policy, key);
    return who != NULL ? &who->key : NULL;
}

static bool is_key(const void *key_text, const char *, const char *text)
{
    return strlen(text) >= KEY_TEXT_LEN && str_equal(text + strlen(text) - KEY_TEXT_LEN, key_text);
}

/* A team's first key stays in `owners` as its identifier, which gives its holder no say. */
bool policy_approvers_has_other_use(const struct document *policy, const struct note_key *key)
{
    json_auto_t *listed = policy_body_key(key);
    const char *text = listed != NULL ? json_string_value(listed) + json_string_length(listed) - KEY_TEXT_LEN : NULL;
    if (text == NULL || !bytes_contain(policy->text, text))
        return false;

    json_auto_t *rules = policy_body_tree(policy->text);
    (void)json_object_del(rules, "owners");
    (void)json_object_del(rules, "approvers");
    return policy_body_has("", rules, is_key, text);
}

/* One key can identify several prefixes. A policy that claims none of them needs an owner of each. */
bool policy_approvers_needs_owner(const struct document *policy, const struct root_owner *o)
{
    if (policy_owners_find(policy, o->key.public) == NULL)
        return false;

    const struct policy_prefix claim = policy_prefix_of(policy);
    return !claim.is_claimed || str_equal(claim.text, o->prefix);
}

bool policy_approvers_is_orphaned(const struct root *root, const struct document *policy)
{
    for (size_t i = 0; i < root->owner_count; i++)
        if (policy_approvers_needs_owner(policy, &root->owners[i]))
            return false;
    for (size_t i = 0; i < policy->policy.owner_count; i++)
        if (!team_has_left(root, policy->policy.owners[i].public))
            return false;
    return true;
}

struct description policy_approvers_withdrawal(const char *policy)
{
    return printed_text("run two commands on a signer's host: `enfilade recover export DIR`, and `enfilade "
                        "document status --withdraw FILE` for each file in DIR with the line 'policy: %s', which "
                        "closes the former values",
                        policy);
}

struct description policy_approvers_advice(const struct document *root, const struct document *policy,
                                           const struct note_key *approver)
{
    struct description text = {""};
    if (policy_approvers_is_orphaned(&root->root, policy)) {
        description_add(&text, "",
                        "The policy's owner has left. Once the new owner has put its secrets again and the workloads "
                        "use them, %s. The administrators then run `enfilade remove policy/%s`",
                        policy_approvers_withdrawal(policy->name).text, policy->name);
        return text;
    }

    const char *name = short_name(root->network, approver);
    const struct note_key *present = NULL;
    const bool has_new_key = policy_approvers_resolve(root, name, &present, &(struct err){0}) == 0 &&
                             note_keys_find(present, 1, approver->public) == NULL;
    if (has_new_key) /* a name proves nothing, because anybody can connect under a leaver's */
        description_add(&text, "", "Check that the new key named %s belongs to the same person. If so, the", name);
    else
        description_add(&text, "", "The");

    const struct shell_word word = shell_word(name);
    description_add(&text, " ",
                    "administrators and an owner run `enfilade add --replace approver/%s=%s --for policy/%s`",
                    word.text, has_new_key ? word.text : "SUCCESSOR", policy->name);
    description_add(&text, has_new_key ? ". If not, they run " : ", or ",
                    "`enfilade remove approver/%s --for policy/%s`", word.text, policy->name);
    return text;
}
