/* team: answers who may sign for a prefix that several keys share, from the root's lines about teams.
 *
 * A team is identified by the key of its first owner and by one prefix. That key stays the `owner` of all its
 * envelopes, records and policies. The root lists what has happened to the team, oldest first:
 *
 *   - A grant makes a key a holder or a writer. It is signed by the first key or by an earlier holder, so the root role
 *     alone cannot add a member.
 *   - A removal ends a membership for ever, also that of the first key. It names the list of that key's documents that
 *     stay valid. shelf_team.h applies these lists.
 *
 * Whoever has ever been a member passes document_open. `root` may be NULL, and then has no teams. `name` is a secret's
 * name or a prefix, and "" for a secret without a name. */
#ifndef ENFILADE_DOCUMENTS_TEAM_H
#define ENFILADE_DOCUMENTS_TEAM_H

#include "common/documents/types.h"

#define TEAM_MEMBERS_MAX 64u /* present members of one team */

const char *team_role_name(enum team_role role); /* such as "holder" */
bool team_line_is_of(const struct team_line *line, const uint8_t team[ED25519_PUBLIC_LEN], const char *prefix);
bool team_line_covers(const struct team_line *line, const uint8_t team[ED25519_PUBLIC_LEN], const char *name);
bool team_lines_are_same(const struct team_line *a, const struct team_line *b); /* whoever has signed the grant */

struct team_signature { /* borrowed pointers */
    const uint8_t *team;
    const char *name; /* of the secret, or "" */
    enum team_role role;
    const uint8_t *key;
    const uint8_t *hash; /* of the signed text */
};

struct team_signature team_signature_of(const struct document *envelope_or_record);

/* ---- grants */

/* Writes the text that a holder signs. It returns a view of `memory`. */
#define TEAM_GRANT_TEXT_MAX 512u
struct bytes team_grant_text(const char *network, const struct team_line *line, char memory[TEAM_GRANT_TEXT_MAX]);
/* Returns whether this key is a holder of the line's team just before that line. It verifies no signature. */
bool team_may_grant(const struct root *root, const struct team_line *line, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Verifies the line's grant, and those that lead to it from the first key. */
bool team_grant_is_valid(const struct document *root, const struct team_line *line);
/* Returns the valid grant of this role for the name, even if the key was removed later; or NULL. */
const struct team_line *team_find_grant(const struct document *root, const uint8_t team[ED25519_PUBLIC_LEN],
                                        const char *name, const uint8_t key[ED25519_PUBLIC_LEN], enum team_role role);

/* ---- present members */

/* Returns whether the key may sign for this name of the team now, and sets *ret (which may be NULL) to what it writes
 * into its documents. Without a team, only the owner's own key may. */
bool team_find_signer(const struct document *root, const uint8_t team[ED25519_PUBLIC_LEN], const char *name,
                      const uint8_t key[ED25519_PUBLIC_LEN], struct signed_by *ret);
/* Returns the first key of the team that has this name now, if the key is or was its member; otherwise `key`. */
const uint8_t *team_of_key(const struct document *root, const char *name, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Like team_find_signer, but false for a writer. */
bool team_is_holder(const struct document *root, const uint8_t team[ED25519_PUBLIC_LEN], const char *name,
                    const uint8_t key[ED25519_PUBLIC_LEN]);
/* Lists the present holders (with the first key) or writers of one of the root's prefixes, and returns their number.
 * It verifies no signature, so it also serves for a root that is not signed yet. */
size_t team_members(const struct root *root, const struct root_owner *owner, enum team_role role,
                    const struct note_key *ret[TEAM_MEMBERS_MAX]);
/* Returns whether the key is such a member of any prefix of `team`, or of any owner if that is NULL. */
bool team_has_member(const struct root *root, const uint8_t *team, const uint8_t key[ED25519_PUBLIC_LEN],
                     enum team_role role);

/* Returns the root's lines about teams, and one more for each member, because that is what a removal takes. */
size_t team_count_needed_lines(const struct root *root);

/* Writes the name under which nodes remember who has opened the secrets of this prefix (HealthGet.users_of). The
 * secrets that a former owner has put have another name, and TEAM_ANY_FORMER_OWNER covers those of all prefixes. */
#define TEAM_ANY_FORMER_OWNER "former/"
void team_users_name(const char *prefix, bool is_of_former_owner, name_text ret);

/* ---- removals */

/* Returns the removal that decides about this key's documents for the name, or NULL if they all count. That is the
 * first removal that covers the name. For a name that the key does not hold now, it is the key's first removal from any
 * prefix of the team, because a document without a name can have the id of any secret. A `team` of NULL stands for the
 * teams that have taken over the name. */
const struct team_line *team_find_removal(const struct document *root, const uint8_t *team, const char *name,
                                          const uint8_t key[ED25519_PUBLIC_LEN]);
bool team_names_list(const struct document *root, const uint8_t hash[HASH_LEN]);
/* Returns whether the key has been removed from a team, and is a member of none. */
bool team_has_left(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Returns whether the name has passed from this team to another one, of which the key is or was a holder. */
bool team_is_new_owner(const struct document *root, const uint8_t team[ED25519_PUBLIC_LEN], const char *name,
                       const uint8_t key[ED25519_PUBLIC_LEN]);
/* Returns the first key of the last team from which the name was taken over, or NULL. */
const uint8_t *team_find_former(const struct document *root, const char *name);
/* Removals are permanent, so `next` must begin with all lines of `last` up to its last removal. ERR_POLICY. */
MUST_CHECK int team_check_follows(const struct root *last, const struct root *next, struct err *err);

#endif
