/* context: who hashes what. Every hash of the protocol that has more than one field is made here, at both ends.
 *
 * Fields follow TH's rules: integers u64be, names and ids their UTF-8 bytes, hashes and keys raw, points 65 bytes.
 * Stages and slots count from 1. What they are for: proto/PROTOCOL.md. */
#ifndef ENFILADE_WALK_CONTEXT_H
#define ENFILADE_WALK_CONTEXT_H

#include "common/crypto/ec.h"
#include "common/crypto/hash.h"

#define STAGE_MAX 15
#define SLOT_MAX 16
#define CHAIN_ENVELOPES_MAX 32 /* that one walk opens */
#define ENVELOPE_ID_LEN 16
#define WALK_ID_LEN 16
#define BIND_LEN 64
#define NONCE_LEN 32
#define NONCE_TTL_MS 30000u /* evidence must reach the node within this time after its nonce was issued */
#define BINDINGS_MAX 32     /* that share one quote */
#define SHARE_LEN 32
#define SALT_LEN 32
#define SEALED_LEN 72      /* AES-KW of share ‖ salt */
#define WRAPPED_TAG_LEN 40 /* AES-KW of a 32 byte tag */
#define EXPORTER_LABEL "EXPERIMENTAL-enfilade-v1"

/* eid = SHA-256(SPKI(E)): ec_point_spki_hash(E) */

/* TH("sid", network, eid, client key SPKI hash, client nonce, ch) */
struct sid_fields {
    struct bytes network;
    uint8_t eid[HASH_LEN];
    uint8_t client_key_hash[HASH_LEN]; /* SHA-256 of the SPKI of the client certificate's key */
    uint8_t client_nonce[NONCE_LEN];
    uint8_t chain_hash[HASH_LEN]; /* SHA-256 of the chain text */
};
void context_sid(const struct sid_fields *f, uint8_t ret[HASH_LEN]);

/* first 16 bytes of TH("walk", sid): names a walk in ledgers without naming its session */
void context_walk_id(const uint8_t sid[HASH_LEN], uint8_t ret[WALK_ID_LEN]);
/* Each secret of a walk has its own id in the ledgers: the walk's, with the envelope's position in the chain (from 0)
 * XORed into the last byte. */
void context_secret_walk_id(const uint8_t sid[HASH_LEN], size_t position, uint8_t ret[WALK_ID_LEN]);
bool context_is_same_walk(const uint8_t a[WALK_ID_LEN], const uint8_t b[WALK_ID_LEN]); /* for any of its secrets */

/* TH512("bind", sid, node, SHA-256(kem SPKI), stage, slot, nonce, exporter, SHA-256(client leaf DER),
 *       SHA-256(server leaf SPKI), prevhash) */
struct bind_fields {
    uint8_t sid[HASH_LEN];
    struct bytes node;
    uint8_t kem_hash[HASH_LEN];
    uint64_t stage, slot;
    uint8_t nonce[NONCE_LEN];
    uint8_t exporter[32];
    uint8_t client_leaf_hash[HASH_LEN];
    uint8_t server_key_hash[HASH_LEN];
    uint8_t prevhash[HASH_LEN];
};
void context_bind(const struct bind_fields *f, uint8_t ret[BIND_LEN]);
/* TH512("walk-bind", the same without prevhash): counts only under a policy with `quotes: per_walk` */
void context_walk_bind(const struct bind_fields *f, uint8_t ret[BIND_LEN]);
/* TH512("bindings", each binding): the report data of a shared quote. The length of `list` is a multiple of BIND_LEN.
 */
void context_bindings(struct bytes list, uint8_t ret[BIND_LEN]);
bool context_bindings_have(struct bytes list, const uint8_t bind[BIND_LEN]);

/* Writes how the comment of an approval begins if the chain has further envelopes: with OTHER_SECRETS_WORD, and
 * TH("other-secrets", the id of each, in the chain's order) in hex. Without further envelopes, the text is empty. */
#define OTHER_SECRETS_WORD "secrets "
typedef char other_secrets_text[sizeof(OTHER_SECRETS_WORD) + 2 * (size_t)HASH_LEN];
void context_other_secrets(const uint8_t *const *id, size_t count, other_secrets_text ret);

/* TH("prev", SHA-256(link body) of each link, by stage, then slot); no fields at stage 1. The caller sorts. */
void context_prevhash(const uint8_t (*link_hash)[HASH_LEN], size_t count, uint8_t ret[HASH_LEN]);

/* TH("share", profile, network, owner key, policy name, envelope id, generation, stage, slot);
 * of a stage with a pin TH("pinned-share", the same, pin hash);
 * of a bound envelope TH("template-share", the same, operation, template name or empty, pin hash or empty) */
