/* status_order: decides which of two statuses is the newer one, also across a change of the status keys.
 *
 * Versions alone cannot decide that. A thief of a status key can use the highest one, so the numbering may start again
 * when a key is removed. The root that a status names cannot decide it either, because the thief can name a future one.
 * But a shelf knows which of its roots took the role from a status's signers, and an honest signer who names that root
 * has signed later. tests/models/lifts.pml is the model of these rules. */
#ifndef ENFILADE_COMMON_DOCUMENTS_STATUS_ORDER_H
#define ENFILADE_COMMON_DOCUMENTS_STATUS_ORDER_H

#include "common/documents/shelf.h"

/* Returns the version of the root that the status names, or 0. */
uint64_t status_order_named_root(const struct document *status);

/* Returns the version of the shelf's root from which on the status lacks the status role's signatures. It is 0 if the
 * current root accepts them. This verifies signatures. */
uint64_t status_order_lost_at(const struct shelf *s, const struct document *status);

/* Returns whether `status` was signed after `than`, provided that its own signers are honest, as the root role is.
 * `lost_at` is status_order_lost_at of `than`, whose signers may be dishonest. */
bool status_order_is_newer(const struct shelf *s, const struct document *status, const struct document *than,
                           uint64_t lost_at);

#endif
