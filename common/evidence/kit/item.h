/* item: parses CBOR (RFC 8949) into a tree of data items with limited depth and size.
 *
 * The parser refuses indefinite lengths, floats, duplicate keys, keys that are neither numbers nor strings, nested tags
 * and trailing bytes. For a missing item, the getters return an item of kind ITEM_NONE, never NULL. */
#ifndef ENFILADE_EVIDENCE_ITEM_H
#define ENFILADE_EVIDENCE_ITEM_H

#include "common/evidence/kit/field.h"

enum item_kind { ITEM_NONE, ITEM_NUMBER, ITEM_BYTES, ITEM_TEXT, ITEM_ARRAY, ITEM_MAP, ITEM_TAG, ITEM_BOOL, ITEM_NULL };
#define ITEM_UNTAGGED (-1)

struct item {
    enum item_kind kind;
    int64_t tag, number;
    struct bytes bytes; /* the content of a byte string or text string */
    size_t count;       /* the number of an array's items or a map's pairs */
    struct item *at;    /* the children; for a map: key, value, key, … */
};

MUST_CHECK int item_parse(struct verification *q, struct bytes data, struct item *ret);
/* Like item_parse, but the outermost item may be a map of indefinite length. */
MUST_CHECK int item_parse_open(struct verification *q, struct bytes data, struct item *ret);
const struct item *item_get(const struct item *map, int64_t key);
const struct item *item_named(const struct item *map, const char *key);
struct bytes item_bytes(const struct item *i); /* empty for other kinds */
struct bytes item_text(const struct item *i);
/* Writes the item as a claim. Byte strings become hex, and map keys become strings. */
void item_describe(struct verification *q, json_t *to, const char *key, const struct item *i);
void item_describe_pairs(struct verification *q, json_t *to, const struct item *map);

#endif
