/* backup_places: knows which of an HSM node's keys a backup holds, and which it does not.
 *
 * `places` is the text of proto/key_places.h. The functions that return one initialise it, also after an error. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_PLACES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_PLACES_H

#include "orchestrator/admin/host/host.h"
#include "proto/key_places.h"

/* Asks tokend about this host's tokens. If it cannot load the keys, the result follows from tokend.yaml, and
 * *ret_is_loaded is false. ERR_CONFIG: a backup would lack keys that are in SoftHSM, and the message has the remedy. */
MUST_CHECK int backup_places_find(const struct host *h, struct buf *ret_places, bool *ret_is_loaded, struct err *err);
/* Reads the places of the backup of node `saved`. For an older backup, they follow from its tokend.yaml. */
MUST_CHECK int backup_places_read(const struct host *saved, const char *backup, struct buf *ret_places,
                                  struct err *err);

/* Finds the next key in this place. Returns false if there is none. */
bool backup_places_next(struct cursor *places, const char *place, struct bytes *ret_label);
bool backup_places_has(struct bytes places, const char *place);
/* Does `places` have the envelope's token key, in any place? */
bool backup_places_has_token_key(struct bytes places, const struct document *envelope);
/* Does `places` have a key in this place that `earlier` does not have there? */
bool backup_places_has_new(struct bytes places, const char *place, struct bytes earlier);

#endif
