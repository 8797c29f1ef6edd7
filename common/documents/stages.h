/* stages: the structs of the three documents that have stages: policy, envelope and chain. */
#ifndef ENFILADE_DOCUMENTS_STAGES_H
#define ENFILADE_DOCUMENTS_STAGES_H

#include "common/crypto/sign_scheme.h"
#include "common/documents/signed_lines.h"
#include "common/factors/factor.h"
#include "common/walk/committee.h"

#define TEMPLATES_MAX 8
#define STAGES_ALL_MAX 32 /* of all templates together */
#define WRAPPED_DEK_LEN 40
#define POLICY_HSM_ROOTS_MAX 8
#define RECOVERY_KEYS_MAX 16
#define RECOVERY_SEALED_LEN 40
#define RECOVERY_WINDOW_DEFAULT_MS (UINT64_C(30) * 86400000u)
#define BRIDGE_KEY_ID_LEN 19

/* ---- policy: what must hold at which stage */

enum shares_place { SHARES_ANYWHERE, SHARES_IN_TOKEN };
enum hsm_keys { HSM_KEYS_ANY, HSM_KEYS_ATTESTED };
enum trait { TRAIT_REGION, TRAIT_OPERATOR, TRAIT_VENDOR, TRAIT_COUNT }; /* the properties of a node */
enum stage_order { ORDER_AT_ONCE, ORDER_IN_TURN };                      /* how a stage's members are asked */

struct policy_stage {
    name_text name;
    unsigned need;                            /* the minimum `need` of an envelope */
    name_text *regions, *operators, *vendors; /* the allowed values; empty: any */
    size_t region_count, operator_count, vendor_count;
    /* The minimum number of distinct values among any `need` listed members; 0: no minimum. */
    unsigned min_regions, min_operators, min_vendors;
    enum audit_level audit;
    enum shares_place shares; /* set by the stage or by the whole policy */
    enum hsm_keys hsm_keys;   /* likewise */
    enum stage_order order;
    struct factor factors;
};

struct policy_apart { /* no member of one stage shares this trait with a member of the other */
    size_t stage[2];  /* in the template, from 0 */
    enum trait by;
};

/* One alternative list of stages. A policy with the key `stages` has one template, whose name is "". */
struct policy_template {
    name_text name;
    struct policy_stage *stages; /* a slice of the policy's stages, in walk order */
    size_t stage_count;
    unsigned distinct; /* bits 1 << trait: no two members of a walk share it */
    struct policy_apart *apart;
    size_t apart_count;
};

struct policy_class { /* a sensitivity class */
    name_text name;
    unsigned templates; /* bits 1 << index: those that it may use */
};

enum quote_scope { QUOTES_UNSET, QUOTES_PER_STAGE, QUOTES_PER_WALK }; /* what one quote may cover; unset is per stage */

enum post_quantum {
    POST_QUANTUM_UNSET,
    POST_QUANTUM_TRANSITION, /* new envelopes and all walks are hybrid; earlier classical envelopes still open */
    POST_QUANTUM_REQUIRED,   /* only hybrid envelopes open */
};

struct policy_repair {
    bool is_allowed;
    name_text *operators; /* those whose nodes may become successors; empty: any */
    size_t operator_count;
    uint64_t wait_ms; /* between an operator's consent and a repair */
};

struct recovery_key {
    name_text name; /* of its holder */
    uint8_t point[EC_POINT_LEN];
    struct bytes mlkem; /* its ML-KEM public key, or empty */
};

struct policy_recovery { /* any `need` of these keys open an envelope without the nodes (recovery.h) */
    unsigned need;
    struct recovery_key *keys;
    size_t count; /* 0: no recovery */
};

struct policy {
    name_text name;
    name_text *operations;
    size_t operation_count;

    struct note_key *owners;
    size_t owner_count;
    bool *owner_signed;        /* for each owner: that very key has signed this version */
    bool *owner_objects;       /* for each owner: has objected to repairs under this version (objection.h) */
    struct team_line *holders; /* the grants of the owners' holders who have signed this version (policy_owners.h) */
    size_t holder_count;

