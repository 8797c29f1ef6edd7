/* factor: declares the tree of conditions that a stage requires, and the interface of a factor type.
 *
 * The inner nodes are all, any and at_least. Each leaf has a type, which is one file in this directory and one name in
 * CMakeLists.txt. Evaluation is pure: the caller passes in all facts. */
#ifndef ENFILADE_FACTORS_FACTOR_H
#define ENFILADE_FACTORS_FACTOR_H

#include "common/evidence/evidence.h"

#define FACTOR_DEPTH_MAX 4
#define FACTOR_CHILDREN_MAX 16
#define FACTOR_LEAVES_MAX 64 /* of one stage */

/* One piece of evidence after verification. */
struct appraise_evidence {
    const struct evidence_format *format;
    int code;      /* 0 if the claims are verified and bound to this session, else ERR_EVIDENCE, ERR_BIND, … */
    char why[256]; /* the message if code != 0 */
    struct claims claims;
    const struct build_terms *assumed_builds; /* NULL, or the terms that hypothetical evidence is assumed to meet */
};

struct factor;

/* What is known about one request. All pointers are borrowed. */
struct appraise_facts {
    const struct factor *tree; /* the stage's whole tree, set by appraise; may be NULL */

    const struct device *device;     /* NULL unless the device is enrolled and not revoked */
    const uint8_t *device_key;       /* [32] SHA-256 of its key, for messages */
    const uint8_t *device_ca;        /* [32] SHA-256 of its CA's certificate; NULL for a guest */
    const char *spiffe_id;           /* NULL, or the id in a certificate from a device CA */
    const struct vouchers *vouchers; /* may be NULL */

    const char *const *secret_names; /* from the verified envelopes of the walk; "" for one without a name */
    size_t secret_count;

    uint8_t address[16]; /* IPv4 as ::ffff:a.b.c.d */
    uint64_t now_ms;

    const struct appraise_evidence *evidence;
    size_t evidence_count;
    const struct build_facts *builds; /* NULL except at a node */

    const name_text *approvers; /* the people whose approval of this session is verified */
    size_t approver_count;
    bool all_approve; /* assume that all people approve, to find out whether asking them can help */
    /* There is no evidence yet. A factor that reads evidence must count as met if any evidence could meet it. */
    bool assumes_evidence;
};

/* What every caller that meets a factor must have. Lint and the admission of guests rely on it. */
enum factor_needs {
    NEEDS_UNKNOWN,     /* lint assumes that anybody meets it, and its policy admits no guests */
    NEEDS_NOTHING,     /* it proves nothing about the caller, like a time window */
    NEEDS_SIGNATURE,   /* evidence or an approval, which a guest can have too */
    NEEDS_CERTIFICATE, /* a certificate from a device CA, but no entry in the inventory */
    NEEDS_ENROLMENT,   /* the key of a device in the inventory */
};

struct factor_strength {
    enum factor_needs needs;
    /* How hard the factor is for an attacker to meet. Lint adds these up to find the easiest way through a stage. For
     * comparison, a time window has 1, an enrolled device 4, and the evidence of a TEE 12. */
    unsigned effort;
};

enum admitted { ADMITTED_NO, ADMITTED_PERHAPS, ADMITTED_YES };
struct requester_facts;

struct factor_type {          /* defined as <name>_factor in <name>.c */
    const char *name;         /* its key in a policy and its name in a Challenge */
    cyaml_schema_value_t raw; /* the schema of the key's value; a pointer, not a list */
    void (*init)(void);       /* NULL, or a function that completes the schema; called once */
    /* Converts the raw value into the terms, which are terms_len zeroed bytes. r is positioned at the factor. */
    MUST_CHECK int (*read)(struct reader *r, const void *raw, void *ret_terms);
    size_t terms_len;
    /* Returns 0 if the factor is met, or else the error code. It writes an explanation in both cases. */
    int (*evaluate)(const void *terms, const struct appraise_facts *facts, struct explanation *ret);

    /* The remaining members describe the factor to code that reasons about a policy without a request. Each may be left
     * zero, which gives the cautious answer. */
    struct factor_strength (*strength)(const void *terms); /* NULL means NEEDS_UNKNOWN and no effort */
    /* Says whether a requester can meet the factor (requester_facts.h). It is called only for one that has the
     * enrolment or the certificate which `strength` demands. NULL means "perhaps". */
    enum admitted (*admits)(const void *terms, const struct requester_facts *facts);
    bool is_checked_in_dry_run; /* if false, a dry run says that only the nodes can check it */
    const char *lead_in;        /* NULL, or words that turn the expected value into a phrase, like "an address in " */
};

enum factor_kind { FACTOR_ALL, FACTOR_ANY, FACTOR_AT_LEAST, FACTOR_LEAF };

struct factor {
    enum factor_kind kind;
    unsigned at_least; /* for FACTOR_AT_LEAST, how many children must be met */
    struct factor *children;
    size_t child_count;
    const struct factor_type *type; /* NULL unless the kind is FACTOR_LEAF */
    const void *terms;              /* defined by the type */
};

#endif
