/* evidence: what a format of evidence is to the rest: a verifier, its keys in a policy, a matcher.
 *
 * Each format has a folder, and its name in CMakeLists.txt. Pure: no clock, no network, no files.
 * Verified means: signatures and structure hold. Whether the claims are good enough, `match` says.
 */
#ifndef ENFILADE_EVIDENCE_EVIDENCE_H
#define ENFILADE_EVIDENCE_EVIDENCE_H

#include "common/evidence/device.h"
#include "common/evidence/finding.h"

#define EVIDENCE_MAX (64u * 1024u)
#define CLAIMS_OWN_MAX 896u /* bytes; each format asserts that its claims fit */

enum { BANK_SHA256, BANK_SHA384, BANK_SHA512, BANK_COUNT };
struct registers { /* which ones a policy reads, where an attester can choose: a bit each */
    uint32_t bank[BANK_COUNT];
};

struct claims {
    const char *format;         /* the table's name, static */
    uint8_t key_hash[HASH_LEN]; /* SHA-256 of the attesting key, as the inventory lists it */
    uint8_t report_data[64];    /* what the evidence is bound to */
    size_t report_data_len;
    uint64_t own[CLAIMS_OWN_MAX / 8]; /* a struct that only the format knows */
};

struct evidence_format { /* <name>_format, in the folder <name> */
    const char *name;
    MUST_CHECK int (*verify)(struct bytes data, uint64_t now_ms, struct claims *ret,
                             struct err *err);
    void (*expected_report_data)(const uint8_t bind[64], uint8_t ret[64], size_t *ret_len);

    /* Its keys beside `format` in a policy, over a struct of raw_len bytes. Every value is a
     * pointer. Formats may share a key that has the same schema in each. */
    const cyaml_schema_field_t *keys;
    size_t raw_len;
    /* From that struct to the reference values: reference_len zeroed bytes. */
    MUST_CHECK int (*read)(struct reader *r, const void *raw, void *ret_reference);
    size_t reference_len;
    /* 0, or the code of the refusal; words in both cases. d is NULL when nobody enrolled it. */
    int (*match)(const void *reference, const struct claims *c, const struct device *d,
                 struct finding *ret);
    uint32_t (*registers)(const void *reference);
};
extern const struct evidence_format *const evidence_formats[];  /* ends with NULL */
const struct evidence_format *evidence_find(struct bytes name); /* NULL when unknown */
void evidence_names(struct buf *out); /* of all formats, for people: "tpm2" */
/* Constant time over the whole field; ERR_BIND, also for absent, short or zero report data. */
MUST_CHECK int evidence_check_bind(const struct evidence_format *f, const struct claims *c,
                                   const uint8_t bind[64]);

#endif
