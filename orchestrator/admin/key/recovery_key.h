/* recovery_key: creates and opens a recovery key, whose P-256 half is in a file or in a PKCS#11 token.
 *
 * A file has the P-256 key and then the ML-KEM seed (RFC 9935), as PKCS#8 blocks under one passphrase. For a key in a
 * token, or one that was made elsewhere, the seed is in a file of its own. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_KEY_RECOVERY_KEY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_KEY_RECOVERY_KEY_H

#include "common/crypto/recovery_private.h"

struct recovery_key_source {
    const char *key;       /* a file, or a PKCS#11 URI */
    const char *mlkem_key; /* a file with the seed; NULL: in the file `key`, if that has one */
};

struct opened_recovery_key {
    struct recovery_private private;
    void (*close)(void *holder);
};

/* Creates the key and leaves it open. Nothing is overwritten. The key gets an ML-KEM seed if source->mlkem_key is set.
 * A key in a file also gets one if wants_mlkem is set. Errors: ERR_VERSION without ML-KEM, and those of
 * recovery_key_open. */
MUST_CHECK int recovery_key_create(const struct recovery_key_source *source, bool wants_mlkem, bool asks_passphrase,
                                   struct opened_recovery_key *ret, struct err *err);
/* It may ask for a passphrase or PIN on the terminal. ERR_USAGE, ERR_CONFIG, ERR_NOT_FOUND, ERR_TOKEN, ERR_IO. */
MUST_CHECK int recovery_key_open(const struct recovery_key_source *source, struct opened_recovery_key *ret,
                                 struct err *err);
void recovery_key_close(struct opened_recovery_key *k); /* also after an error; a zeroed one is fine */

/* The backend for tokens. */
MUST_CHECK int recovery_key_open_uri(const char *uri, bool generates, struct opened_recovery_key *ret, struct err *err);

#endif
