/* release_ops: what a release is made of, done inside the token (profiles 1 to 3) or in locked memory (4). */
#ifndef ENFILADE_NODE_TOKEND_RELEASE_OPS_H
#define ENFILADE_NODE_TOKEND_RELEASE_OPS_H

#include "node/tokend/vault.h"

enum use { USE_CBC_DATA, USE_HKDF, USE_UNWRAP, USE_WRAP, USE_ENCRYPT, USE_EXPORT };

struct key_handle { /* a key or a share, in one of the two places; zeroed: none */
    CK_OBJECT_HANDLE object;
    struct secret *secret;
};

struct derivation {
    uint64_t profile;
    enum key key;
    const uint8_t *point, *ctx; /* [EC_POINT_LEN], [HASH_LEN] */
    enum use use;
};

struct release_ops { /* errors as pkcs11_ok */
    int (*derive)(struct vault *v, const struct derivation *d, struct key_handle *ret, struct err *err);
    int (*unwrap)(struct vault *v, struct key_handle key, struct bytes sealed, struct key_handle *ret, struct err *err);
    int (*wrap)(struct vault *v, struct key_handle kek, struct key_handle what, uint8_t *ret, size_t len,
                struct err *err);
    int (*lock)(struct vault *v, struct key_handle tag, struct bytes a, struct bytes node, uint8_t ret[32],
                struct err *err);
    /* The x of the ECDH with a kept key, to be wrapped. */
    int (*agree)(struct vault *v, const struct owner_key *key, const uint8_t *point, struct key_handle *ret,
                 struct err *err);
    void (*drop)(struct vault *v, struct key_handle *h);
};
extern const struct release_ops release_ops_token, release_ops_host;

/* Some modules derive on the host, whatever the template says. ERR_KEYS: a derived key can be read. */
MUST_CHECK int release_ops_token_check(struct vault *v, struct err *err);

#endif
