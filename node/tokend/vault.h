/* vault: the opened token of one worker: module, sessions, key copies, and the ECDH halves kept per neighbour.
 *
 * Single-threaded. Session objects are destroyed on every path; SoftHSM leaks a little for each all the same, which is
 * why a worker leaves after some thousand requests.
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

#define VAULT_GARBAGE_MAX 16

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
    bool skips_cache;       /* the neighbours are the canary's */
    bool defers_destroying; /* until vault_sweep_one */
    CK_OBJECT_HANDLE garbage[VAULT_GARBAGE_MAX];
    size_t garbage_count;
    unsigned unconfirmed; /* a bit for each enum key that was used since vault_confirm */
    bool is_stale;        /* a handle referred to another object: the process must end */
    bool stuck;           /* an object could not be destroyed, or it is not open: the process should end */
};

/* Loads the module, reads the PIN (wiped after the login), logs in, compares all keys, makes the copies. On an error
 * the process is to end. ERR_CONFIG, ERR_NOT_FOUND, ERR_KEYS, ERR_TOKEN. */
MUST_CHECK int vault_open(const struct tokend_config *c, struct vault *ret, struct err *err);
/* Its last steps, for who has logged in otherwise. */
MUST_CHECK int vault_load(struct vault *v, struct err *err);
/* A number that changes whenever `enfilade-tokend key` has changed the token. ERR_IO, ERR_CONFIG. */
MUST_CHECK int vault_stamp(const struct tokend_config *c, uint64_t *ret, struct err *err);
void vault_change_stamp(const struct tokend_config *c);
/* NULL: the token had no such key when it was opened. */
const struct owner_key *vault_owner_key(struct vault *v, enum key_use use, const uint8_t id[HASH_LEN]);

/* Gives an HSM its sessions back, of which it may have few; also after an error. */
void vault_close(const struct tokend_config *c, struct vault *v);
/* Of a session object, or of none. */
void vault_destroy(struct vault *v, CK_OBJECT_HANDLE *o);
/* Destroys one of the objects whose destruction was deferred. Returns false if there was none. */
bool vault_sweep_one(struct vault *v);
/* Call it before the results of vault_ecdh or of the cache leave the process. ERR_TOKEN, and is_stale is set. */
MUST_CHECK int vault_confirm(struct vault *v, struct err *err);
MUST_CHECK int vault_owner_confirm(struct vault *v, const struct owner_key *key, struct err *err);

/* `key` is KEY_KEM, KEY_SEAL or KEY_PEER. Returns that key or its counterpart in the next set, whichever has this
 * public point, and `key` itself if the point is empty. ERR_KEYS: the token has no such key. */
MUST_CHECK int vault_find_key(const struct vault *v, enum key key, struct bytes point, enum key *ret, struct err *err);

/* A session object as t says: the x of the ECDH, or with kdf_data what X9.63 makes of both. ERR_TOKEN. */
MUST_CHECK int vault_ecdh(struct vault *v, enum key key, const uint8_t point[EC_POINT_LEN], struct bytes kdf_data,
                          struct template *t, CK_OBJECT_HANDLE *ret, struct err *err);
/* The same with an owner's key, and no KDF. */
MUST_CHECK int vault_owner_ecdh(struct vault *v, const struct owner_key *key, const uint8_t point[EC_POINT_LEN],
                                struct template *t, CK_OBJECT_HANDLE *ret, struct err *err);

/* Ed25519 with `log` or `mirror`. With `identity` ECDSA of a hash, as r ‖ s, which the caller must verify. ERR_TOKEN;
 * ERR_KEYS if the signature is not that of the key. */
MUST_CHECK int vault_sign(struct vault *v, enum key key, struct bytes data, uint8_t ret_sig[ED25519_SIGNATURE_LEN],
                          struct err *err);

/* What the canary and request_check need to know of ourselves; views into c and v. */
struct request_self vault_self(const struct vault *v, const struct tokend_config *c);

#endif
