/* vault: one worker's open token, with its module, sessions, key copies and cached ECDH results.
 *
 * It is single-threaded. Session objects are destroyed on every path, but SoftHSM still leaks a little memory for each.
 * A worker is therefore replaced after a few thousand requests.
 *
 * A module that reconnects may give a handle to another key. No result leaves tokend before it is known to come from
 * the right key: signatures are verified, a share unwraps only under `seal`, and vault_confirm reads the labels of the
 * other keys after their last use. Reading them before would miss a reconnection during the call itself. */
#ifndef ENFILADE_NODE_TOKEND_VAULT_H
#define ENFILADE_NODE_TOKEND_VAULT_H

#include "common/crypto/hash.h"
#include "common/crypto/mlkem.h"
#include "node/tokend/keys.h"
#include "node/tokend/peer_cache.h"
#include "node/tokend/request.h"

#define VAULT_GARBAGE_MAX (3 * CHAIN_ENVELOPES_MAX + 16) /* each share leaves up to three objects */

struct vault {
    struct pkcs11 p;
    struct keys keys;
    struct {
        struct secret *seed; /* NULL: the node has no ML-KEM key, or this host cannot use it */
        uint8_t public[MLKEM_PUBLIC_LEN];
    } mlkem;

    struct owner_key owner_keys[KEYS_OWNER_MAX];
    size_t owner_key_count;
    uint64_t stamp; /* vault_stamp, from before the token was opened */

    struct peer_cache peers;
    bool skips_cache; /* the neighbours are the canary's */

    size_t garbage_max; /* how many objects may wait for vault_sweep; 0: each is destroyed at once */
    CK_OBJECT_HANDLE garbage[VAULT_GARBAGE_MAX]; /* the oldest first */
    size_t garbage_count;

    unsigned unconfirmed; /* a bit for each enum key that was used since vault_confirm */
    bool is_stale;        /* a handle referred to another object: the process must end */
    bool stuck;           /* an object could not be destroyed, or it is not open: the process should end */
};

/* Loads the module, logs in, verifies all keys and makes the session copies. The PIN is wiped after the login. After an
 * error the process must end. Errors: ERR_CONFIG, ERR_NOT_FOUND, ERR_KEYS, ERR_TOKEN. */
MUST_CHECK int vault_open(const struct tokend_config *c, struct vault *ret, struct err *err);
/* Performs the steps of vault_open that follow the login, for a caller that has logged in itself. */
MUST_CHECK int vault_load(struct vault *v, struct err *err);

/* A number that changes whenever `enfilade-tokend key` has changed the token. ERR_IO, ERR_CONFIG. */
MUST_CHECK int vault_stamp(const struct tokend_config *c, uint64_t *ret, struct err *err);
void vault_change_stamp(const struct tokend_config *c);
/* Returns NULL if the token had no such key when it was opened. */
const struct owner_key *vault_owner_key(struct vault *v, enum key_use use, const uint8_t id[HASH_LEN]);

/* Closes the sessions, because an HSM may have only a few. Call it after an error too. */
void vault_close(const struct tokend_config *c, struct vault *v);
/* Destroys a session object. *o may be empty. */
void vault_destroy(struct vault *v, CK_OBJECT_HANDLE *o);
/* Destroys up to `count` of the objects whose destruction was deferred. */
void vault_sweep(struct vault *v, size_t count);

/* Call it before a result of vault_ecdh or of the cache leaves the process. If a handle refers to another key, it sets
 * is_stale and returns ERR_TOKEN. */
MUST_CHECK int vault_confirm(struct vault *v, struct err *err);
MUST_CHECK int vault_owner_confirm(struct vault *v, const struct owner_key *key, struct err *err);

/* `key` is KEY_KEM, KEY_SEAL or KEY_PEER. Returns that key or its counterpart in the next set, whichever has this
 * public point, and `key` itself if the point is empty. ERR_KEYS: the token has no such key. */
MUST_CHECK int vault_find_key(const struct vault *v, enum key key, struct bytes point, enum key *ret, struct err *err);

/* Derives a session object with the attributes in t. Its value is the x coordinate of the ECDH or, with kdf_data, the
 * X9.63 KDF of that coordinate and kdf_data. Errors: ERR_TOKEN. */
MUST_CHECK int vault_ecdh(struct vault *v, enum key key, const uint8_t point[EC_POINT_LEN], struct bytes kdf_data,
                          struct template *t, CK_OBJECT_HANDLE *ret, struct err *err);
/* The same with an owner's key, and no KDF. */
MUST_CHECK int vault_owner_ecdh(struct vault *v, const struct owner_key *key, const uint8_t point[EC_POINT_LEN],
                                struct template *t, CK_OBJECT_HANDLE *ret, struct err *err);

/* Signs with Ed25519 for `log` and `mirror`. For `identity` it signs a hash with ECDSA and writes r ‖ s, which the
 * caller must verify. Errors: ERR_TOKEN; ERR_KEYS if the signature does not belong to the key. */
MUST_CHECK int vault_sign(struct vault *v, enum key key, struct bytes data, uint8_t ret_sig[ED25519_SIGNATURE_LEN],
                          struct err *err);

/* Describes this node for the canary and for request_check. The result points into c and v. */
struct request_self vault_self(const struct vault *v, const struct tokend_config *c);

#endif
