/* keys: creates a node's six keys, verifies them in the token, and makes session copies.
 *
 * Every usage attribute of a private key is set when the key is generated, and verified at every start unless the
 * configuration waives it (waiver.h). With SoftHSM, tokend uses session copies because they are faster. Their originals
 * stay MODIFIABLE, because SoftHSM copies no other keys. */
#ifndef ENFILADE_NODE_TOKEND_KEYS_H
#define ENFILADE_NODE_TOKEND_KEYS_H

#include "common/crypto/ec.h"
#include "common/crypto/key_type.h"
#include "common/walk/context.h"
#include "node/tokend/key_table.h"
#include "node/tokend/pkcs11.h"

/* The keys kem, seal and peer form a set. Sets are numbered from 1, and from the second on the labels end in that
 * number: "seal-2". A token holds one complete set, or two consecutive ones during a rotation. An incomplete set is
 * left by an interrupted command, and is not loaded. */
struct keys {
    CK_OBJECT_HANDLE private[KEY_PLACES];
    bool is_copy[KEY_PLACES];
    uint8_t public[KEY_PLACES][EC_POINT_LEN]; /* points; Ed25519 keys take the first 32 bytes */
    const char *prefix;                       /* of their labels */
    unsigned set;                             /* the number of the older set */
    bool has_next;
};

/* Returns the counterpart of KEY_KEM, KEY_SEAL or KEY_PEER in the next set. */
enum key keys_next(enum key key);
/* The same, but `key` itself if there is no next set. */
enum key keys_newest(const struct keys *k, enum key key);
/* Forgets the older of two sets, without changing the token. */
void keys_promote(struct keys *k);

struct bytes keys_public(const struct keys *k, enum key key);
struct bytes keys_next_public(const struct keys *k); /* the next kem, seal and peer, concatenated; or empty */
bool keys_are_session_copies(const struct keys *k);  /* all of them */

/* Generates the missing keys. The sessions must be open for writing. Errors: ERR_KEYS, ERR_TOKEN. */
MUST_CHECK int keys_create(struct pkcs11 *p, struct err *err);

/* Sets only k->set and k->has_next. keys_load does that too, but can run only once after a login. ERR_TOKEN. */
MUST_CHECK int keys_find_sets(const struct pkcs11 *p, struct keys *k, struct err *err);
/* Both take the number of a set and open sessions as for keys_create. They continue an interrupted call, and set
 * *has_changed before they touch the token. keys_set_create also fails with ERR_USAGE while the set two before it has
 * keys left. */
MUST_CHECK int keys_set_create(struct pkcs11 *p, unsigned set, bool *has_changed, struct err *err);
MUST_CHECK int keys_set_destroy(struct pkcs11 *p, unsigned set, bool *has_changed, struct err *err);

/* Replacing a key takes two steps, so that the new key can be tested while the old one still exists. Both keys have
 * the same label and differ in CKA_ID. Sessions and errors are as for keys_create. */
struct successor {
    enum key key;
    uint8_t id[2];
};
/* Generates the successor of s->key, verifies its attributes and puts it into k. */
MUST_CHECK int keys_successor_create(struct pkcs11 *p, struct successor *s, struct keys *k, struct err *err);
/* As keys_load, with the successor in place of the other keys that have its label. s may be NULL. */
MUST_CHECK int keys_load_with(struct pkcs11 *p, const struct successor *s, struct keys *ret, struct err *err);
/* Removes all other keys with its label if it works, and otherwise the successor itself. */
MUST_CHECK int keys_successor_finish(struct pkcs11 *p, const struct successor *s, bool works, struct err *err);
/* Destroys the key first and generates another. Only for a copy of the token that is discarded after an error. */
MUST_CHECK int keys_overwrite(struct pkcs11 *p, enum key key, struct err *err);

/* Appends the label of each stored private or secret key that belongs to this node, as a line that begins with
 * `prefix`. ERR_TOKEN. */
MUST_CHECK int keys_list(struct pkcs11 *p, enum pkcs11_token token, const char *prefix, struct buf *out,
                         struct err *err);
/* Searches the token for the private half of a key that belongs to no set. ERR_TOKEN. */
MUST_CHECK int keys_exists(const struct pkcs11 *p, enum key key, bool *ret, struct err *err);

