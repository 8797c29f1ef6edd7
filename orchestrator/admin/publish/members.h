/* members: finds the present holders and writers of the root's prefixes, for their revocation. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_MEMBERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_MEMBERS_H

#include "common/documents/types.h"

bool members_has_name(const struct note_key *key, const char *name); /* with or without the network's name */
/* Finds the id under which a status revokes a member. `text` is its name, or its whole key.
 * Errors: ERR_NOT_FOUND, ERR_USAGE (several members have this name). */
MUST_CHECK int members_find_id(const struct document *root, const char *text, name_text ret, struct err *err);
/* Returns the name of the member with this id, or else the id. `root` may be NULL. */
const char *members_name_of(const struct document *root, const char *id);
/* Returns the next key that is a member and that the status revokes, or NULL. *position is 0 at first. */
const struct note_key *members_next_revoked(const struct document *root, const struct document *status,
                                            size_t *position);

#endif
