/* team: searches the root's lines about teams, and verifies their grants. */
#include "common/documents/team.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/secret_name.h"
#include <stdio.h>
#include <string.h>

static bool is_same_key(const uint8_t a[ED25519_PUBLIC_LEN], const uint8_t b[ED25519_PUBLIC_LEN])
{
    return memcmp(a, b, ED25519_PUBLIC_LEN) == 0;
}

static bool covers(const char *prefix, const char *name)
{
    return bytes_start_with(bytes_str(name), prefix);
}

static size_t line_count(const struct document *root)
{
    return root != NULL ? root->root.team_line_count : 0;
}

const char *team_role_name(enum team_role role)
{
    static const char *const names[] = {[TEAM_FIRST_KEY] = "owner",
                                        [TEAM_HOLDER] = "holder",
                                        [TEAM_WRITER] = "writer",
                                        [TEAM_NEW_OWNER] = "new-owner",
                                        [TEAM_REMOVED] = "removed"};
    return names[role];
}

struct team_signature team_signature_of(const struct document *d)
{
    const bool is_record = d->type == DOCUMENT_RECORD;
    const uint8_t *team = is_record ? d->record.owner : d->envelope.owner;
    return (struct team_signature){.team = team,
                                   .name = is_record ? d->record.secret_name : d->envelope.secret_name,
                                   .role = d->signed_by.role,
                                   .key = d->signed_by.role == TEAM_FIRST_KEY ? team : d->signed_by.key.public,
                                   .hash = d->hash};
}

bool team_line_is_of(const struct team_line *line, const uint8_t team[ED25519_PUBLIC_LEN], const char *prefix)
{
    return is_same_key(line->team, team) && str_equal(line->prefix, prefix);
}

bool team_line_covers(const struct team_line *line, const uint8_t team[ED25519_PUBLIC_LEN], const char *name)
{
    return is_same_key(line->team, team) && covers(line->prefix, name);
}

bool team_lines_are_same(const struct team_line *a, const struct team_line *b)
{
    return team_line_is_of(a, b->team, b->prefix) && a->role == b->role && is_same_key(a->key.public, b->key.public) &&
           str_equal(a->key.name, b->key.name) && hash_equal(a->list_hash, b->list_hash);
}

/* Returns the last of the first `count` lines that is about this key in this team, or NULL. */
static const struct team_line *last_line(const struct root *root, size_t count, const uint8_t *team, const char *prefix,
                                         const uint8_t *key)
{
    for (size_t i = count; i-- > 0;) {
        const struct team_line *line = &root->team_lines[i];
        if (is_same_key(line->key.public, key) && team_line_is_of(line, team, prefix))
            return line;
    }
    return NULL;
}

/* ---- grants */

struct bytes team_grant_text(const char *network, const struct team_line *line, char memory[TEAM_GRANT_TEXT_MAX])
{
    (void)snprintf(memory, TEAM_GRANT_TEXT_MAX,
                   "enfilade: grant/v1\nnetwork: %s\nteam: %s\nprefix: \"%s\"\nkey: %s\nrole: %s\n", network,
                   hex_text(BYTES_OF(line->team)).text, line->prefix, hex_text(BYTES_OF(line->key.public)).text,
                   team_role_name(line->role));
    return bytes_str(memory);
}

static const struct team_line *line_before(const struct root *root, const struct team_line *line, const uint8_t *key)
{
    return last_line(root, (size_t)(line - root->team_lines), line->team, line->prefix, key);
}

bool team_may_grant(const struct root *root, const struct team_line *line, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct team_line *own = line_before(root, line, key);
    return own != NULL ? own->role == TEAM_HOLDER : is_same_key(key, line->team);
}

bool team_grant_is_valid(const struct document *root, const struct team_line *line)
{
    char text[TEAM_GRANT_TEXT_MAX];

    /* Each granter's own line comes earlier, and the first key has none. */
    for (; line != NULL; line = line_before(&root->root, line, line->granter)) {
        if (!line->has_grant || !team_may_grant(&root->root, line, line->granter))
            return false;
        const struct bytes grant = team_grant_text(root->network, line, text);
        if (signature_verify(root->root.forms, line->granter, grant, signature_view(&line->signature), NULL) != 0)
            return false;
    }
    return true;
}

