/* change_ending: the signer's record of how a change has ended.
 *
 *   enfilade: change-ending/v1      a note under change/ID/ending, signed by a status key
 *   network: example.net
 *   change: HASH
 *   ending: applied                 or lost, or cancelled
 *
 * Later changes replace the documents that show an ending. The record decides only what readers say then, and never
 * what they do (tests/models/ending.pml). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_ENDING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_ENDING_H

#include "orchestrator/admin/change/change_types.h"

#define CHANGE_ENDING_TOPIC "/ending"

/* These are bits, so that records which contradict each other add up to none of them. */
enum change_ending { ENDING_UNKNOWN = 0, ENDING_APPLIED = 1, ENDING_LOST = 2, ENDING_CANCELLED = 4 };
const char *change_ending_name(enum change_ending ending); /* NULL for ENDING_UNKNOWN */

/* ret_note is initialised here, also after an error. Errors: ERR_NOMEM, and the signer's. */
MUST_CHECK int change_ending_sign(const struct change *c, enum change_ending ending, const struct ed25519_signer *key,
                                  struct buf *ret_note, struct err *err);
/* Returns ENDING_UNKNOWN unless the note is about this change, and is signed by a key that has had the status role
 * since the change was planned. `live` is the caller's own verified shelf. */
enum change_ending change_ending_open(const struct change *c, const struct shelf *live, struct bytes note);

#endif
