/* collateral_store: reads and writes collateral in the store's table of documents.
 *
 *   table STORE_DOCUMENTS   "collateral/" name   checksum ‖ u64be serial, issued, expires ‖ Pieces
 *
 * The checksum is TH("collateral-record", key, the rest of the value). A record that has only a label has no Pieces. */
#ifndef ENFILADE_NODE_COLLATERAL_COLLATERAL_STORE_H
#define ENFILADE_NODE_COLLATERAL_COLLATERAL_STORE_H

#include "common/collateral/collateral_set.h"
#include "node/store/store.h"

/* Call this before the loop runs. Damaged records are skipped and counted. ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int collateral_store_load(struct store *store, struct collateral_set **ret, size_t *ret_damaged,
                                     struct err *err);
/* Writes the items that are in `next` but not in `before`, in one transaction. Call it on the store's thread.
 * ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int collateral_store_write(struct store *store, const struct collateral_set *before,
                                      const struct collateral_set *next, struct err *err);
/* Returns the packed Pieces in a row of the table, or an empty view if the row is damaged or holds something else. */
struct bytes collateral_store_pieces(struct bytes key, struct bytes value);

#endif
