/* collateral_set: a set of collateral with the newest item of each name.
 *
 * References are counted on one thread. Any thread may read a stock that is referenced for it.
 * NULL is the empty stock. */
#ifndef ENFILADE_COMMON_COLLATERAL_COLLATERAL_SET_H
#define ENFILADE_COMMON_COLLATERAL_COLLATERAL_SET_H

#include "common/crypto/hash.h"
#include "common/evidence/collateral.h"

#define COLLATERAL_SET_NAMES_MAX 65536u
#define COLLATERAL_SET_BYTES_MAX ((size_t)128 * 1024 * 1024) /* the sum of the items' sizes */
#define COLLATERAL_ITEM_MAX ((size_t)512 * 1024)
#define COLLATERAL_BATCH_MAX 64u                     /* items in a message, as in proto/shape.c */
#define COLLATERAL_BATCH_BYTES ((size_t)1024 * 1024) /* a batch ends with the item that reaches this */

struct collateral_item { /* immutable once it is in a stock */
    struct collateral_label label;
    struct msg_piece piece; /* views of the item's own memory */
    size_t size;            /* bytes of its format, names and parts; 0: only the label is left */
    size_t refs;
    struct msg_part parts[];
};
/* Copies both; any thread. ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int collateral_item_new(const struct collateral_label *label, const struct msg_piece *piece,
                                   struct collateral_item **ret, struct err *err);
void collateral_item_unref(struct collateral_item *item);

struct collateral_set;
MUST_CHECK int collateral_set_copy(const struct collateral_set *s, struct collateral_set **ret); /* ERR_NOMEM */
struct collateral_set *collateral_set_ref(struct collateral_set *s);
void collateral_set_unref(struct collateral_set *s);

/* Into a copy that nobody shares yet; takes a reference. *ret_is_new false: it has this one.
 * ERR_STALE (it has a newer one), ERR_FULL (even without what has expired at now_ms), ERR_NOMEM. */
MUST_CHECK int collateral_set_put(struct collateral_set *s, struct collateral_item *item, uint64_t now_ms,
                                  bool *ret_is_new, struct err *err);
bool collateral_set_lacks(const struct collateral_set *s, const struct collateral_label *label); /* would it be new? */

size_t collateral_set_count(const struct collateral_set *s);
const struct collateral_item *collateral_set_at(const struct collateral_set *s,
                                                size_t index);                  /* in the order of names */
size_t collateral_set_after(const struct collateral_set *s, struct bytes name); /* index of the first greater name */
const struct collateral_item *collateral_set_find(const struct collateral_set *s, struct bytes name); /* or NULL */
/* Equal for equal labels. It tells of changes, and proves nothing. */
void collateral_set_digest(const struct collateral_set *s, uint8_t ret[HASH_LEN]);
struct collateral collateral_set_source(const struct collateral_set *s); /* for verifiers; borrows s */

#endif
