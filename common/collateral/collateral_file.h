/* collateral_file: reads a collateral file in batches.
 *
 * The file is one Pieces message, which may be longer than the codec accepts at once. */
#ifndef ENFILADE_COMMON_COLLATERAL_COLLATERAL_FILE_H
#define ENFILADE_COMMON_COLLATERAL_COLLATERAL_FILE_H

#include "common/collateral/collateral_set.h"

/* Returns the next batch as a Pieces message whose items fit into one Collateral message. Free it with message_free.
 * Call it until the cursor is empty. Returns ERR_FORMAT, ERR_TOO_LONG or ERR_NOMEM. */
MUST_CHECK int collateral_file_next_batch(struct cursor *file, struct message **ret, struct err *err);

#endif
