/* bundle: a file of collateral: a message Pieces that may be longer than the codec takes at once.
 */
#ifndef ENFILADE_COLLATERAL_BUNDLE_H
#define ENFILADE_COLLATERAL_BUNDLE_H

#include "common/collateral/stock.h"

/* The next batch, a PIECES whose items fit one Collateral; message_free it. Call it while something
 * is left of the file. ERR_FORMAT, ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int bundle_next(struct cursor *file, struct message **ret, struct err *err);

#endif