struct share_fields {
    uint64_t profile;
    struct bytes network;
    uint8_t owner[ED25519_PUBLIC_LEN];
    struct bytes policy_name;
    uint8_t envelope_id[ENVELOPE_ID_LEN];
    uint64_t generation, stage, slot;
    struct bytes pin; /* context_pin's; empty: none */
    bool is_bound;    /* else the next two do not count */
    struct bytes operation, template;
};
void context_share(const struct share_fields *f, uint8_t ret[HASH_LEN]);

/* TH("pin", format, claim, value of each in the envelope's order): the measurement that a stage is sealed to */
#define PIN_VALUES_MAX 80
struct pin_value {
    char format[32], claim[64], value[2 * HASH512_LEN + 1]; /* texts; the value in hex */
};
void context_pin(const struct pin_value *values, size_t count, uint8_t ret[HASH_LEN]);

/* TH("key", network, owner key, policy name, envelope id, "sign" or "decrypt"): the CKA_ID of a key that is used in a
 * token. Of f, no other field counts. */
enum key_use { KEY_USE_NONE, KEY_USE_SIGN, KEY_USE_DECRYPT };
const char *context_use_name(enum key_use use);
void context_key(const struct share_fields *f, enum key_use use, uint8_t ret[HASH_LEN]);
/* TH("key-fingerprint", key id, public key): tells a key from another that was made under the same id */
void context_key_fingerprint(const uint8_t key_id[HASH_LEN], struct bytes public, uint8_t ret[HASH_LEN]);
/* TH("key-weakest", key id, template name): the CKA_ID of the rule that no weaker template may use that key */
void context_key_weakest(const uint8_t key_id[HASH_LEN], struct bytes template, uint8_t ret[HASH_LEN]);

/* TH("commitment", envelope id, generation, stage, slot, share, salt) */
void context_commitment(const uint8_t envelope_id[ENVELOPE_ID_LEN], uint64_t generation, uint64_t stage, uint64_t slot,
                        const uint8_t share[SHARE_LEN], const uint8_t salt[SALT_LEN], uint8_t ret[HASH_LEN]);

/* TH("tag", profile, sid, a, b, SHA-256(link body of a)); a, b are node names */
void context_tag(uint64_t profile, const uint8_t sid[HASH_LEN], struct bytes a, struct bytes b,
                 const uint8_t link_hash[HASH_LEN], uint8_t ret[HASH_LEN]);

/* TH("lock", a, node): the 32 bytes that tag_a encrypts (AES-256-CBC, IV 0, no padding) to make lock_a */
void context_lock(struct bytes a, struct bytes node, uint8_t ret[HASH_LEN]);

/* TH("session", profile, node, SHA-256(kem SPKI), stage, slot, sid, prevhash, lock_1, …) in slot order of the previous
 * stage; secret once there are locks */
struct session_fields {
    uint64_t profile;
    struct bytes node;
    uint8_t kem_hash[HASH_LEN];
    uint64_t stage, slot;
    uint8_t sid[HASH_LEN];
    uint8_t prevhash[HASH_LEN];
    size_t lock_count; /* <= SLOT_MAX */
    uint8_t lock[SLOT_MAX][32];
};
void context_session(const struct session_fields *f, uint8_t ret[HASH_LEN]);
/* TH("signature", ctx_session): for the key that a signature travels under (key_result.h) */
void context_signature(const uint8_t ctx_session[HASH_LEN], uint8_t ret[HASH_LEN]);

/* TH("dek-salt", envelope id, generation) and TH("payload", owner key, envelope id, generation) */
void context_dek_salt(const uint8_t envelope_id[ENVELOPE_ID_LEN], uint64_t generation, uint8_t ret[HASH_LEN]);
void context_payload(const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t envelope_id[ENVELOPE_ID_LEN],
                     uint64_t generation, uint8_t ret[HASH_LEN]);

/* For the ledgers. TH("committee", author, mirror): the rank of a mirror for the author's log (committee.h).
 * TH("overlay", cycle, node): the order of all nodes in one cycle of the overlay.
 * TH("hello", network, node, to, nonce): what a caller signs.
 * TH("frontier", node, size, root): one leaf of a FRONTIER entry's tree (RFC 6962, in order of names). */
void context_committee(struct bytes author, struct bytes mirror, uint8_t ret[HASH_LEN]);
void context_overlay(uint64_t cycle, struct bytes node, uint8_t ret[HASH_LEN]);
void context_hello(struct bytes network, struct bytes node, struct bytes to, const uint8_t nonce[NONCE_LEN],
                   uint8_t ret[HASH_LEN]);
void context_frontier(struct bytes node, uint64_t size, const uint8_t root[HASH_LEN], uint8_t ret[HASH_LEN]);

#endif
