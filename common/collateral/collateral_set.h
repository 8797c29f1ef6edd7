/* collateral_set: holds the newest collateral item of each name.
 *
 * Only one thread may change reference counts. Any thread may read a set while a reference is held for it. NULL is the
 * empty set. */
#ifndef ENFILADE_COMMON_COLLATERAL_COLLATERAL_SET_H
#define ENFILADE_COMMON_COLLATERAL_COLLATERAL_SET_H

#include "common/crypto/hash.h"
#include "common/evidence/collateral.h"

#define COLLATERAL_SET_NAMES_MAX 65536u
#define COLLATERAL_SET_BYTES_MAX ((size_t)128 * 1024 * 1024) /* the sum of the items' sizes */
#define COLLATERAL_ITEM_MAX ((size_t)512 * 1024)
#define COLLATERAL_BATCH_MAX 64u                     /* items in a message, as in proto/shape.c */
#define COLLATERAL_BATCH_BYTES ((size_t)1024 * 1024) /* a batch ends with the item that reaches this */

struct collateral_item { /* immutable once it is in a set */
    struct collateral_label label;
    struct msg_piece piece; /* views of the item's own memory */
    size_t size;            /* bytes of its format, names and parts; 0 if only the label is left */
    size_t refs;
    struct msg_part parts[];
};
/* Copies the label and the piece. Any thread may call it. Returns ERR_TOO_LONG or ERR_NOMEM. */
MUST_CHECK int collateral_item_new(const struct collateral_label *label, const struct msg_piece *piece,
                                   struct collateral_item **ret, struct err *err);
void collateral_item_unref(struct collateral_item *item);

struct collateral_set;
MUST_CHECK int collateral_set_copy(const struct collateral_set *s, struct collateral_set **ret); /* ERR_NOMEM */
struct collateral_set *collateral_set_ref(struct collateral_set *s);
void collateral_set_unref(struct collateral_set *s);

/* Adds an item to a set that is not shared yet, and takes a reference to it. *ret_is_new is false if the set already
 * has this item. Returns ERR_STALE if it has a newer one, ERR_FULL if there is no space even after dropping the data of
 * items that have expired at now_ms, or ERR_NOMEM. */
MUST_CHECK int collateral_set_put(struct collateral_set *s, struct collateral_item *item, uint64_t now_ms,
                                  bool *ret_is_new, struct err *err);
/* Forgets an item of a set that is not shared yet. Only collateral_builds.c does so. */
void collateral_set_remove(struct collateral_set *s, size_t index);
/* Returns whether an item with this label would be new to the set. */
bool collateral_set_lacks(const struct collateral_set *s, const struct collateral_label *label);

size_t collateral_set_count(const struct collateral_set *s);

/* Returns the item at this index. The items are sorted by name. */
const struct collateral_item *collateral_set_at(const struct collateral_set *s, size_t index);
size_t collateral_set_after(const struct collateral_set *s, struct bytes name); /* index of the first greater name */
const struct collateral_item *collateral_set_find(const struct collateral_set *s, struct bytes name); /* or NULL */
/* Sets with equal labels have equal digests. The digest only detects changes and is not collision resistant. */
void collateral_set_digest(const struct collateral_set *s, uint8_t ret[HASH_LEN]);
struct collateral collateral_set_source(const struct collateral_set *s); /* for verifiers; borrows s */

#endif
