/* field: writes claims, from values or from a table over a little-endian record.
 *
 * `to` is an object, or with key NULL an array. */
#ifndef ENFILADE_EVIDENCE_FIELD_H
#define ENFILADE_EVIDENCE_FIELD_H

#include "common/evidence/verification.h"
#include <jansson.h>

json_t *field_set(struct verification *q, json_t *to, const char *key, json_t *value); /* takes value */
void field_hex(struct verification *q, json_t *to, const char *key, struct bytes data);
void field_text(struct verification *q, json_t *to, const char *key, struct bytes text); /* made printable */
void field_printf(struct verification *q, json_t *to, const char *key, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
void field_number(struct verification *q, json_t *to, const char *key, uint64_t v); /* from 2^63: text */
void field_indexed(struct verification *q, json_t *to, unsigned index, struct bytes data);
void field_age(struct verification *q, uint64_t made_ms); /* `age_s`: from now, in either direction */

struct field { /* a table ends with one that has no name */
    const char *name;
    enum { AS_HEX, AS_NUMBER, AS_MASK /* "0x…" */, AS_BIT } as;
    unsigned at, len; /* AS_BIT: len is the bit's number */
};
void field_table(struct verification *q, json_t *to, struct bytes record, const struct field *table);

/* Within a record whose length was checked; asserted. */
struct bytes field_at(struct bytes record, size_t at, size_t len);
uint64_t field_le(struct bytes record, size_t at, size_t len);
/* From a cursor: a number of len bytes; as many bytes as such a number says. ERR_FORMAT. */
MUST_CHECK int field_take_le(struct cursor *c, size_t len, uint64_t *ret);
MUST_CHECK int field_take_sized(struct cursor *c, size_t len, struct bytes *ret);

#endif
