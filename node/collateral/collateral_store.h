/* collateral_store: collateral in the store, beside the documents.
 *
 *   table STORE_DOCUMENTS   "collateral/" name   checksum ‖ u64be serial, issued, expires ‖ Pieces
 *
 * The checksum is TH("collateral-record", key, the rest). A label alone has no Pieces. */
#ifndef ENFILADE_NODE_COLLATERAL_COLLATERAL_STORE_H
#define ENFILADE_NODE_COLLATERAL_COLLATERAL_STORE_H

#include "common/collateral/collateral_set.h"
#include "node/store/store.h"

/* Before the loop runs. Damaged records are left out and counted. ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int collateral_store_load(struct store *store, struct collateral_set **ret, size_t *ret_damaged,
                                     struct err *err);
/* Store thread: what `next` has and `before` has not, in one transaction. The same errors. */
MUST_CHECK int collateral_store_write(struct store *store, const struct collateral_set *before,
                                      const struct collateral_set *next, struct err *err);

#endif