const struct team_line *team_find_grant(const struct document *root, const uint8_t team[ED25519_PUBLIC_LEN],
                                        const char *name, const uint8_t key[ED25519_PUBLIC_LEN], enum team_role role)
{
    for (size_t i = 0; i < line_count(root); i++) {
        const struct team_line *line = &root->root.team_lines[i];
        const bool is_for_key = line->role == role && line->has_grant && is_same_key(line->key.public, key);
        if (is_for_key && team_line_covers(line, team, name) && team_grant_is_valid(root, line))
            return line;
    }
    return NULL;
}

/* ---- present members */

static const struct root_owner *owner_of(const struct document *root, const char *name)
{
    return root != NULL ? root_owner_of(&root->root, name) : NULL;
}

/* Returns the role that the key has now in one of the root's prefixes, or TEAM_REMOVED if it has none. */
static enum team_role role_in(const struct root *root, const struct root_owner *owner, const uint8_t *key)
{
    const struct team_line *line = last_line(root, root->team_line_count, owner->key.public, owner->prefix, key);
    if (line != NULL)
        return line->role;
    return is_same_key(key, owner->key.public) ? TEAM_HOLDER : TEAM_REMOVED;
}

bool team_find_signer(const struct document *root, const uint8_t team[ED25519_PUBLIC_LEN], const char *name,
                      const uint8_t key[ED25519_PUBLIC_LEN], struct signed_by *ret)
{
    struct signed_by by = {.role = TEAM_FIRST_KEY};
    if (team_find_removal(root, team, name, key) != NULL)
        return false;

    if (!is_same_key(key, team)) {
        const struct team_line *line = team_find_grant(root, team, name, key, TEAM_HOLDER);
        if (line == NULL)
            line = team_find_grant(root, team, name, key, TEAM_WRITER);
        if (line == NULL)
            return false;
        by = (struct signed_by){line->role, line->key};
    }

    if (ret != NULL)
        *ret = by;
    return true;
}

const uint8_t *team_of_key(const struct document *root, const char *name, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct root_owner *owner = owner_of(root, name);
    if (owner == NULL || last_line(&root->root, line_count(root), owner->key.public, owner->prefix, key) == NULL)
        return key;
    return owner->key.public;
}

bool team_is_holder(const struct document *root, const uint8_t team[ED25519_PUBLIC_LEN], const char *name,
                    const uint8_t key[ED25519_PUBLIC_LEN])
{
    struct signed_by by;
    return team_find_signer(root, team, name, key, &by) && by.role != TEAM_WRITER;
}

size_t team_members(const struct root *root, const struct root_owner *owner, enum team_role role,
                    const struct note_key *ret[TEAM_MEMBERS_MAX])
{
    size_t count = 0;
    if (role_in(root, owner, owner->key.public) == role)
        ret[count++] = &owner->key;

    for (size_t i = 0; i < root->team_line_count && count < TEAM_MEMBERS_MAX; i++) {
        const struct team_line *line = &root->team_lines[i];
        const bool is_grant = line->role == role && team_line_is_of(line, owner->key.public, owner->prefix);
        if (is_grant && role_in(root, owner, line->key.public) == role)
            ret[count++] = &line->key;
    }
    return count;
}

bool team_has_member(const struct root *root, const uint8_t *team, const uint8_t key[ED25519_PUBLIC_LEN],
                     enum team_role role)
{
    for (size_t i = 0; i < root->owner_count; i++) {
        const struct root_owner *owner = &root->owners[i];
        if ((team == NULL || is_same_key(owner->key.public, team)) && role_in(root, owner, key) == role)
            return true;
    }
    return false;
}

