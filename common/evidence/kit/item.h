/* item: CBOR as a tree of views, bounded in depth and size (RFC 8949).
 *
 * Refused: indefinite lengths, floats, a key twice, keys that are neither numbers nor texts, more
 * than one tag, bytes behind the end. Getters never give NULL, but an item of kind ITEM_NONE. */
#ifndef ENFILADE_EVIDENCE_ITEM_H
#define ENFILADE_EVIDENCE_ITEM_H

#include "common/evidence/kit/field.h"

enum item_kind { ITEM_NONE, ITEM_NUMBER, ITEM_BYTES, ITEM_TEXT, ITEM_ARRAY, ITEM_MAP, ITEM_TAG, ITEM_BOOL, ITEM_NULL };
#define ITEM_UNTAGGED (-1)

struct item {
    enum item_kind kind;
    int64_t tag, number;
    struct bytes bytes; /* of bytes and texts */
    size_t count;       /* of an array's items, of a map's pairs */
    struct item *at;    /* a map's: key, value, key, … */
};

MUST_CHECK int item_parse(struct verification *q, struct bytes data, struct item *ret);
/* The same, but the outermost item may be a map of indefinite length. */
MUST_CHECK int item_parse_open(struct verification *q, struct bytes data, struct item *ret);
const struct item *item_get(const struct item *map, int64_t key);
const struct item *item_named(const struct item *map, const char *key);
struct bytes item_bytes(const struct item *i); /* empty for other kinds */
struct bytes item_text(const struct item *i);
/* As a claim: bytes in hex, keys as texts. */
void item_describe(struct verification *q, json_t *to, const char *key, const struct item *i);
void item_describe_pairs(struct verification *q, json_t *to, const struct item *map);

#endif
