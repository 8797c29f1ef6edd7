/* pen: an approver's Ed25519 key, wherever it is: in a file, with OpenSSH, in a PKCS#11 token. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_PEN_H
#define ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_PEN_H

#include "common/crypto/ec.h"

struct pen_place { /* as the options name it; each may be NULL */
    const char *key;
    const char *module, *token, *label, *pin_file;
};

struct pen {
    uint8_t public[ED25519_PUBLIC_LEN];
    int (*sign)(void *holder, struct bytes text, uint8_t ret[ED25519_SIGNATURE_LEN], struct err *err);
    void (*close)(void *holder);
    void *holder;
};

/* May ask for a passphrase or PIN on the terminal. ERR_USAGE, ERR_CONFIG, ERR_NOT_FOUND, ERR_TOKEN, ERR_IO. */
MUST_CHECK int pen_open(const struct pen_place *place, struct pen *ret, struct err *err);
void pen_close(struct pen *p); /* a zeroed one is fine */
/* The signature is verified. */
MUST_CHECK int pen_sign(const struct pen *p, struct bytes text, uint8_t ret[ED25519_SIGNATURE_LEN], struct err *err);

/* pen_open's; after an error *ret is still to be closed. */
MUST_CHECK int pen_ssh_public(const char *path, struct pen *ret, struct err *err);  /* the user's agent signs */
MUST_CHECK int pen_ssh_private(const char *path, struct pen *ret, struct err *err); /* an agent of our own does */
MUST_CHECK int pen_token(const struct pen_place *place, struct pen *ret, struct err *err);

#endif
