/* members: searches the first keys of the root's prefixes, and then the keys in its lines about teams. */
#include "orchestrator/admin/publish/members.h"
#include "common/documents/revoked.h"
#include "common/documents/team.h"
#include <string.h>

/* Returns NULL after the last one. A key may occur several times, and may have left. */
static const struct note_key *key_at(const struct document *root, size_t position)
{
    if (root == NULL || position >= root->root.owner_count + root->root.team_line_count)
        return NULL;
    if (position < root->root.owner_count)
        return &root->root.owners[position].key;
    return &root->root.team_lines[position - root->root.owner_count].key;
}

static bool is_same(const struct note_key *a, const struct note_key *b)
{
    return memcmp(a->public, b->public, sizeof(a->public)) == 0;
}

static bool is_member(const struct document *root, const struct note_key *key)
{
    return team_has_member(&root->root, NULL, key->public, TEAM_HOLDER) ||
           team_has_member(&root->root, NULL, key->public, TEAM_WRITER);
}

bool members_has_name(const struct note_key *key, const char *name)
{
    const char *slash = strrchr(key->name, '/');
    return str_equal(key->name, name) || (slash != NULL && str_equal(slash + 1, name));
}

int members_find_id(const struct document *root, const char *text, name_text ret, struct err *err)
{
    struct note_key whole;
    const bool is_whole = note_key_parse(text, &whole, NULL) == 0;
    const struct note_key *key, *found = NULL;

    for (size_t i = 0; (key = key_at(root, i)) != NULL; i++) {
        const bool matches = is_whole ? is_same(key, &whole) : members_has_name(key, text);
        if (!matches || !is_member(root, key))
            continue;
        if (found != NULL && !is_same(found, key))
            return err_set(err, ERR_USAGE,
                           "several members have the name '%.70s': give the whole key, as the network file lists it",
                           text);
        found = key;
    }

    if (found == NULL)
        return err_set(err, ERR_NOT_FOUND, "no team has a holder or writer '%.70s'", text);
    revoked_member_id(found->public, ret);
    return 0;
}

const char *members_name_of(const struct document *root, const char *id)
{
    const struct note_key *key;
    for (size_t i = 0; (key = key_at(root, i)) != NULL; i++) {
        name_text own;
        revoked_member_id(key->public, own);
        if (str_equal(own, id))
            return key->name;
    }
    return id;
}

static bool occurs_before(const struct document *root, const struct note_key *key, size_t position)
{
    const struct note_key *earlier;
    for (size_t i = 0; i < position && (earlier = key_at(root, i)) != NULL; i++)
        if (is_same(earlier, key))
            return true;
    return false;
}

const struct note_key *members_next_revoked(const struct document *root, const struct document *status,
                                            size_t *position)
{
    const struct note_key *key;
    while ((key = key_at(root, (*position)++)) != NULL) {
        if (revoked_check_member(status, key->public) != ERR_REVOKED || !is_member(root, key))
            continue;

        if (!occurs_before(root, key, *position - 1))
            return key;
    }
    return NULL;
}