    struct policy_repair repair;
    struct policy_recovery recovery;
    uint64_t recovery_window_ms; /* how long nodes keep a version after its owner has removed it */
    uint64_t chain_lifetime_ms;  /* how far in the future a chain's not_after may be */

    struct policy_stage *stages; /* of all templates, one after the other */
    size_t stage_count;
    struct policy_template *templates; /* weakest first; at least one */
    size_t template_count;
    struct policy_class *classes;
    size_t class_count;
    struct approver_set *approver_sets;
    size_t approver_set_count;

    enum quote_scope quotes;
    enum post_quantum post_quantum;
    struct bytes hsm_roots; /* the SHA-256 of each root of key attestations, besides the vendors' own */
};

/* ---- envelope: one sealed secret */

struct envelope_member {
    unsigned slot; /* Shamir x, 1..16 */
    name_text node;
    uint64_t profile;
    uint8_t seal[EC_POINT_LEN]; /* the node's seal key when it was sealed */
    uint8_t point[EC_POINT_LEN], sealed[SEALED_LEN], commitment[HASH_LEN];
    struct bytes mlkem_ciphertext; /* empty unless the share is sealed to an ML-KEM key as well */
    /* Only a repair record sets the following (repair.h). */
    unsigned commitment_slot; /* if not 0, the commitment is computed with this slot, whose share was copied */
    bool is_unverified;       /* the commitment is the successor's own, and no walk has confirmed the share yet */
};

struct measurement_pin { /* only a workload with this measurement gets the stage's shares */
    struct pin_value *values;
    size_t count;           /* 0: none */
    uint8_t hash[HASH_LEN]; /* context_pin */
};

struct envelope_stage {
    name_text name;
    unsigned need;
    struct envelope_member *members;
    size_t count;
    struct measurement_pin pin;
};

/* The shares for one template. Each sharing has its own stage secrets, so shares from two sharings cannot be
 * combined. */
struct envelope_sharing {
    name_text template;            /* "" under a policy with `stages` */
    struct envelope_stage *stages; /* a slice of the envelope's stages */
    size_t stage_count;
    uint8_t wrapped[WRAPPED_DEK_LEN]; /* with a template: the data key, wrapped under the key from these stages */
};

struct envelope_key { /* in the tokens of the last stage's members */
    enum key_use use; /* KEY_USE_NONE: the envelope has none */
    enum key_type type;
    uint8_t public[KEY_TYPE_PUBLIC_MAX];
    bool is_imported; /* as its operator has said; no decision depends on it */
};

#define SECRET_NAME_MAX 128u

struct envelope_repairs { /* the records in the note, valid or not (repair_record.h) */
    struct repair_record *records;
    size_t count;
    uint8_t digest[HASH_LEN];  /* of the records, in any order; zero if there are none */
    uint8_t subject[HASH_LEN]; /* names the envelope in records; all renewals of one generation have the same */
    const char *signer;        /* the name in the signer's signature line; NULL unless it was verified */
};

struct recovery_share {
    name_text name;
    uint8_t key[EC_POINT_LEN]; /* the recovery key */
    uint8_t point[EC_POINT_LEN], sealed[RECOVERY_SEALED_LEN], commitment[HASH_LEN];
    struct bytes mlkem_ciphertext; /* empty unless the envelope is hybrid */
};

struct envelope_recovery { /* Shamir shares of the data key (recovery.h) */
    unsigned need;
    struct recovery_share *shares;
    size_t count;
};

struct envelope {
    uint8_t id[ENVELOPE_ID_LEN];
    uint64_t generation;
    uint64_t origin; /* the generation in which its value was stored; lower after a reseal (secret_state.h) */
    name_text operation, policy_name;
    uint8_t policy_hash[HASH_LEN];
    uint8_t owner[ED25519_PUBLIC_LEN]; /* it has signed, or a member of its team (document.signed_by) */

