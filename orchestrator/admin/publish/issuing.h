/* issuing: signs a new document with a keyring, and puts it where the loader's documents came from.
 *
 * That place is either the nodes, every directory of a test network, or a single directory. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_ISSUING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_ISSUING_H

#include "orchestrator/admin/publish/keyring.h"

/* Signs the text in place. On success, ret_missing is initialised with the signers that the ring lacks
 * (next_version_missing_signers). In a test network the root role also signs each status and each changed inventory, so
 * that a reader accepts them whatever it has missed. */
MUST_CHECK int issuing_sign(const struct loader *l, const struct keyring *k, struct buf *text, struct buf *ret_missing,
                            struct err *err);
/* Verifies a signed note, puts it on the shelf and publishes it. In a single directory it overwrites the file of `old`,
 * which may be NULL. *ret_held is borrowed from the shelf. */
MUST_CHECK int issuing_publish(struct loader *l, const struct document *old, struct bytes note,
                               const struct document **ret_held, struct err *err);

/* Writes a note or a chain, after its parts, into every directory of a test network. It verifies nothing. */
MUST_CHECK int issuing_distribute(const struct loader *l, struct bytes note, struct err *err);
/* Calls active_versions_serve for the directories that issuing_publish writes to. */
MUST_CHECK int issuing_serve_active(struct loader *l, struct err *err);

#endif
