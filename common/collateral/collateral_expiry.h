/* collateral_expiry: reports the collateral that the current policies need and that is missing or about to expire. */
#ifndef ENFILADE_COMMON_COLLATERAL_COLLATERAL_EXPIRY_H
#define ENFILADE_COMMON_COLLATERAL_COLLATERAL_EXPIRY_H

#include "common/collateral/collateral_set.h"
#include "common/documents/expiry.h"

#define COLLATERAL_EXPIRY_NAMED_MAX 8u /* items that are reported by name for each expiry step */

/* Returns whether any current policy asks for evidence that uses a vendor's collateral or certificates. */
bool collateral_is_needed(const struct shelf *s);

/* Calls `report` with items of the following types. Each item is valid only during the call.
 *
 *   collateral-missing   a format needs collateral and has no unexpired item
 *   collateral           an item in use expires soon, or expired within the last 14 days
 *   collateral-more      the items beyond COLLATERAL_EXPIRY_NAMED_MAX: `version` is their number, and `expires_ms`
 *                        is the earliest expiry */
typedef void (*collateral_expiry_fn)(void *arg, const struct expiry_item *i, enum expiry_step step);
void collateral_expiry_each(const struct shelf *s, const struct collateral_set *set, uint64_t now_ms,
                            collateral_expiry_fn report, void *arg);

#endif
