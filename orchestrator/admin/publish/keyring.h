/* keyring: loads the signing keys on this host, and signs with those that a document needs. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_KEYRING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_KEYRING_H

#include "common/crypto/note.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/publish/next_version.h"

#define KEYRING_MAX 256

struct keyring {
    struct user_key keys[KEYRING_MAX];
    size_t count;
};
/* Opens every *.pem, *.ssh and *.uri in the directory. Errors: ERR_NOT_FOUND if it does not exist, ERR_CONFIG if it has
 * no key, and those of user_key_open. */
MUST_CHECK int keyring_open(const char *directory, struct keyring *ret, struct err *err);
/* The same for a command that has loaded its documents. Without a directory, the ring has the key of a connected
 * configuration. l's remote then logs in with the ring's status key. If the ring has none and the remote has no key
 * yet, it uses another key of the ring, preferably one that has a role. Close the ring before the loader. */
MUST_CHECK int keyring_open_for(struct loader *l, const char *directory, struct keyring *ret, struct err *err);
bool keyring_has_role(const struct keyring *k, const struct shelf *s, enum role role);
void keyring_close(struct keyring *k); /* empty is fine */

/* Adds the signatures that it has keys for, but no more than are required. `note` is a text or a signed note. */
MUST_CHECK int keyring_sign(const struct keyring *k, const struct required_signers *who, struct buf *note,
                            struct err *err);

#endif