size_t team_count_needed_lines(const struct root *root)
{
    const struct note_key *members[TEAM_MEMBERS_MAX];
    size_t count = root->team_line_count;
    for (size_t i = 0; i < root->owner_count; i++)
        count += team_members(root, &root->owners[i], TEAM_HOLDER, members) +
                 team_members(root, &root->owners[i], TEAM_WRITER, members);
    return count;
}

void team_users_name(const char *prefix, bool is_of_former_owner, name_text ret)
{
    uint8_t hash[HASH_LEN];
    char hex[HASH_LEN + 1];
    sha256(bytes_str(prefix), hash);
    hex_encode(BYTES(hash, HASH_LEN / 2), hex);
    (void)snprintf(ret, sizeof(name_text), "%s%s", is_of_former_owner ? TEAM_ANY_FORMER_OWNER : "present/", hex);
}

/* ---- removals */

static bool holds_name(const struct document *root, const uint8_t *team, const char *name, const uint8_t *key)
{
    const struct root_owner *owner = owner_of(root, name);
    return owner != NULL && is_same_key(owner->key.public, team) && role_in(&root->root, owner, key) != TEAM_REMOVED;
}

const struct team_line *team_find_removal(const struct document *root, const uint8_t *team, const char *name,
                                          const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct team_line *first = NULL;
    for (size_t i = 0; i < line_count(root); i++) {
        const struct team_line *line = &root->root.team_lines[i];
        const bool removes_key = line->role == TEAM_REMOVED && is_same_key(line->key.public, key);
        if (!removes_key || (team != NULL && !is_same_key(line->team, team)))
            continue;

        if (covers(line->prefix, name))
            return line;
        if (first == NULL)
            first = line;
    }

    if (first == NULL || team == NULL || holds_name(root, team, name, key))
        return NULL;
    return first;
}

bool team_names_list(const struct document *root, const uint8_t hash[HASH_LEN])
{
    for (size_t i = 0; i < line_count(root); i++) {
        const struct team_line *line = &root->root.team_lines[i];
        if (line->role == TEAM_REMOVED && hash_equal(line->list_hash, hash))
            return true;
    }
    return false;
}

bool team_has_left(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN])
{
    bool was_removed = false;
    for (size_t i = 0; i < root->team_line_count; i++)
        was_removed |= root->team_lines[i].role == TEAM_REMOVED && is_same_key(root->team_lines[i].key.public, key);

    return was_removed && !team_has_member(root, NULL, key, TEAM_HOLDER) &&
           !team_has_member(root, NULL, key, TEAM_WRITER);
}

bool team_is_new_owner(const struct document *root, const uint8_t team[ED25519_PUBLIC_LEN], const char *name,
                       const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct root_owner *owner = owner_of(root, name);
    if (owner == NULL || is_same_key(owner->key.public, team) || team_find_removal(root, team, name, team) == NULL)
        return false;
    if (role_in(&root->root, owner, key) == TEAM_HOLDER)
        return true;

    /* The list of that removal decides whether the key's record still counts. */
    return team_find_removal(root, NULL, name, key) != NULL && team_find_removal(root, team, name, key) == NULL;
}

const uint8_t *team_find_former(const struct document *root, const char *name)
{
    const struct root_owner *owner = owner_of(root, name);
    for (size_t i = line_count(root); owner != NULL && i-- > 0;) {
        const struct team_line *line = &root->root.team_lines[i];
        if (line->role == TEAM_REMOVED && covers(line->prefix, name) && !is_same_key(line->team, owner->key.public))
            return line->team;
    }
    return NULL;
}

int team_check_follows(const struct root *last, const struct root *next, struct err *err)
{
    size_t count = last->team_line_count;
    while (count > 0 && last->team_lines[count - 1].role != TEAM_REMOVED)
        count--;

    for (size_t i = 0; i < count; i++)
        if (i >= next->team_line_count || !team_lines_are_same(&last->team_lines[i], &next->team_lines[i]))
            return err_set(err, ERR_POLICY,
                           "a removal from a team is permanent, so the root must keep its first %zu `# team:` lines",
                           count);
    return 0;
}
