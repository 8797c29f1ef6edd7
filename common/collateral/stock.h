/* stock: a set of collateral with the newest item of each name.
 *
 * References are counted on one thread. Any thread may read a stock that is referenced for it.
 * NULL is the empty stock. */
#ifndef ENFILADE_COLLATERAL_STOCK_H
#define ENFILADE_COLLATERAL_STOCK_H

#include "common/crypto/hash.h"
#include "common/evidence/collateral.h"

#define STOCK_NAMES_MAX 65536u
#define STOCK_BYTES_MAX ((size_t)128 * 1024 * 1024) /* the sum of the items' sizes */
#define STOCK_ITEM_MAX ((size_t)512 * 1024)
#define STOCK_BATCH_MAX 64u                     /* items in a message, as in proto/shape.c */
#define STOCK_BATCH_BYTES ((size_t)1024 * 1024) /* a batch ends with the item that reaches this */

struct stock_item { /* immutable once it is in a stock */
    struct collateral_label label;
    struct msg_piece piece; /* views of the item's own memory */
    size_t size;            /* bytes of its format, names and parts; 0: only the label is left */
    size_t refs;
    struct msg_part parts[];
};
/* Copies both; any thread. ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int stock_item_new(const struct collateral_label *label, const struct msg_piece *piece,
                              struct stock_item **ret, struct err *err);
void stock_item_unref(struct stock_item *item);

struct stock;
MUST_CHECK int stock_copy(const struct stock *s, struct stock **ret); /* ERR_NOMEM */
struct stock *stock_ref(struct stock *s);
void stock_unref(struct stock *s);

/* Into a copy that nobody shares yet; takes a reference. *ret_is_new false: it has this one.
 * ERR_STALE (it has a newer one), ERR_FULL (even without what has expired at now_ms), ERR_NOMEM. */
MUST_CHECK int stock_put(struct stock *s, struct stock_item *item, uint64_t now_ms, bool *ret_is_new, struct err *err);
bool stock_lacks(const struct stock *s, const struct collateral_label *label); /* would it be new? */

size_t stock_count(const struct stock *s);
const struct stock_item *stock_at(const struct stock *s, size_t index);        /* in the order of names */
size_t stock_after(const struct stock *s, struct bytes name);                  /* index of the first greater name */
const struct stock_item *stock_find(const struct stock *s, struct bytes name); /* or NULL */
/* Equal for equal labels. It tells of changes, and proves nothing. */
void stock_digest(const struct stock *s, uint8_t ret[HASH_LEN]);
struct collateral stock_collateral(const struct stock *s); /* for verifiers; borrows s */

#endif
