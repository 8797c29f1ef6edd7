/* collateral_file: a file of collateral: a message Pieces that may be longer than the codec takes at once.
 */
#ifndef ENFILADE_COMMON_COLLATERAL_COLLATERAL_FILE_H
#define ENFILADE_COMMON_COLLATERAL_COLLATERAL_FILE_H

#include "common/collateral/collateral_set.h"

/* The next batch, a PIECES whose items fit one Collateral; message_free it. Call it while something
 * is left of the file. ERR_FORMAT, ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int collateral_file_next_batch(struct cursor *file, struct message **ret, struct err *err);

#endif
