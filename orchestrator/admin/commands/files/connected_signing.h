/* connected_signing: what signing a file needs when the signer's configuration is connected. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_CONNECTED_SIGNING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_CONNECTED_SIGNING_H

#include "orchestrator/admin/publish/publication.h"

/* Finds the name under which this key may sign d. It looks in the shelf's root and in d itself. ERR_USAGE: the key may
 * not sign d. */
MUST_CHECK int connected_signing_name(const struct shelf *s, const struct document *d,
                                      const uint8_t key[ED25519_PUBLIC_LEN], const char **ret_name, struct err *err);
/* Refuses a draft whose version the network has already used (ERR_STALE), and a status that does not come from
 * `document status`, because nobody has reserved its version (ERR_USAGE). */
MUST_CHECK int connected_signing_check(const struct shelf *s, const struct document *d, bool has_signature,
                                       struct err *err);
/* Publishes the note if it has enough signatures, and otherwise says so on stderr. */
MUST_CHECK int connected_signing_publish(struct loader *l, const struct publication_note *note,
                                         const struct publication_options *options, struct err *err);

#endif