/* Returns ERR_KEYS if a token has private or secret keys that are not this node's, unless OTHER_KEYS is waived. */
MUST_CHECK int keys_check_no_foreign(struct pkcs11 *p, struct err *err);
/* Calls keys_check_no_foreign, verifies every attribute of every key, and reads the public keys. It then makes the
 * session copies and verifies those too. Errors: ERR_TOKEN; ERR_KEYS, whose message names the key, the attribute and
 * the waiver that `accept` would need. */
MUST_CHECK int keys_load(struct pkcs11 *p, struct keys *ret, struct err *err);
/* Finds only the private key `identity`, and verifies nothing. ERR_KEYS, ERR_TOKEN. */
MUST_CHECK int keys_find_identity(struct pkcs11 *p, struct keys *k, struct err *err);
/* Returns true if the handle still has the key's label. A module that has reconnected may have given the handle to
 * another key. */
bool keys_confirm(struct pkcs11 *p, const struct keys *k, enum key key);

/* ---- Owners' keys (owner_key.h), which are not in KEY_TABLE. Their labels begin with this prefix. */
#define KEYS_OWNER_PREFIX "enf-kept-"
#define KEYS_OWNER_MAX 256
#define KEYS_RULES_MAX 2 /* of one key: one, or two while it is being changed */

struct owner_key {
    enum key_use use;
    enum key_type type;   /* part of the label, except P-256 */
    bool is_imported;     /* part of the label too */
    uint8_t id[HASH_LEN]; /* CKA_ID */
    CK_OBJECT_HANDLE private;
    bool is_copy;
    uint8_t public[KEY_TYPE_PUBLIC_MAX];
    uint8_t rules[KEYS_RULES_MAX][HASH_LEN]; /* context_key_weakest; a walk must meet all of them */
    size_t rule_count;
};

/* Lists the use, type, id and rules of each owner's key in the token. Returns ERR_KEYS if there are too many, or if a
 * key does not match its label. */
MUST_CHECK int keys_owner_list(struct pkcs11 *p, struct owner_key ret[KEYS_OWNER_MAX], size_t *ret_count,
                               struct err *err);
/* Generates a key with k's use, type and id. Its attributes, and the errors, are those of `identity` or `kem`. */
MUST_CHECK int keys_owner_create(struct pkcs11 *p, const struct owner_key *k, struct err *err);
struct key_import;
MUST_CHECK int keys_owner_import(struct pkcs11 *p, const struct owner_key *k, const struct key_import *from,
                                 struct err *err);
MUST_CHECK int keys_owner_remove(struct pkcs11 *p, const struct owner_key *k, struct err *err); /* of any type */
MUST_CHECK int keys_owner_load(struct pkcs11 *p, struct owner_key *k, struct err *err);         /* fills in the rest */
MUST_CHECK int keys_owner_read_public(struct pkcs11 *p, struct owner_key *k, struct err *err);
void keys_owner_fingerprint(const struct owner_key *k, uint8_t ret[HASH_LEN]); /* It needs the public key. */
/* Searches the token for a key of this use, type and id. */
MUST_CHECK int keys_owner_exists(struct pkcs11 *p, const struct owner_key *k, bool *ret, struct err *err);
bool keys_owner_confirm(struct pkcs11 *p, const struct owner_key *k);

/* A rule names the weakest template of an owner's key. It is stored as a key pair that is never used: the label names
 * the owner's key, and CKA_ID is the rule. So no attribute has to change, and the rule is backed up and replicated like
 * the key. Errors: ERR_KEYS (too many rules), ERR_TOKEN. */
MUST_CHECK int keys_rules_read(struct pkcs11 *p, struct owner_key *k, struct err *err);
MUST_CHECK int keys_rule_create(struct pkcs11 *p, const struct owner_key *k, const uint8_t rule[HASH_LEN],
                                struct err *err);
MUST_CHECK int keys_rule_remove(struct pkcs11 *p, const struct owner_key *k, const uint8_t rule[HASH_LEN],
                                struct err *err);

/* Trial keys for probe. They have another label, but are created and verified like the real keys, with the same
 * errors. */
#define KEYS_TRIAL "enfilade-probe-"
MUST_CHECK int keys_trial_create(struct pkcs11 *p, enum key key, bool is_stored, struct err *err);
MUST_CHECK int keys_trial_load(struct pkcs11 *p, enum key key, struct keys *k, struct err *err);
/* Replaces a trial key by an imported one, and loads that. */
MUST_CHECK int keys_trial_import(struct pkcs11 *p, enum key key, const struct key_import *from, bool is_stored,
                                 struct keys *k, struct err *err);
MUST_CHECK int keys_trial_remove_all(struct pkcs11 *p, struct err *err);

#endif
