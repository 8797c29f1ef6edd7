/* remote_key: the callbacks through which a remote signs its login, without knowing what kind of key a person has. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_KEY_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_KEY_H

#include "common/crypto/signature.h"

struct document;

struct user_key {
    struct ed25519_signer signer; /* has the callback that signs */
    void (*close)(void *holder);
    bool is_fido2; /* set by a backend */
};

/* Only `enfilade-admin` has these. A workload never logs in, so no boot image carries ssh-agent's or a token's code. */
struct remote_key_backends {
    int (*open)(const char *key, struct user_key *ret, struct err *err);
    void (*close)(struct user_key *key); /* a zeroed key is fine */
    /* Called before anything is signed under this root, because the root says in which form a card signs. */
    void (*on_root)(const struct document *root);
};

#endif