    uint8_t dek_commitment[HASH_LEN];
    uint8_t payload_hash[HASH_LEN];
    uint64_t payload_len;          /* of the sealed payload */
    struct bytes payload;          /* inline when small, else empty */
    struct envelope_stage *stages; /* of all sharings, one after the other */
    size_t stage_count;
    struct envelope_sharing *sharings; /* weakest first; at least one */
    size_t sharing_count;

    struct envelope_key key;
    struct envelope_recovery recovery;
    struct envelope_repairs repairs;

    bool is_bound;         /* its shares open only under their own operation and template */
    bool has_shared_salts; /* each stage's salts are split into shares, like its secret */
    bool is_hybrid;        /* every member has an ML-KEM ciphertext; otherwise none has */
    bool was_classical;    /* hybrid, but an earlier classical envelope has the same value */

    char secret_name[SECRET_NAME_MAX + 1];  /* from which the id is derived (secret_name.h), or "" */
    char bridge_key[BRIDGE_KEY_ID_LEN + 1]; /* the id of the bridge's key in the value (secret_kind.h), or "" */
};

/* ---- chain: the nodes to visit, stage by stage; it is not signed */

struct chain_member {
    unsigned slot;
    name_text node;
};

struct chain_stage {
    name_text name;
    unsigned need;
    struct chain_member *members; /* in order of preference */
    size_t count;
};

enum chain_lineup {
    LINEUP_ANY,    /* any `need` of each stage's members satisfy the policy */
    LINEUP_JUDGED, /* not every choice is valid: each node checks the one that the links show */
};

struct chain_input {  /* for the envelope's key */
    enum key_use use; /* KEY_USE_NONE: the chain only opens the envelope */
    enum sign_scheme scheme;
    uint8_t digest[SIGN_DIGEST_MAX]; /* to sign; for EdDSA, the SHA-256 of the message */
    size_t digest_len;
    struct bytes message;        /* to sign with EdDSA; else empty */
    uint8_t point[EC_POINT_LEN]; /* to decrypt: the sender's public key */
};

/* Returns what the key signs. */
static inline struct bytes chain_input_data(const struct chain_input *input)
{
    return input->scheme == SIGN_SCHEME_EDDSA ? input->message : BYTES(input->digest, input->digest_len);
}

struct chain {
    name_text operation;
    uint8_t policy_hash[HASH_LEN], envelope_hash[HASH_LEN];
    uint8_t (*other_hashes)[HASH_LEN]; /* of further envelopes that the same walk opens */
    size_t other_count;
    name_text template, class; /* "": none */
    enum chain_lineup lineup;
    struct chain_input input;
    struct chain_stage *stages;
    size_t stage_count;
};

static inline size_t chain_envelope_count(const struct chain *c)
{
    return 1 + c->other_count;
}

/* Positions count from 0. */
static inline const uint8_t *chain_envelope_hash(const struct chain *c, size_t position)
{
    return position == 0 ? c->envelope_hash : c->other_hashes[position - 1];
}

/* These return NULL if there is none with that name. */
const struct policy_template *policy_template(const struct policy *p, const char *name);
const struct policy_class *policy_class(const struct policy *p, const char *name);
const struct envelope_sharing *envelope_sharing(const struct envelope *e, const char *template);

/* The chain must have passed chain_check. Stages count from 1. */
const struct envelope_stage *envelope_stage_of(const struct envelope *e, const struct chain *c, uint64_t stage);
const char *envelope_template_of(const struct envelope *e, size_t stage); /* index in e->stages; "": none */
struct bytes envelope_pin_hash(const struct envelope_stage *s);           /* empty: it has no pin */
bool envelope_has_member(const struct envelope *e, const char *node);     /* in any stage */

/* Returns whether the owner alone could open the secret under a weaker template of p than it was sealed for. */
bool envelope_is_exposed(const struct envelope *e, const struct policy *p);
const char *trait_name(enum trait trait); /* "region" */

#endif
