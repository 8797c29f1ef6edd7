/* change_hardware: the rules for a change that marks people's hardware keys, or lets them sign.
 *
 * The root has the marks, and a line by which nodes accept the SSHSIG form. The change whose root first has that line
 * also says `raise-level: 9`, which release 0.11 requires. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_HARDWARE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_HARDWARE_H

#include "orchestrator/admin/change/change_types.h"

#define CHANGE_RAISE_KEY "raise-level"

/* ERR_FORMAT unless `raised_level`, which is 0 without such a line, fits the roots, and no root drops its line. */
MUST_CHECK int change_hardware_check_roots(const struct change *c, uint64_t raised_level, struct err *err);
bool change_hardware_raises(const struct change *c); /* its root is the first with that line */

/* Returns the key with its name if the root has or had a place for it, or NULL. */
const struct note_key *change_hardware_find_key(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Returns the key of this mark in `next` if it is new, and `next` removes a person's key. It must then sign too. Else
 * NULL. */
const struct note_key *change_hardware_successor(const struct root *before, const struct root *next,
                                                 const struct hardware_key *mark);
/* Returns whether the change gives this key's name to such a successor. */
bool change_hardware_has_moved(const struct change *c, const struct note_key *key);
/* Returns " with the new key" or " with the old key" for a person who moves to a hardware key, and otherwise "". */
const char *change_hardware_which_key(const struct change *c, const struct note_key *key);
const char *change_hardware_words(enum hardware_kind kind); /* such as "a FIDO2 key" */

/* ---- the status role. Nodes accept its signatures only in the plain form, and a status can outgrow any card. */

#define CHANGE_SIGNER_ADVICE                                                                                           \
    "Give that role to a key from `enfilade node join --status-key`, or to a temporary key file, as in steps 1 to 3 "  \
    "of emergencies/status-key.md in the manual"
#define CHANGE_RESTORE_SIGNER_ADVICE                                                                                   \
    "Create a key file with `enfilade document key`, and plan the restore again with --status-key"

/* Returns whether this is a marked key in the status role. */
bool change_hardware_is_status_key(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN]);
/* ERR_CONFIG, with a text that ends in `advice`, if the other keys of that role are too few to sign a status. */
MUST_CHECK int change_hardware_check_signers(const struct root *root, const char *advice, struct err *err);

#endif
