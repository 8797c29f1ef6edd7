/* needs: what the policies in force want of a stock. Time is passed in. */
#ifndef ENFILADE_COLLATERAL_NEEDS_H
#define ENFILADE_COLLATERAL_NEEDS_H

#include "common/collateral/stock.h"
#include "common/documents/expiry.h"

#define NEEDS_NAMED_MAX 8u /* items for each step of expiry */

/* Does any of them ask for evidence that a vendor vouches for? */
bool needs_any(const struct shelf *s);

/* Tells of these types; items are borrowed for the call.
 *
 *   collateral-missing   a format that needs collateral, and has no item that is in date
 *   collateral           an item in use that ends soon, or has ended within 14 days
 *   collateral-more      those beyond NEEDS_NAMED_MAX: `version` counts them, with the first end */
typedef void (*needs_ending)(void *arg, const struct expiry_item *i, enum expiry_step step);
void needs_each(const struct shelf *s, const struct stock *stock, uint64_t now_ms, needs_ending ending, void *arg);

#endif
