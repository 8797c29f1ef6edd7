/* reference: reads a policy's `evidence: {format: NAME, ...}` according to the rules of that format.
 *
 * libcyaml cannot select a schema by a value. It therefore reads the keys of all formats as optional, and
 * reference_read checks that only keys of the named format are present. */
#ifndef ENFILADE_EVIDENCE_REFERENCE_H
#define ENFILADE_EVIDENCE_REFERENCE_H

#include "common/evidence/build_terms.h"
#include "common/evidence/evidence.h"

#define REFERENCE_KEYS_MAX 96 /* distinct keys of all formats together */

struct raw_reference {
    char *format;
    struct raw_build_terms signers;
    struct raw_key {
        void *value;    /* NULL: absent */
        unsigned count; /* of a list */
    } key[REFERENCE_KEYS_MAX];
};
extern cyaml_schema_field_t reference_fields[]; /* the schema of a raw_reference */
void reference_fields_init(void);               /* call it once, before reference_fields is used */

/* Release 0.1 accepted any format name with the keys of tpm2. Such a signed policy can still be read, but no evidence
 * meets the factor. Returns the reader's errors. */
MUST_CHECK int reference_read(struct reader *r, const struct raw_reference *raw, struct reference *ret);

/* Adds the reference's keys and roots to `to`, without duplicates. Returns ERR_FULL. */
MUST_CHECK int reference_anchors(const struct reference *want, struct anchors *to);
void reference_registers(const struct reference *want, struct registers *to); /* adds the registers that it reads */
/* Returns the values that the policy gives for a key with one list, such as `issuer`, or NULL. */
const struct value_list *reference_values(const struct reference *want, const char *key);
bool reference_needs_enrolment(const struct reference *want);
bool reference_allows(const struct reference *want, const struct caveat *caveat);
uint64_t reference_devices(const struct reference *want); /* how many devices must meet it */

#endif
