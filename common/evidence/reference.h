/* reference: reads `evidence: {format: NAME, ...}` of a policy with the keys of that format.
 *
 * libcyaml cannot choose a schema by a value. So it reads the keys of all formats, each as
 * optional, and reference_read sees to it that exactly those of the named format are there. */
#ifndef ENFILADE_EVIDENCE_REFERENCE_H
#define ENFILADE_EVIDENCE_REFERENCE_H

#include "common/evidence/evidence.h"

#define REFERENCE_KEYS_MAX 64 /* distinct ones of all formats */

struct raw_reference {
    char *format;
    struct raw_key {
        void *value;    /* NULL: absent */
        unsigned count; /* of a list */
    } key[REFERENCE_KEYS_MAX];
};
extern cyaml_schema_field_t reference_fields[]; /* of a raw_reference */
void reference_fields_init(void);               /* once, before they are used */

struct reference {
    name_text format;
    const void *values; /* the format's; the reader's memory owns them */
};

/* A format that nobody knows is read with the keys of the first one, so that a policy which was
 * signed with such a name stays readable; no evidence meets it. Errors: the reader's. */
MUST_CHECK int reference_read(struct reader *r, const struct raw_reference *raw,
                              struct reference *ret);

#endif
