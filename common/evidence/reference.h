/* reference: reads `evidence: {format: NAME, ...}` of a policy by the rules of that format.
 *
 * libcyaml cannot choose a schema by a value. So it reads the keys of all formats, each as
 * optional, and reference_read sees to it that only those of the named format are there. */
#ifndef ENFILADE_EVIDENCE_REFERENCE_H
#define ENFILADE_EVIDENCE_REFERENCE_H

#include "common/evidence/evidence.h"

#define REFERENCE_KEYS_MAX 96 /* distinct ones of all formats */

struct raw_reference {
    char *format;
    struct raw_key {
        void *value;    /* NULL: absent */
        unsigned count; /* of a list */
    } key[REFERENCE_KEYS_MAX];
};
extern cyaml_schema_field_t reference_fields[]; /* of a raw_reference */
void reference_fields_init(void);               /* once, before they are used */

/* Release 0.1 read any name of a format with its one format's keys. What was signed so stays
 * readable, and no evidence meets it. Errors: the reader's. */
MUST_CHECK int reference_read(struct reader *r, const struct raw_reference *raw, struct reference *ret);

/* Adds its keys and roots, each once. ERR_FULL. */
MUST_CHECK int reference_anchors(const struct reference *want, struct anchors *to);
void reference_registers(const struct reference *want, struct registers *to); /* adds them */
bool reference_needs_enrolment(const struct reference *want);
bool reference_allows(const struct reference *want, const struct caveat *caveat);
uint64_t reference_devices(const struct reference *want); /* so many must meet it */
unsigned reference_level(const struct reference *want);   /* the least that reads it */

#endif
