/* keyring: loads the signing keys on this host, and signs with those that a document needs. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_KEYRING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_KEYRING_H

#include "common/crypto/note.h"
#include "orchestrator/admin/document/next_version.h"
#include "orchestrator/admin/key/user_key.h"

#define KEYRING_MAX 256

struct keyring {
    struct user_key keys[KEYRING_MAX];
    size_t count;
};
/* Opens every *.pem, *.ssh and *.uri in the directory. Errors: ERR_NOT_FOUND if it does not exist, ERR_CONFIG if it has
 * no key, and those of user_key_open. */
MUST_CHECK int keyring_open(const char *directory, struct keyring *ret, struct err *err);
void keyring_close(struct keyring *k); /* empty is fine */

/* Adds the signatures that it has keys for, but no more than are required. `note` is a text or a signed note. */
MUST_CHECK int keyring_sign(const struct keyring *k, const struct required_signers *who, struct buf *note,
                            struct err *err);

#endif
