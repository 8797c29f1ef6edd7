/* change_team: the rules for a change that adds members to teams or removes them (common/documents/team.h). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_TEAM_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_TEAM_H

#include "common/base/arena.h"
#include "common/documents/types.h"

/* A root with a removal skips one version. The leaver may hold a signed root with that number, from a change that was
 * never applied, and a node that had accepted it would refuse the removal. */
uint64_t change_team_root_version(const struct root *before, uint64_t before_version, const struct root *next);
/* Returns whether `next` removes this key from a team, or any key if it is NULL. */
bool change_team_removes(const struct root *before, const struct root *next, const uint8_t *key);
/* Returns whether the root has grants or removals for this prefix. */
bool change_team_has_lines(const struct root *root, const uint8_t team[ED25519_PUBLIC_LEN], const char *prefix);
/* Returns whether the line's team still has its prefix. */
bool change_team_exists(const struct root *root, const struct team_line *line);

/* Checks that `next` only appends lines, whose grants are still to be signed. ERR_FORMAT. */
MUST_CHECK int change_team_check_root(const struct root *before, const struct root *next, struct err *err);
/* Sets the owners' signatures of the policy `next` to what they will be. The owners sign every new text, and an
 * unchanged policy keeps those of `before`, which may be NULL. */
void change_team_set_signatures(struct arena *memory, const struct document *root, const struct document *before,
                                struct document *next);

/* Returns the key as an owner or a line about a team has it, even if it was removed, or NULL. */
const struct note_key *change_team_find_key(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN]);

#endif
