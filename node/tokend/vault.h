/* vault: the opened token of one worker: module, sessions, key copies, and the ECDH halves kept per neighbour.
 *
 * Single-threaded. Session objects are destroyed on every path; SoftHSM leaks a little for each all the same, which is
 * why a worker leaves after some thousand requests. */
#ifndef ENFILADE_NODE_TOKEND_VAULT_H
#define ENFILADE_NODE_TOKEND_VAULT_H

#include "common/crypto/hash.h"
#include "node/tokend/keys.h"
#include "node/tokend/request.h"

#define VAULT_PEER_MAX 64 /* neighbours whose ECDH half stays in the token; the least recently used one goes */

struct vault {
    struct pkcs11 p;
    struct keys keys;
    struct owner_key owner_keys[KEYS_OWNER_MAX];
    size_t owner_key_count;
    uint64_t stamp; /* softhsm_stamp, from before the folder was copied */
    struct {
        uint8_t point[EC_POINT_LEN];
        CK_OBJECT_HANDLE z; /* 0: free */
        uint64_t used;
    } peer[VAULT_PEER_MAX];
    uint64_t tick;
    bool stuck; /* an object could not be destroyed, or it is not open: the process should end */
};

/* Loads the module, reads the PIN (wiped after the login), logs in, compares all keys, makes the copies. On an error
 * the process is to end. ERR_CONFIG, ERR_NOT_FOUND, ERR_KEYS, ERR_TOKEN. */
MUST_CHECK int vault_open(const struct tokend_config *c, struct vault *ret, struct err *err);
/* Its last steps, for who has logged in otherwise. */
MUST_CHECK int vault_load(struct vault *v, struct err *err);
/* NULL: the token had no such key when it was opened. */
const struct owner_key *vault_owner_key(struct vault *v, enum key_use use, const uint8_t id[HASH_LEN]);

/* Gives an HSM its sessions back, of which it may have few; also after an error. */
void vault_close(const struct tokend_config *c, struct vault *v);
/* Of a session object, or of none. */
void vault_destroy(struct vault *v, CK_OBJECT_HANDLE *o);
/* A session object as t says: the x of the ECDH, or with kdf_data what X9.63 makes of both. ERR_TOKEN. */
MUST_CHECK int vault_ecdh(struct vault *v, enum key key, const uint8_t point[EC_POINT_LEN], struct bytes kdf_data,
                          struct template *t, CK_OBJECT_HANDLE *ret, struct err *err);
/* The same with an owner's key, and no KDF. */
MUST_CHECK int vault_owner_ecdh(struct vault *v, const struct owner_key *key, const uint8_t point[EC_POINT_LEN],
                                struct template *t, CK_OBJECT_HANDLE *ret, struct err *err);
MUST_CHECK int vault_owner_sign(struct vault *v, const struct owner_key *key, const uint8_t digest[HASH_LEN],
                                uint8_t ret_sig[EC_SIGNATURE_LEN], struct err *err);

/* Ed25519 with `log` or `mirror`; with `identity` ECDSA of a hash, as r ‖ s. ERR_TOKEN. */
MUST_CHECK int vault_sign(struct vault *v, enum key key, struct bytes data, uint8_t ret_sig[ED25519_SIGNATURE_LEN],
                          struct err *err);

/* What the canary and request_check need to know of ourselves; views into c and v. */
struct request_self vault_self(const struct vault *v, const struct tokend_config *c);

#endif
