/* collateral_expiry: what the policies in force want of a stock. Time is passed in. */
#ifndef ENFILADE_COMMON_COLLATERAL_COLLATERAL_EXPIRY_H
#define ENFILADE_COMMON_COLLATERAL_COLLATERAL_EXPIRY_H

#include "common/collateral/collateral_set.h"
#include "common/documents/expiry.h"

#define COLLATERAL_EXPIRY_NAMED_MAX 8u /* items for each step of expiry */

/* Does any of them ask for evidence that a vendor vouches for? */
bool collateral_is_needed(const struct shelf *s);

/* Tells of these types; items are borrowed for the call.
 *
 *   collateral-missing   a format that needs collateral, and has no item that is in date
 *   collateral           an item in use that ends soon, or has ended within 14 days
 *   collateral-more      those beyond COLLATERAL_EXPIRY_NAMED_MAX: `version` counts them, with the first end */
typedef void (*collateral_expiry_fn)(void *arg, const struct expiry_item *i, enum expiry_step step);
void collateral_expiry_each(const struct shelf *s, const struct collateral_set *stock, uint64_t now_ms,
                            collateral_expiry_fn ending, void *arg);

#endif
