/* ceremony: a folder that holds a whole test network: its keys, its documents, and where they go.
 *
 *   DIR/keys/ROLE.pem           root-a root-b root-c roster inventory policy status, owner-NAME
 *   DIR/ca/                     device-ca.pem, device-ca.key
 *   DIR/config/                 the documents in force; the configuration server's folder
 *   DIR/client/documents/       a copy, and so DIR/nodes/NODE/documents/
 *
 * For test networks only: a real network keeps these keys apart, each with its holder. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_CEREMONY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_CEREMONY_H

#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/publish/keyring.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/admin/publish/next_inventory.h"
#include "orchestrator/admin/publish/renew.h"
#include <limits.h>

#define CEREMONY_ROOT_KEYS 3
#define CEREMONY_ROOT_THRESHOLD 2
#define CEREMONY_DEV_SIGNER "signer/client.yaml" /* beside DIR, if `enfilade dev` has made it */

struct ceremony {
    const char *folder;
    int lock; /* of the directory itself: only one command changes it at a time */
    bool is_locked;
    name_text network;
    struct loader documents; /* of DIR/config */
    struct shelf *shelf;     /* documents.shelf; NULL while the network is being created */
    struct keyring ring;     /* of DIR/keys; empty until something is signed */
};

/* Waits until nobody else changes DIR; ceremony_close lets the next one. */
MUST_CHECK int ceremony_lock(struct ceremony *c, struct err *err);
void ceremony_unlock(struct ceremony *c);
/* Gives a new network an empty set of documents. */
MUST_CHECK int ceremony_begin(struct ceremony *c, struct err *err);
/* Locks an existing network and reads its DIR/config. */
MUST_CHECK int ceremony_open(const char *folder, struct ceremony *ret, struct err *err);
void ceremony_close(struct ceremony *c);

MUST_CHECK int ceremony_path(const struct ceremony *c, char ret[PATH_MAX], struct err *err, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
MUST_CHECK int ceremony_folder(const struct ceremony *c, const char *name, struct err *err); /* makes it, 0700 */

/* Key "ROLE" is DIR/keys/ROLE.pem; its name in signatures is "<network>/" and the role, '-' as '/'. */
MUST_CHECK int ceremony_key_new(const struct ceremony *c, const char *role, struct note_key *ret_vkey, struct err *err);
/* Opens c->ring, unless it is open. */
MUST_CHECK int ceremony_open_keys(struct ceremony *c, struct err *err);
/* Signs a text in place with the keys that it needs, takes it into the shelf and publishes it (publish/issuing.h). */
MUST_CHECK int ceremony_issue(struct ceremony *c, struct buf *text, struct err *err);
/* ERR_USAGE if a node on this host has a newer status than the loaded directory. What is signed there would be reported
 * as done, and never take effect. The advice for a development network names `command`. */
MUST_CHECK int ceremony_check_nodes_are_not_ahead(const struct loader *l, const char *command, struct err *err);
/* Next status: makes, signs (with the root keys too: whatever its reader has missed, it is taken) and publishes it. It
 * follows the newest in any folder of documents here; without one it has to be the `first`. */
MUST_CHECK int ceremony_status(struct ceremony *c, const struct renew_changes *changes, uint64_t span_ms,
                               struct err *err);
/* Next inventory, signed and published; then the status, compacted if devices may leave. The root keys sign too: a
 * device of `network init` may get its first TPM. */
MUST_CHECK int ceremony_inventory(struct ceremony *c, struct device_changes changes, struct err *err);

#endif
