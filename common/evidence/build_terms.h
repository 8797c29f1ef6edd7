/* build_terms: the keys `builds` and `pcr11_keys` of an evidence factor, which leave measurements to signers.
 *
 * The signers can admit any code. common/factors/evidence_builds.c evaluates the terms. */
#ifndef ENFILADE_EVIDENCE_BUILD_TERMS_H
#define ENFILADE_EVIDENCE_BUILD_TERMS_H

#include "common/evidence/build_statement.h"

#define BUILD_SIGNERS_MAX 8
#define BUILD_MEASURES_MAX 24
#define BUILD_PCR11_KEYS_MAX 8

struct raw_build_terms {
    struct raw_builds {
        char *name, **signers, *threshold, *least_version, **measures;
        unsigned signers_count, measures_count;
    } * builds;
    char **pcr11_keys;
    unsigned pcr11_keys_count;
};
extern const cyaml_schema_field_t build_terms_fields[]; /* of a struct raw_builds */

struct build_terms { /* the reader's arena owns it */
    name_text name;
    struct note_key *signers;
    size_t signer_count; /* 0 without the key `builds` */
    unsigned threshold;
    uint64_t least_version;
    struct build_measure measures[BUILD_MEASURES_MAX];
    size_t measure_count;

    struct bytes pcr11_keys[BUILD_PCR11_KEYS_MAX]; /* RSA keys as SubjectPublicKeyInfo */
    size_t pcr11_key_count;
    const struct claim_rule *pcr_rule; /* of the SHA-256 bank, if there are such keys */
};

/* Sets *ret to NULL if the factor has neither key. Returns the reader's errors. */
MUST_CHECK int build_terms_read(struct reader *r, const struct raw_build_terms *raw, const struct evidence_format *f,
                                const struct build_terms **ret);
/* Checks want->builds against the values that the policy gives itself. Returns ERR_FORMAT. */
MUST_CHECK int build_terms_check(struct reader *r, const struct evidence_format *f, const struct reference *want);

/* In all of these functions, NULL stands for a factor without signers. */
/* Returns whether signers decide on the rule's value, or on any of its registers. */
bool build_terms_cover(const struct build_terms *t, const struct claim_rule *rule);
/* Returns a bit for each of the rule's registers below 32 on which signers decide. */
uint32_t build_terms_registers(const struct build_terms *t, const struct claim_rule *rule);
bool build_terms_name_signer(const struct build_terms *t, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Returns NULL if everything that meets `a` also meets `b`. Otherwise it describes something that meets only `a`. */
const char *build_terms_exceed(const struct build_terms *a, const struct build_terms *b);

#endif
