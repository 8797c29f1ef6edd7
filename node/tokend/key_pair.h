/* key_pair: finds, creates, verifies and removes one key pair in a token. Only keys.c and keys_owner.c use it. */
#ifndef ENFILADE_NODE_TOKEND_KEY_PAIR_H
#define ENFILADE_NODE_TOKEND_KEY_PAIR_H

#include "common/crypto/key_type.h"
#include "node/tokend/key_table.h"
#include "node/tokend/objects.h"

#define KEY_PAIR_LABEL_MAX 64
#define KEY_PAIR_SHARED_MAX 4096 /* private keys in a token that has other users too */
#define KEY_PAIR_ID_FIRST 0xef   /* the second byte of CKA_ID; small ids are often taken */

enum key_usage { USAGE_SIGN, USAGE_DERIVE };

struct key_row { /* a row of KEY_TABLE */
    const char *label;
    enum pkcs11_token token;
    enum key_usage usage;
    CK_MECHANISM_TYPE mechanism;
    size_t public_len;
};
extern const struct key_row key_rows[KEY_COUNT];

struct key_pair { /* one key, where it lives */
    const struct key_row *row;
    const struct partition *token;
    enum key_type type;
    CK_MECHANISM_TYPE mechanism; /* not for RSA, which has rsa_mechanisms */
    char label[KEY_PAIR_LABEL_MAX];
    struct bytes id;  /* of an owner's key or a successor; else empty */
    unsigned set;     /* 0 or 1: the label has no number */
    bool is_imported; /* so it has been outside the token */
};

struct unmet_rules { /* the rules that keys break and `accept` could name */
    unsigned set;
    struct err first;
};

struct key_pair key_pair_of(const struct pkcs11 *p, size_t key, const char *prefix);
bool key_pair_label_begins(const struct value *label, const char *prefix);

/* Finds up to two objects of this class. key_pair_find returns ERR_KEYS unless there is exactly one. */
MUST_CHECK int key_pair_find_half(const struct key_pair *k, CK_OBJECT_CLASS class, CK_OBJECT_HANDLE ret[2],
                                  CK_ULONG *ret_count, struct err *err);
MUST_CHECK int key_pair_find(const struct key_pair *k, CK_OBJECT_CLASS class, CK_OBJECT_HANDLE *ret, struct err *err);

/* May reload the module, so the caller must not keep handles. */
MUST_CHECK int key_pair_create(struct pkcs11 *p, const struct key_pair *k, bool is_stored, struct err *err);
struct key_import;
MUST_CHECK int key_pair_import(const struct key_pair *k, const struct key_import *from, bool is_stored,
                               struct err *err);
MUST_CHECK int key_pair_destroy_half(const struct key_pair *k, CK_OBJECT_HANDLE o, struct err *err);
MUST_CHECK int key_pair_remove_half(const struct key_pair *k, CK_OBJECT_CLASS class, struct err *err);
MUST_CHECK int key_pair_remove(const struct key_pair *k, struct err *err);

MUST_CHECK int key_pair_read_public(const struct key_pair *k, uint8_t *ret, struct err *err);
/* Verifies the attributes, reads the public key, and makes a session copy where the token can. A broken rule that the
 * configuration could accept is added to `unmet`, so that key_pair_refuse_unmet can name all of them at once. */
MUST_CHECK int key_pair_load(const struct key_pair *k, CK_OBJECT_HANDLE *ret, bool *ret_is_copy, uint8_t *ret_public,
                             struct unmet_rules *unmet, struct err *err);
MUST_CHECK int key_pair_refuse_unmet(const struct unmet_rules *unmet, enum pkcs11_token token, struct err *err);
const char *key_pair_accept_field(enum pkcs11_token token); /* the key of tokend.yaml that accepts such rules */

#endif
