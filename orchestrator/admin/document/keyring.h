/* keyring: the signing keys that a host holds, and the signatures that it can give with them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_KEYRING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_KEYRING_H

#include "common/crypto/note.h"
#include "orchestrator/admin/document/next_version.h"

#define KEYRING_MAX 256

struct keyring {
    struct ed25519_key *keys[KEYRING_MAX];
    size_t count;
};
/* Every *.pem of the folder. ERR_NOT_FOUND: no such folder; ERR_CONFIG: no key is in it; ed25519_key_load's. */
MUST_CHECK int keyring_open(const char *folder, struct keyring *ret, struct err *err);
void keyring_close(struct keyring *k); /* empty is fine */

/* Adds what signatures it can, no more than are needed. note: a text or a note. */
MUST_CHECK int keyring_sign(const struct keyring *k, const struct required_signers *who, struct buf *note,
                            struct err *err);

#endif
