/* types: the types of documents, and the structs into which document.h parses them.
 *
 * README.md explains how to add a type. */
#ifndef ENFILADE_DOCUMENTS_TYPES_H
#define ENFILADE_DOCUMENTS_TYPES_H

#include "common/documents/stages.h"
#include "common/walk/committee.h"

#define DOCUMENT_MAX (1024u * 1024u) /* bytes of text */
#define CHAIN_MAX (64u * 1024u)

/* Nodes store these numbers, so a new type goes at the end. */
enum document_type {
    DOCUMENT_NONE,
    DOCUMENT_ROOT,
    DOCUMENT_ROSTER,
    DOCUMENT_INVENTORY,
    DOCUMENT_POLICY,
    DOCUMENT_ENVELOPE,
    DOCUMENT_STATUS,
    DOCUMENT_APPROVAL, /* only reserves the name; approval.h parses these notes */
    DOCUMENT_CHAIN,
    DOCUMENT_RECORD,
    DOCUMENT_REMOVAL,
    DOCUMENT_TYPE_COUNT
};

/* Stops the build if an array that is indexed by the type lacks the newest type. */
#define ASSERT_ROW_FOR_EACH_TYPE(table)                                                                                \
    _Static_assert(sizeof(table) / sizeof((table)[0]) == DOCUMENT_TYPE_COUNT, #table " lacks a type of document")

enum role { ROLE_ROOT, ROLE_ROSTER, ROLE_INVENTORY, ROLE_POLICY, ROLE_STATUS, ROLE_COUNT };

/* The facts about one type. A row without `role` needs the root role, and a flag that is left out grants nothing. The
 * test unit.document_types rejects a row that lacks another member that its type needs. */
struct document_type_info {
    const char *name;        /* as in the first line, "enfilade: NAME/v1" */
    const char *name_key;    /* the YAML key of the document's name; NULL if a network has only one such document */
    const char *version_key; /* the YAML key of its version; NULL only for a chain */
    size_t text_max;         /* in bytes */
    enum role role;          /* whose threshold must sign it; ROLE_COUNT if document.c has another rule for it */

    /* Commands publish only the types that have one of these two. */
    bool is_of_network; /* changes carry it, and the administrators' commands fetch and cache it */
    bool is_of_secret;  /* it belongs to one secret, and nodes list it by owner and id */

    bool has_history; /* nodes list each version in their feed, by its hash, and fetch those that they lack */
    bool is_cached;   /* workloads save it in their state directory */
};
const struct document_type_info *document_type_info(enum document_type type); /* never NULL */
const char *document_type_name(enum document_type type);                      /* such as "root" */
enum document_type document_type_from(struct bytes name);                     /* DOCUMENT_NONE if the name is unknown */

/* These give the order in which a shelf can accept documents, where each comes after those that verify it. The order
 * begins with the root, and ends with the status, the chain and the record. */
size_t document_type_rank(enum document_type type);             /* lower comes first */
enum document_type document_type_next(enum document_type type); /* DOCUMENT_NONE after the last */

/* ---- root: who may sign what */
struct role_keys {
    unsigned threshold;
    struct note_key *keys;
    size_t count;
};

struct certificate {
    uint8_t *der;
    size_t len;
};

#define ROOT_AUDITORS_MAX 64u
#define ROOT_OWNERS_MAX 1024u
struct root_owner {
    struct note_key key;
    char prefix[SECRET_NAME_MAX + 1]; /* the names of this owner's secrets begin with it; "" covers all names */
};

enum team_role {                 /* see team.h */
                 TEAM_FIRST_KEY, /* only in signed_by: the owner's own key, which is a holder without a grant */
                 TEAM_HOLDER,
                 TEAM_WRITER,
                 TEAM_NEW_OWNER, /* only in a record's signed_by: a holder of the team that has taken over the name */
                 TEAM_REMOVED,   /* only in a root */
};

#define ROOT_TEAM_LINES_MAX 2048u
struct team_line { /* a grant or a removal */
    uint8_t team[ED25519_PUBLIC_LEN];
    char prefix[SECRET_NAME_MAX + 1];
    enum team_role role;
    struct note_key key;

    bool has_grant, is_grant_in_note; /* a root that is not signed yet lacks its new grants */
    uint8_t granter[ED25519_PUBLIC_LEN];
    struct signature signature;
    uint8_t list_hash[HASH_LEN]; /* of a removal: the hash of its `removal` document */
};

struct signed_by {
    enum team_role role;
    struct note_key key; /* zero for the first key */
};

enum hardware_kind { HARDWARE_NONE, HARDWARE_FIDO2, HARDWARE_CARD_256, HARDWARE_CARD_1024, HARDWARE_KINDS };

struct hardware_key { /* a person's key that cannot sign every text in the plain form */
    uint8_t public[ED25519_PUBLIC_LEN];
    enum hardware_kind kind;
};

struct root {
    uint64_t tag_profile;
    struct role_keys role[ROLE_COUNT];
    struct certificate *device_cas;
    size_t device_ca_count; /* at most 16 */

    /* These are signed comment lines (signed_lines.h). */
    struct note_key *auditors; /* may read from the nodes, but not publish */
    size_t auditor_count;
    struct root_owner *owners; /* the prefixes are distinct */
    size_t owner_count;
    struct team_line *team_lines; /* oldest first */
    size_t team_line_count;
    bool is_founding;          /* one temporary key has all roles, until the network's first change */
    bool admits_enrolled_keys; /* a workload in the inventory needs no certificate from a device CA */
    unsigned clock_resets;     /* the number of the last reset of the clock, for those who verify proofs */

    enum signature_forms forms;         /* in which people may sign */
    struct hardware_key *hardware_keys; /* they tell commands which form to sign in, and no verifier reads them */
    size_t hardware_key_count;
};

/* ---- removal: the documents of a removed key that stay valid (shelf_team.h) */
#define REMOVAL_KEPT_MAX 22000u
struct removal {
    uint8_t (*kept)[HASH_LEN]; /* ascending */
    size_t count;
};

/* ---- roster: who the nodes are */
enum node_role { NODE_HSM = 1, NODE_MIRROR = 2, NODE_CONFIG = 4 }; /* bits */

/* The keys of a node that are rotated together. */
struct key_set {
    uint8_t kem[EC_POINT_LEN], seal[EC_POINT_LEN], peer[EC_POINT_LEN];
};

struct roster_node {
    name_text name, region, operator_, vendor;
    unsigned roles;
    char (*addresses)[64]; /* such as "127.0.0.11:7600" or "[::1]:7600" */
    size_t address_count;  /* 1 to 8 */
    uint64_t profile;      /* 0 for a node without a token */

    struct certificate identity;
    uint8_t identity_key[HASH_LEN]; /* SHA-256 of its public key; set by the parser */
    uint8_t kem[EC_POINT_LEN], seal[EC_POINT_LEN], peer[EC_POINT_LEN]; /* zero without the role hsm */
    struct bytes mlkem;          /* its ML-KEM public key, or empty; borrowed like `identity` */
    struct note_key log, mirror; /* named "<network>/<node>/log" and "<network>/<node>/mirror" */
    char gossip[64];             /* "127.0.0.11:7700"; required with the role mirror, else may be empty */

    struct {
        name_text device; /* the HSM's serial number; "" without a key attestation */
        uint8_t hash[HASH_LEN];
    } attestation;       /* roster_attestation.h */
    struct key_set next; /* zero except during a rotation; see roster_keys.h */
};

struct former_node { /* an HSM node that has left the roster; see former_nodes.h */
    name_text name;
    uint8_t log_key[ED25519_PUBLIC_LEN];
};

struct successor_pair { /* see roster_successors.h */
    name_text replaced, successor;
};

struct roster {
    struct former_node *former;
    size_t former_count;
    struct roster_node *nodes;
    size_t count;            /* at most 1000; all names and keys are distinct */
    uint64_t retention_days; /* entries older than this may be pruned; 0: never */
    struct successor_pair *successors;
    size_t successor_count;
};

/* ---- inventory: which devices exist */
struct inventory { /* only the devices in the text itself; devices.h also searches the parts */
    struct device *devices;
    size_t count; /* at most 4096; all ids and non-zero hashes are distinct */
};

/* ---- status: which documents are current, and what is revoked */
struct status_entry {
    enum document_type type;
    name_text name;
    uint64_t version;
    uint8_t hash[HASH_LEN];
};

enum revoked_kind {
    REVOKED_NODE,
    REVOKED_DEVICE,
    REVOKED_CHAIN,
    REVOKED_APPROVER, /* the key of an approver, or of a signer of vouchers or builds */
    REVOKED_STANDING,
    REVOKED_BUILD, /* by build_statement_id */
    REVOKED_PCR11, /* a value, or its pcr_signature_digest */
};

struct revocation {
    enum revoked_kind kind;
    name_text id;           /* for a node or device */
    uint8_t hash[HASH_LEN]; /* for all other kinds */
};

struct halt { /* exactly one member is set */
    bool network;
    name_text node, policy;
};

struct withdrawal {
    uint8_t owner[ED25519_PUBLIC_LEN];
    uint8_t envelope[ENVELOPE_ID_LEN];
    uint64_t least_generation;
};

struct status {             /* only what the text itself lists; revoked.h also searches the parts */
    unsigned written_level; /* tells the age of the network's data; see status_level_under */
    uint64_t clock_resets;  /* how often the root role has lowered the floor of the nodes' time */

    struct status_entry *documents;
    size_t document_count;
    struct revocation *revocations;
    size_t revocation_count;
    struct halt *halts;
    size_t halt_count;
    struct withdrawal *withdrawals;
    size_t withdrawal_count;
};

/* ---- record: what an owner has removed or rolled back of one secret (owner_record.h, secret_state.h) */
struct secret_bounds {
    uint64_t withdrawn_below; /* closes the versions with a lower generation */
    uint64_t removed_below;   /* closes the versions with a lower origin */
};

struct owner_record { /* its number is the document's version */
    uint8_t owner[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN];
    char secret_name[SECRET_NAME_MAX + 1]; /* or "" */
    struct secret_bounds bounds;
    struct secret_bounds undo; /* what a restore goes back to; only a hint for commands */
    uint64_t locked_below;     /* the lower generations are closed, and only the policy role can lower this */
    uint64_t current, as_of;   /* the origin that a rollback made current, and that rollback's number; or both 0 */
    bool destroys;             /* nodes delete the closed versions at once; later records do not repeat this */
    bool is_approved;          /* not in the text: the policy role has signed too */
};

struct document {
    enum document_type type;
    name_text network;
    char name[NAME_MAX_LEN + 1];    /* policy: its name; envelope, record, removal: id; chain: operation; else "" */
    uint64_t version;               /* envelope: generation; chain: 0 */
    uint8_t hash[HASH_LEN];         /* SHA-256 of the text */
    uint64_t issued_ms, expires_ms; /* chain: issued_ms is 0, expires_ms is not_after */
    struct bytes note, text;        /* as received, owned */
    struct bytes draft_positions;   /* owned; empty unless the text was made from a draft (draft.h) */

    union {
        struct root root;
        struct roster roster;
        struct inventory inventory;
        struct policy policy;
        struct envelope envelope;
        struct status status;
        struct chain chain;
        struct owner_record record;
        struct removal removal;
    };
    struct signed_by signed_by; /* envelope, record: who signs it for the owner */

    struct parts *parts;       /* inventory, status: the rest of their lists (parts.h), or NULL; a counted reference */
    struct document *original; /* of an effective envelope (repair.h), else NULL; a counted reference */
    size_t refs;               /* see document_ref; only one thread at a time may change it */
    struct arena memory;       /* owned: everything that the fields above point to */
};

struct roster_node *roster_find_entry(const struct roster *roster, struct bytes name);   /* or NULL */
const struct roster_node *roster_find(const struct document *roster, struct bytes name); /* NULL if it is not listed */

/* Returns false for profile 4, where a share passes through tokend's memory, and for a node without a token. */
bool roster_shares_in_token(const struct roster_node *node);

/* roster_mirrors lists the mirrors of an author's log by rank: all nodes with the role mirror except the author, or a
 * committee if there are more than 16 (common/walk/committee.h). Revoked nodes count too, so that a revocation never
 * shrinks a quorum. */
#define ROSTER_MIRRORS_MAX COMMITTEE_MAX
size_t roster_mirrors(const struct document *roster, struct bytes author, struct note_key ret[ROSTER_MIRRORS_MAX]);

/* These search only the text itself, and return NULL if it has no such device. Use devices.h to find out whether a
 * device is enrolled. */
const struct device *inventory_find(const struct document *inventory, struct bytes id);
const struct device *inventory_find_key(const struct document *inventory, const uint8_t key_hash[HASH_LEN]);

/* Returns whether the entry names this document by type, name, version and hash. The hash alone is not enough, because
 * it could be that of an older version. */
bool status_entry_names(const struct status_entry *e, const struct document *d);
/* Returns NULL if there is no such entry. Only a policy has a name. The search is fastest after status_sort. */
struct status_entry *status_find_entry(const struct status *s, enum document_type type, struct bytes name);
void status_sort(struct status *s);

const char *revoked_kind_name(enum revoked_kind kind); /* such as "node" */
bool status_revokes(const struct document *status, enum revoked_kind kind, struct bytes id_or_hash);
bool status_halts(const struct document *status, struct bytes node, struct bytes policy);
/* Returns whether the text halts this policy by its name. Unlike status_halts, it ignores a halt of the whole network
 * and the rows of revoked.h. */
bool status_lists_policy_halt(const struct document *status, const char *policy);
const char *role_name(enum role role);
const char *hardware_kind_name(enum hardware_kind kind);  /* such as "fido2" */
enum hardware_kind hardware_kind_from(struct bytes name); /* HARDWARE_NONE if the name is unknown */
enum hardware_kind root_hardware_kind(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Returns the forms in which this root lets people sign. Without a root, any form is accepted. */
enum signature_forms document_forms(const struct document *root);

#define STATUS_LEVEL 6u
#define STATUS_LEVEL_SSHSIG 9u
/* The level that each new status states under this root. A signer of release 0.11 renews one that says less. */
unsigned status_level_under(const struct root *root);
bool role_keys_include(const struct role_keys *role, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Both require the same threshold and the same public keys. The first also compares their names and their order. */
bool role_keys_are_identical(const struct role_keys *a, const struct role_keys *b);
bool role_keys_are_equivalent(const struct role_keys *a, const struct role_keys *b);

#endif
