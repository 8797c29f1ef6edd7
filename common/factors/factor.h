/* factor: what a stage demands: a tree of all, any and at_least, whose leaves each have a type.
 *
 * A type is one file here, and its name in CMakeLists.txt. Pure: facts are passed in. */
#ifndef ENFILADE_FACTORS_FACTOR_H
#define ENFILADE_FACTORS_FACTOR_H

#include "common/evidence/evidence.h"

#define FACTOR_DEPTH_MAX 4
#define FACTOR_CHILDREN_MAX 16
#define FACTOR_LEAVES_MAX 64 /* of one stage */

/* One piece of evidence after verification. */
struct appraise_evidence {
    const struct evidence_format *format;
    int code;      /* 0: claims are verified and bound to this session; else why not (ERR_EVIDENCE,
                      ERR_BIND, …) */
    char why[256]; /* words for code != 0 */
    struct claims claims;
};

struct factor;

struct appraise_facts {
    const struct factor *tree;       /* the stage's; appraise sets it. NULL: not known */
    const struct device *device;     /* enrolled and unrevoked; NULL: not */
    const uint8_t *device_key;       /* [32] SHA-256 of its key, for words */
    const uint8_t *device_ca;        /* [32] SHA-256 of the certificate of its CA; NULL: a guest */
    bool compares_any_chip;          /* also one that no evidence can name: chip_is_possible */
    const struct vouchers *vouchers; /* NULL: none */
    uint8_t address[16];             /* IPv4 as ::ffff:a.b.c.d */
    uint64_t now_ms;
    const struct appraise_evidence *evidence;
    size_t evidence_count;
    const name_text *approvers; /* whose approval of this session is verified */
    size_t approver_count;
    bool all_approve; /* suppose that everybody does: is it worth asking them? */
};

struct factor_type {          /* <name>_factor, in <name>.c */
    const char *name;         /* its key in a policy, its name in a Challenge */
    cyaml_schema_value_t raw; /* of what stands behind the key; a pointer, not a list */
    void (*init)(void);       /* NULL, or what completes that schema; called once */
    /* From that to its terms: terms_len zeroed bytes. r stands at the factor's place. */
    MUST_CHECK int (*read)(struct reader *r, const void *raw, void *ret_terms);
    size_t terms_len;
    /* 0 when met, or the code of the refusal; words in both cases. */
    int (*evaluate)(const void *terms, const struct appraise_facts *facts, struct explanation *ret);
    unsigned (*level)(const void *terms); /* the least that reads them; NULL: the newest */
};

enum factor_kind { FACTOR_ALL, FACTOR_ANY, FACTOR_AT_LEAST, FACTOR_LEAF };
struct factor {
    enum factor_kind kind;
    unsigned at_least; /* FACTOR_AT_LEAST */
    struct factor *children;
    size_t child_count;
    const struct factor_type *type; /* FACTOR_LEAF, else NULL */
    const void *terms;              /* the type's */
};

#endif
