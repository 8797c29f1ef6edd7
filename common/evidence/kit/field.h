/* field: writes claims as JSON, either one value at a time or from a table that describes a little-endian record.
 *
 * `to` is a JSON object. If `key` is NULL, `to` is an array and the value is appended. */
#ifndef ENFILADE_EVIDENCE_FIELD_H
#define ENFILADE_EVIDENCE_FIELD_H

#include "common/evidence/verification.h"
#include <jansson.h>

/* Takes ownership of value. */
json_t *field_set(struct verification *q, json_t *to, const char *key, json_t *value);
void field_hex(struct verification *q, json_t *to, const char *key, struct bytes data);
void field_text(struct verification *q, json_t *to, const char *key, struct bytes text); /* made printable */
void field_printf(struct verification *q, json_t *to, const char *key, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
void field_number(struct verification *q, json_t *to, const char *key, uint64_t v); /* as a string from 2^63 on */
void field_indexed(struct verification *q, json_t *to, unsigned index, struct bytes data);
void field_age(struct verification *q, uint64_t made_ms); /* writes `age_s`, the absolute distance from now */
/* Names something in the evidence that this release cannot interpret, such as "version-7". A format that calls it must
 * have UNKNOWN_RULE, which refuses the evidence unless the policy lists that name. */
void field_unknown(struct verification *q, const char *format, ...) __attribute__((format(printf, 2, 3)));
#define UNKNOWN_RULE RULE("accept_unknown", TEXT, "unknown", RULE_ALWAYS | RULE_IF_PRESENT, .check = CHECK_FORMAT)

struct field { /* a table ends with an entry whose name is NULL */
    const char *name;
    enum { AS_HEX, AS_NUMBER, AS_MASK /* "0x…" */, AS_BIT } as;
    unsigned at, len; /* for AS_BIT, len is the bit's number */
};
void field_table(struct verification *q, json_t *to, struct bytes record, const struct field *table);

/* These read from a record whose length the caller has checked. They assert that the range is inside it. */
struct bytes field_at(struct bytes record, size_t at, size_t len);
uint64_t field_le(struct bytes record, size_t at, size_t len);
/* These read from a cursor: a number of `len` bytes, or data that is prefixed by such a length. They return
 * ERR_FORMAT. */
MUST_CHECK int field_take_le(struct cursor *c, size_t len, uint64_t *ret);
MUST_CHECK int field_take_sized(struct cursor *c, size_t len, struct bytes *ret);

#endif
