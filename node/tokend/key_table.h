/* key_table: the keys that every node has. */
#ifndef ENFILADE_NODE_TOKEND_KEY_TABLE_H
#define ENFILADE_NODE_TOKEND_KEY_TABLE_H

/* X(name, label, token, usage, mechanism, public key length) */
#define KEY_TABLE(X)                                                                                                   \
    X(IDENTITY, "identity", MAIN, SIGN, CKM_ECDSA, EC_POINT_LEN)                                                       \
    X(KEM, "kem", MAIN, DERIVE, CKM_ECDH1_DERIVE, EC_POINT_LEN)                                                        \
    X(SEAL, "seal", MAIN, DERIVE, CKM_ECDH1_DERIVE, EC_POINT_LEN)                                                      \
    X(PEER, "peer", MAIN, DERIVE, CKM_ECDH1_DERIVE, EC_POINT_LEN)                                                      \
    X(LOG, "log", LOG, SIGN, CKM_EDDSA, ED25519_PUBLIC_LEN)                                                            \
    X(MIRROR, "mirror", LOG, SIGN, CKM_EDDSA, ED25519_PUBLIC_LEN)
enum key {
#define KEY_ENUM(name, label, token, usage, mechanism, len) KEY_##name,
    KEY_TABLE(KEY_ENUM)
#undef KEY_ENUM
        KEY_COUNT,
    KEY_NEXT_KEM = KEY_COUNT, /* these exist only during a rotation */
    KEY_NEXT_SEAL,
    KEY_NEXT_PEER,
    KEY_PLACES
};

#endif
