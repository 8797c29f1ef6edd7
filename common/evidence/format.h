/* format: what a format of evidence provides: a verifier, and its keys in a policy as a table. */
#ifndef ENFILADE_EVIDENCE_FORMAT_H
#define ENFILADE_EVIDENCE_FORMAT_H

#include "common/evidence/verification.h"

enum rule_kind {
    RULE_HEX,       /* a list; the claim, or each of a list of claims, is one of them */
    RULE_TEXT,      /* the same with texts */
    RULE_KEYS,      /* the same with public keys in base64, which become anchors */
    RULE_ROOTS,     /* the same with fingerprints of certificates, which become anchors */
    RULE_EACH,      /* a list of texts; each is among the claim's */
    RULE_REGISTERS, /* a list of {index, values}; the claim has one of the values at each index */
    RULE_LEAST,     /* a number */
    RULE_MOST,
    RULE_EQUAL,
    RULE_BITS,  /* a number whose bits are all set in the claim, a text "0x…" */
    RULE_COUNT, /* a number: so many different devices meet the other rules */
};

enum {
    RULE_REQUIRED = 1,     /* a policy must have it */
    RULE_IDENTIFIES = 2,   /* it names the workload: a policy must have one such */
    RULE_SUGGESTED = 4,    /* `policy reference` writes it */
    RULE_DEFAULT = 8,      /* it holds where a policy lacks it: with `number`, or with `text` alone */
    RULE_ALWAYS = 16,      /* and even where there is no policy */
    RULE_IF_PRESENT = 32,  /* the verifier leaves the claim out where the rule cannot apply */
    RULE_FIRST_LEVEL = 64, /* release 0.1 reads it */
};

struct claim_rule { /* a table ends with one that has no key; formats may share a key of one kind */
    const char *key;
    enum rule_kind kind;
    const char *claim;    /* its path */
    const char *or_claim; /* NULL, or another text that may be the listed one */
    unsigned flags;
    unsigned len;             /* bytes of a value in hex; 0: 1 to 64 */
    enum check check;         /* CHECK_NONE: the measurement where it is suggested, else the policy */
    uint64_t number;          /* RULE_DEFAULT; RULE_REGISTERS: the highest index */
    const char *text;         /* is always allowed; RULE_REGISTERS: what people call one */
    const char *const *words; /* NULL, or all that a policy may list; RULE_REGISTERS: the indexes to suggest */
    const char *with;         /* NULL, or a key that a policy must have beside it */
};
#define RULE(key_, kind_, claim_, ...)                                                                                 \
    {                                                                                                                  \
        .key = (key_), .kind = RULE_##kind_, .claim = (claim_), .flags = __VA_ARGS__                                   \
    }
#define RULES_END                                                                                                      \
    {                                                                                                                  \
        .key = NULL                                                                                                    \
    }

/* How collateral comes from a vendor's service; enfilade-collateral has the only one. */
struct fetch_request {
    const char *service, *default_url; /* "amd", and where it is unless the operator says otherwise */
    char path[320];
    struct bytes post; /* with its media type; empty: GET */
    const char *post_type;
    const char *header; /* NULL, or the one of the answer that is wanted, percent-decoded */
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
    OF_ACCESSORY, /* proves itself, not the machine that it is in: asked for only beside a TEE's */
};
enum evidence_binding {
    BY_NONCE,  /* bind, in a field of its length */
    BY_FIELD,  /* bind, in 64 bytes that others fill up with zeros */
    BY_SHA256, /* SHA-256(bind) */
};

struct evidence_format { /* <name>_format, in the folder <name>; lists end with NULL */
    const char *name, *title;
    enum evidence_subject subject;
    enum evidence_binding binding;
    const char *const *parts; /* the evidence proper first */
    const char *bare_part;    /* NULL, or the part that may come without a message Pieces */
    /* Writes the claims, sets is_read, and then authenticates them. */
    MUST_CHECK int (*verify)(struct verification *q);

    const struct claim_rule *rules;
    const struct caveat *const *allowable;
    bool is_enrolled;         /* the inventory vouches for its key, unless a policy names roots */
    const char *const *chips; /* NULL, or the claims, in hex, that name the machine: chip.h */

    /* All NULL for a format without collateral. */
    const char *const *items; /* how the names of its items begin */
    const char *const *item_parts;
    MUST_CHECK int (*endorse)(struct verification *q, struct collateral_label *label); /* q has an item */
    MUST_CHECK int (*fetch)(struct verification *q, const struct fetcher *f);          /* q has evidence */
    const char *manifests; /* NULL, or a pattern of files with signed reference values */
};
#define LIST_OF(...) ((const char *const[]){__VA_ARGS__, NULL})
#define CAVEATS_OF(...) ((const struct caveat *const[]){__VA_ARGS__, NULL})

/* ---- a policy's values for the rules of one format; the reader's memory owns them */

struct value_list {
    unsigned index; /* RULE_REGISTERS */
    const char **texts;
    struct bytes *decoded; /* all but RULE_TEXT and RULE_EACH */
    size_t count;
};
struct rule_value {
    bool is_given;
    uint64_t number;
    struct value_list *lists; /* one; RULE_REGISTERS: by ascending index */
    size_t count;
};
struct reference {
    name_text format;
    const struct evidence_format *known; /* NULL: no evidence meets it */
    const char *why_unknown;             /* NULL, or what is wrong with it under a known name */
    struct rule_value *terms;            /* one for each rule */
    struct rule_value allow;
};

#endif
