/* user_key: signs with a person's Ed25519 key, which may be in a file, in OpenSSH or in a PKCS#11 token. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_USER_KEY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_USER_KEY_H

#include "common/crypto/ec.h"

struct user_key_source { /* the command-line options; each may be NULL */
    const char *key;
    const char *module, *token, *label, *pin_file;
};

struct user_key {
    uint8_t public[ED25519_PUBLIC_LEN];
    int (*sign)(void *holder, struct bytes text, uint8_t ret[ED25519_SIGNATURE_LEN], struct err *err);
    void (*close)(void *holder);
    void *holder;
};

/* May ask for a passphrase or PIN on the terminal. ERR_USAGE, ERR_CONFIG, ERR_NOT_FOUND, ERR_TOKEN, ERR_IO. */
MUST_CHECK int user_key_open(const struct user_key_source *key_source, struct user_key *ret, struct err *err);
void user_key_close(struct user_key *p); /* a zeroed one is fine */
/* Signs, and verifies the signature against the public key. */
MUST_CHECK int user_key_sign(const struct user_key *p, struct bytes text, uint8_t ret[ED25519_SIGNATURE_LEN],
                             struct err *err);

/* The backends of user_key_open. After an error, *ret must still be closed. */
MUST_CHECK int user_key_open_ssh_public(const char *path, struct user_key *ret,
                                        struct err *err); /* the user's agent signs */
MUST_CHECK int user_key_open_ssh_private(const char *path, struct user_key *ret,
                                         struct err *err); /* a private agent signs */
MUST_CHECK int user_key_open_token(const struct user_key_source *key_source, struct user_key *ret, struct err *err);

#endif
