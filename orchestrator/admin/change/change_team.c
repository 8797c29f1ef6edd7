/* change_team: compares the lines about teams in a change's roots. */
#include "orchestrator/admin/change/change_team.h"
#include "common/crypto/note_keys.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/alloc.h"
#include <string.h>

bool change_team_removes(const struct root *before, const struct root *next, const uint8_t *key)
{
    for (size_t i = before->team_line_count; i < next->team_line_count; i++) {
        const struct team_line *line = &next->team_lines[i];
        if (line->role == TEAM_REMOVED && (key == NULL || memcmp(line->key.public, key, ED25519_PUBLIC_LEN) == 0))
            return true;
    }
    return false;
}

uint64_t change_team_root_version(const struct root *before, uint64_t before_version, const struct root *next)
{
    return before_version + (change_team_removes(before, next, NULL) ? 2 : 1);
}

bool change_team_has_lines(const struct root *root, const uint8_t team[ED25519_PUBLIC_LEN], const char *prefix)
{
    for (size_t i = 0; i < root->team_line_count; i++)
        if (team_line_is_of(&root->team_lines[i], team, prefix))
            return true;
    return false;
}

const struct note_key *change_team_find_key(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct note_key *found = NULL;
    for (size_t i = 0; found == NULL && i < root->owner_count; i++)
        found = note_keys_find(&root->owners[i].key, 1, key);
    for (size_t i = 0; found == NULL && i < root->team_line_count; i++)
        found = note_keys_find(&root->team_lines[i].key, 1, key);
    return found;
}

bool change_team_exists(const struct root *root, const struct team_line *line)
{
    return root_owner_has_key(root_find_prefix(root, line->prefix), line->team);
}

/* ---- the root */

static bool has_same_grant(const struct team_line *a, const struct team_line *b)
{
    return a->has_grant == b->has_grant && memcmp(a->granter, b->granter, sizeof(a->granter)) == 0 &&
           bytes_equal(signature_view(&a->signature), signature_view(&b->signature));
}

static bool keeps_lines(const struct root *before, const struct root *next)
{
    bool keeps = next->team_line_count >= before->team_line_count;
    for (size_t i = 0; keeps && i < before->team_line_count; i++) {
        const struct team_line *was = &before->team_lines[i], *is = &next->team_lines[i];
        keeps = team_lines_are_same(was, is) && has_same_grant(was, is) && (is->has_grant || is->role == TEAM_REMOVED);
    }
    return keeps;
}

int change_team_check_root(const struct root *before, const struct root *next, struct err *err)
{
    if (!keeps_lines(before, next))
        return err_set(err, ERR_FORMAT,
                       "its root alters an earlier line about a team, or follows one with new members");

    for (size_t i = before->team_line_count; i < next->team_line_count; i++)
        if (next->team_lines[i].has_grant)
            return err_set(err, ERR_FORMAT, "the grant for %s must be signed with this change",
                           next->team_lines[i].key.name);
    return 0;
}

/* ---- policies */

/* A team signs with any one of its holders, and that counts only for its prefix. */
static void predict_signatures(struct arena *memory, const struct document *root, struct policy *p)
{
    const struct root *r = &root->root;
    p->holders = alloc_in(memory, r->owner_count + 1, sizeof(*p->holders));

    for (size_t i = 0; i < p->owner_count; i++) {
        const uint8_t *team = p->owners[i].public;
        size_t prefix_count = 0, team_count = 0;
        for (const struct root_owner *o = r->owners; o != NULL && o < r->owners + r->owner_count; o++) {
            if (memcmp(o->key.public, team, ED25519_PUBLIC_LEN) != 0)
                continue;
            struct team_line *holder = &p->holders[p->holder_count++];
            memcpy(holder->team, team, sizeof(holder->team));
            memcpy(holder->prefix, o->prefix, sizeof(holder->prefix));
            prefix_count++;
            team_count += change_team_has_lines(r, team, o->prefix);
        }

        const bool needs_first_key = team_count == 0 || team_count < prefix_count;
        p->owner_signed[i] = needs_first_key && team_find_removal(root, team, "", team) == NULL;
    }
}

void change_team_set_signatures(struct arena *memory, const struct document *root, const struct document *before,
                                struct document *next)
{
    struct policy *p = &next->policy;
    if (before == NULL || !bytes_equal(before->text, next->text)) {
        predict_signatures(memory, root, p);
        return;
    }

    memcpy(p->owner_signed, before->policy.owner_signed, p->owner_count * sizeof(*p->owner_signed));
    p->holders = before->policy.holders;
    p->holder_count = before->policy.holder_count;
}
