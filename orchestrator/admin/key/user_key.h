/* user_key: signs with a person's Ed25519 key, which may be in a file, in OpenSSH or in a PKCS#11 token. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_KEY_USER_KEY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_KEY_USER_KEY_H

#include "orchestrator/client/remote/remote_key.h"

/* For the `.notes` of a command that takes a KEY. */
#define USER_KEY_HELP                                                                                                  \
    "A KEY is an Ed25519 key in a PEM or OpenSSH file, with or without a passphrase, which may be the file of a "      \
    "FIDO2 key; an SSH public key file whose key is in ssh-agent; or a key in a token, as in "                         \
    "pkcs11:token=LABEL;object=LABEL?module-path=LIBRARY."

struct user_key_source { /* the command-line options; each may be NULL */
    const char *key;
    const char *module, *token, *label, *pin_file;
};

/* Opens a KEY. It may ask for a passphrase or PIN on the terminal. ERR_USAGE, ERR_CONFIG, ERR_NOT_FOUND, ERR_TOKEN,
 * ERR_IO. Keys that are open at the same time must be closed in reverse order, because they may share a module. */
MUST_CHECK int user_key_open(const char *key, struct user_key *ret, struct err *err);
/* The same, but the key is shared: until it is closed, user_key_open returns it for the same KEY, and does not ask for
 * the passphrase again. */
MUST_CHECK int user_key_open_shared(const char *key, struct user_key *ret, struct err *err);
/* The same for the commands that also have --module and its options. */
MUST_CHECK int user_key_open_source(const struct user_key_source *source, struct user_key *ret, struct err *err);
void user_key_close(struct user_key *p); /* a zeroed one is fine */
/* Signs in the form that the key needs (hardware_key.h). */
MUST_CHECK int user_key_sign(const struct user_key *p, struct bytes text, struct signature *ret, struct err *err);

/* Asks twice for the passphrase of a new file. ERR_USAGE. */
MUST_CHECK int user_key_new_passphrase(const char *path, struct secret **ret, struct err *err);
/* Asks twice for a new passphrase, and writes the key to a new file, encrypted. ERR_USAGE, ERR_CONFIG, ERR_IO. */
MUST_CHECK int user_key_save_encrypted(const struct ed25519_key *key, const char *path, struct err *err);

/* The backends of user_key_open. After an error, *ret must still be closed. */
MUST_CHECK int user_key_open_pem(const char *path, struct user_key *ret, struct err *err);
/* The user's ssh-agent signs. */
MUST_CHECK int user_key_open_ssh_public(const char *path, struct user_key *ret, struct err *err);
/* A private ssh-agent signs. */
MUST_CHECK int user_key_open_ssh_private(const char *path, struct user_key *ret, struct err *err);
MUST_CHECK int user_key_open_uri(const char *uri, struct user_key *ret, struct err *err);
MUST_CHECK int user_key_open_module(const struct user_key_source *source, struct user_key *ret, struct err *err);

#endif
