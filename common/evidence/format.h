/* format: declares what each evidence format provides: a verifier, and a table of the keys that a policy may use. */
#ifndef ENFILADE_EVIDENCE_FORMAT_H
#define ENFILADE_EVIDENCE_FORMAT_H

#include "common/evidence/verification.h"

enum rule_kind {
    RULE_HEX,       /* a list of hex values; the claim, or each element of an array claim, must be in it */
    RULE_TEXT,      /* the same with strings */
    RULE_KEYS,      /* the same with base64 public keys, which become trust anchors */
    RULE_ROOTS,     /* the same with certificate fingerprints, which become trust anchors */
    RULE_EACH,      /* a list of strings; each must be a key of the claim */
    RULE_REGISTERS, /* a list of {index, values}; the claim has one of the values at each index */
    RULE_TOKEN,     /* one of the keys that token_rules.h and issuer_signers.h read and check */
    RULE_LEAST,     /* a minimum; the next two are a maximum and an exact number */
    RULE_MOST,
    RULE_EQUAL,
    RULE_BITS,  /* a number whose bits must all be set in the claim, a string "0x…" */
    RULE_COUNT, /* the number of different devices that must meet the other rules */
};

enum {
    RULE_REQUIRED = 1,    /* a policy must set this key */
    RULE_IDENTIFIES = 2,  /* it identifies the workload; a policy must set at least one such key */
    RULE_SUGGESTED = 4,   /* `policy reference` writes it */
    RULE_DEFAULT = 8,     /* if a policy omits it, it applies with `number` or `text` */
    RULE_ALWAYS = 16,     /* like RULE_DEFAULT, and it applies even without a policy */
    RULE_IF_PRESENT = 32, /* it is met if the claim is absent */
    RULE_ANY_FORMAT = 64, /* a policy of release 0.1 may have it under any format's name */
    RULE_LOOKED_UP = 256, /* for RULE_EACH: the verifier gets the values in anchors.names, to find their collateral */
    RULE_ANCHOR = 1024,   /* it says whose signature counts; a policy must set exactly one such key */
    RULE_GRACE = 2048,    /* for RULE_MOST: it refuses nothing, and grants a grace period while it is met */
    RULE_GRACED = 4096,   /* in a grace period, the claim of the same name below TCB_GRACE_CLAIMS may meet it */
};
#define TCB_GRACE_CLAIMS "tcb_grace"

#define TCB_CHECKS "checks: [current-tcb, td-attributes]"

/* A table of rules ends with RULES_END. Formats may share a key if they give it the same kind. */
struct claim_rule {
    const char *key;
    enum rule_kind kind;
    const char *claim; /* the path of the claim */
    /* NULL, or a second claim. For lists, it may match instead. For RULE_REGISTERS, its keys are indexes that are not
     * compared. For RULE_EACH, it says why a key is absent from the claim. */
    const char *or_claim;
    unsigned flags;
    unsigned len;             /* bytes of a hex value; 0 allows 1 to 64 */
    enum check check;         /* reported on failure; CHECK_NONE means MEASUREMENT if suggested, else POLICY */
    uint64_t number;          /* the default; for RULE_REGISTERS, the highest index */
    const char *text;         /* a value that is always allowed; for RULE_REGISTERS, a name such as "PCR" */
    const char *const *words; /* NULL, or the allowed values; for RULE_REGISTERS, the indexes to suggest */
    const char *with;         /* NULL, or another key that the policy must also set */
    const cyaml_schema_value_t *schema; /* only for RULE_TOKEN */
};
#define RULE(key_, kind_, claim_, ...)                                                                                 \
    {                                                                                                                  \
        .key = (key_), .kind = RULE_##kind_, .claim = (claim_), .flags = __VA_ARGS__                                   \
    }
#define RULES_END                                                                                                      \
    {                                                                                                                  \
        .key = NULL                                                                                                    \
    }

/* A request to a vendor's service. Only enfilade-collateral sends these; nodes never do. */
struct fetch_request {
    const char *service, *default_url; /* such as "amd"; the operator may override the URL */
    char path[320];
    struct bytes post; /* the request body, of type post_type; empty for a GET */
    const char *post_type;
    const char *header; /* NULL, or the response header to return, percent-decoded */
};

struct fetcher {
    MUST_CHECK int (*ask)(void *arg, struct verification *q, const struct fetch_request *r, struct bytes *ret_body,
                          struct bytes *ret_header);
    MUST_CHECK int (*keep)(void *arg, struct verification *q, const struct piece *item);
    void *arg;
};

enum evidence_subject {
    OF_DEVICE,
    OF_TEE,
    OF_ACCESSORY, /* attests itself but not its host, so a policy must also require a TEE */
    OF_CALLER,    /* a platform names the caller, and no hardware signs for it */
};

enum evidence_binding {
    BY_NONCE,  /* the evidence carries bind in a nonce of the same length */
    BY_FIELD,  /* it carries bind in a fixed 64-byte field, in which shorter nonces are padded with zeros */
    BY_SHA256, /* it carries SHA-256(bind) */
};

struct evidence_format { /* Each format defines <name>_format in the directory <name>. All lists end with NULL. */
    const char *name, *title;
    enum evidence_subject subject;
    enum evidence_binding binding;
    const char *const *parts; /* the names of its parts, the evidence itself first */
    const char *bare_part;    /* NULL, or the part that may be sent without a Pieces message around it */

    const struct claim_rule *rules;
    const struct caveat *const *allowable;
    bool is_enrolled;         /* the inventory must list its key, unless the policy names roots */
    const char *const *chips; /* NULL, or the hex claims that identify the machine (chip.h) */

    /* All NULL for a format without collateral. */
    const char *const *items; /* the prefixes of its items' names */
    const char *const *item_parts;
    const char *manifests; /* NULL, or a glob for files with signed reference values */
};

/* Each format also defines <name>_verifier. Nothing in struct evidence_format points to it, so the linker leaves the
 * verifiers out of a program that only reads policies, such as libenfilade. */
struct evidence_verifier {
    /* Writes the claims, sets is_read, and then authenticates them. */
    MUST_CHECK int (*verify)(struct verification *q);
    /* Both NULL for a format without collateral. */
    MUST_CHECK int (*endorse)(struct verification *q, struct collateral_label *label); /* q->piece is an item */
    MUST_CHECK int (*fetch)(struct verification *q, const struct fetcher *f);          /* q->piece is evidence */
};

#define LIST_OF(...) ((const char *const[]){__VA_ARGS__, NULL})
#define CAVEATS_OF(...) ((const struct caveat *const[]){__VA_ARGS__, NULL})

/* ---- the values that a policy gives for the rules of one format; the reader's arena owns them */

struct value_list {
    unsigned index; /* only for RULE_REGISTERS */
    const char **texts;
    struct bytes *decoded; /* for all kinds except RULE_TEXT and RULE_EACH */
    size_t count;
};
struct rule_value {
    bool is_given;
    uint64_t number;
    struct value_list *lists; /* one list; for RULE_REGISTERS, one per index in ascending order */
    size_t count;
};

struct reference {
    name_text format;
    const struct build_terms *builds;    /* NULL unless signers decide on some values (build_terms.h) */
    const struct evidence_format *known; /* NULL if the format is unknown; then no evidence meets it */
    const char *why_unknown;             /* NULL, or why the values are invalid although the format's name is known */
    struct rule_value *terms;            /* one for each rule */
    struct rule_value allow;
    const struct token_rules *token;     /* NULL unless the format has keys of the kind RULE_TOKEN */
    const struct issuer_signers *issuer; /* NULL, or the key `issuer_keys` */
};

#endif
