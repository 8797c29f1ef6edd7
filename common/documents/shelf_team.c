/* shelf_team: looks up signatures in the lists that the root's removals name. */
#include "common/documents/shelf_team.h"
#include "common/base/mutant.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_inside.h"
#include "common/documents/team.h"
#include <stdlib.h>
#include <string.h>

const struct team_line *shelf_team_find_removal(const struct document *root, const struct team_signature *signature)
{
    const uint8_t *team = signature->role == TEAM_NEW_OWNER ? NULL : signature->team;
    return team_find_removal(root, team, signature->name, signature->key);
}

bool shelf_team_is_kept(const struct document *removal, const uint8_t hash[HASH_LEN])
{
    const struct removal *list = &removal->removal;
    return list->count > 0 && bsearch(hash, list->kept, list->count, HASH_LEN, hash_compare) != NULL;
}

/* A grant can leave the root again, if a removal has overtaken the change that made it. */
static bool is_listed(const struct document *root, const struct team_signature *signature)
{
    if (signature->role != TEAM_HOLDER && signature->role != TEAM_WRITER)
        return true;

    for (size_t i = 0; root != NULL && i < root->root.team_line_count; i++) {
        const struct team_line *line = &root->root.team_lines[i];
        if (line->role == signature->role && team_line_covers(line, signature->team, signature->name) &&
            memcmp(line->key.public, signature->key, ED25519_PUBLIC_LEN) == 0)
            return true;
    }
    return false;
}

int shelf_team_check_signature(const struct shelf *s, const struct team_signature *signature, struct err *err)
{
    if (!is_listed(shelf_root(s), signature))
        return err_set(err, ERR_REVOKED, "it was signed by a key that is not in the team");

    const struct team_line *removal = shelf_team_find_removal(shelf_root(s), signature);
    if (removal == NULL || mutant("REMOVED_HOLDER"))
        return 0;

    const struct document *list = shelf_find_hash(s, DOCUMENT_REMOVAL, removal->list_hash);
    if (list == NULL)
        return err_set(err, ERR_DOCUMENTS, "it was signed by %s, and the list of that key's removal is missing here",
                       removal->key.name);
    if (!shelf_team_is_kept(list, signature->hash))
        return err_set(err, ERR_REVOKED, "it was signed by %s, whose removal from the team does not keep it",
                       removal->key.name);
    return 0;
}

int shelf_team_check(const struct shelf *s, const struct document *d, struct err *err)
{
    const struct team_signature signature = team_signature_of(d);
    return shelf_team_check_signature(s, &signature, err);
}

int shelf_team_check_policy(const struct shelf *s, const struct document *policy,
                            const uint8_t team[ED25519_PUBLIC_LEN], const char *name, struct err *err)
{
    struct team_signature signature = {team, name, TEAM_FIRST_KEY, team, policy->hash};
    struct err why = {.code = 0};
    int rc = err_set(&why, ERR_POLICY, "no holder of the secret has signed it");
    if (policy_owners_first_key_has_signed(policy, team))
        rc = shelf_team_check_signature(s, &signature, &why);

    signature.role = TEAM_HOLDER;
    for (size_t i = 0; rc != 0 && i < policy->policy.holder_count; i++) {
        const struct team_line *holder = &policy->policy.holders[i];
        signature.key = holder->key.public;
        if (team_line_covers(holder, team, name))
            rc = shelf_team_check_signature(s, &signature, &why);
    }

    if (rc != 0)
        return err_set(err, rc, "policy %s, version %llu: %.300s", policy->name, (unsigned long long)policy->version,
                       why.text);
    return 0;
}

int shelf_team_check_release(const struct shelf *s, const struct document *policy, const struct document *envelope,
                             struct err *err)
{
    int rc = shelf_team_check(s, envelope, err);
    if (rc != 0)
        return err_wrap(err, rc, "version %llu of the secret", (unsigned long long)envelope->version);

    if (policy_owners_has_sealed_for(policy, envelope))
        return 0;
    return shelf_team_check_policy(s, policy, envelope->envelope.owner, envelope->envelope.secret_name, err);
}

const struct team_line *shelf_team_next_missing(const struct shelf *s, size_t *position)
{
    const struct document *root = shelf_root(s);
    while (root != NULL && *position < root->root.team_line_count) {
        const struct team_line *line = &root->root.team_lines[(*position)++];
        if (line->role == TEAM_REMOVED && shelf_find_hash(s, DOCUMENT_REMOVAL, line->list_hash) == NULL)
            return line;
    }
    return NULL;
}

/* ---- after a new root or list */

static void drop_what_does_not_count(const struct shelf *s, struct row *r)
{
    for (size_t i = r->count; i-- > 0;)
        if (shelf_team_check(s, r->at[i], NULL) == ERR_REVOKED)
            shelf_row_remove(r, i);
}

void shelf_team_drop_refused(struct shelf *s)
{
    drop_what_does_not_count(s, &s->envelopes);
    drop_what_does_not_count(s, &s->records);
}

static bool has_same_teams(const struct root *a, const struct root *b)
{
    bool is_same = a->team_line_count == b->team_line_count;
    for (size_t i = 0; is_same && i < a->team_line_count; i++)
        is_same = team_lines_are_same(&a->team_lines[i], &b->team_lines[i]);
    return is_same;
}

void shelf_team_follow_root(struct shelf *s, const struct document *previous)
{
    const struct document_trust trust = {.root = shelf_root(s)};
    if (previous == NULL || has_same_teams(&previous->root, &trust.root->root))
        return;

    /* The root decides whose signatures and objections a policy has. */
    for (size_t i = 0; i < s->policies.count; i++) {
        struct document *again = NULL;
        if (document_open(s->policies.at[i]->note, trust, "a policy", &again, NULL) != 0)
            continue;
        document_unref(s->policies.at[i]);
        s->policies.at[i] = again;
    }

    for (size_t i = s->removals.count; i-- > 0;)
        if (!team_names_list(trust.root, s->removals.at[i]->hash))
            shelf_row_remove(&s->removals, i);
    shelf_team_drop_refused(s);
}
