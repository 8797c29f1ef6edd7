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
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/admin/publish/next_inventory.h"
#include "orchestrator/admin/publish/renew.h"
#include <limits.h>

#define CEREMONY_ROOT_KEYS 3
#define CEREMONY_ROOT_THRESHOLD 2

struct ceremony {
    const char *folder;
    int lock; /* of the directory itself: only one command changes it at a time */
    bool is_locked;
    name_text network;
    struct loader documents; /* of DIR/config */
    struct shelf *shelf;     /* documents.shelf; NULL while the network is being created */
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
/* The role whose key here has this name; false when none has. */
bool ceremony_role(const struct ceremony *c, const struct note_key *key, char ret[NOTE_NAME_MAX + 1]);
/* Appends the signatures of these roles to text. ret_note is initialised here. */
MUST_CHECK int ceremony_sign(const struct ceremony *c, struct bytes text, const char *const *roles, size_t role_count,
                             struct buf *ret_note, struct err *err);
/* Puts a note under its own name ("policy-x.note") into DIR/config, the client's and all nodes' documents, after its
 * parts. */
MUST_CHECK int ceremony_publish(const struct ceremony *c, struct bytes note, struct err *err);
/* Next status: makes, signs (with the root keys too: whatever its reader has missed, it is taken) and publishes it. It
 * follows the newest in any folder of documents here; without one it has to be the `first`. */
MUST_CHECK int ceremony_status(struct ceremony *c, const struct renew_changes *changes, uint64_t span_ms,
                               struct err *err);
/* Gives every folder of documents the policies in force, where a newer version has taken their file
 * (active_versions_serve). */
MUST_CHECK int ceremony_serve_named(struct ceremony *c, struct err *err);
/* Next inventory, signed and published; then the status, compacted if devices may leave. The root keys sign too: a
 * device of `network init` may get its first TPM. */
MUST_CHECK int ceremony_inventory(struct ceremony *c, struct device_changes changes, struct err *err);
/* Takes a note into the shelf. ret_held, borrowed from there, is what to publish: a policy's has the signatures of
 * owners that came before, too. */
MUST_CHECK int ceremony_offer(struct ceremony *c, struct bytes note, const struct document **ret_held, struct err *err);
/* Signs a text by these roles, takes it into the shelf and publishes it. */
MUST_CHECK int ceremony_issue(struct ceremony *c, struct bytes text, const char *const *roles, size_t role_count,
                              struct err *err);

#endif
