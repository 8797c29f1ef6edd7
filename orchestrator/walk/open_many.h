/* open_many: opens any number of secrets in as few walks as possible.
 *
 * Up to CHAIN_ENVELOPES_MAX secrets with the same owner, policy, operation, needs and members share one walk. Any other
 * secret is opened as by open_unseal, and so is one that has caused a refusal. So each secret has the result that it
 * would have had alone. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_OPEN_MANY_H
#define ENFILADE_ORCHESTRATOR_WALK_OPEN_MANY_H

#include "orchestrator/walk/open.h"

/* Reports the result for orders[index], right after its walk and in no fixed order. With err->code 0, its sink has
 * received the whole secret. `envelope` is borrowed, and NULL if none was found. A nonzero result stops the call. */
typedef int (*open_done)(void *arg, size_t index, const struct err *err, const struct document *envelope);

/* Each order is as for open_unseal, with its own `begin`, `sink` and `arg`. A name may occur twice. A shared walk takes
 * deadline_ms, reason, approval_wait_ms, explanation and observer from its first order. The deadline starts again after
 * each call of `done`. Walks run one after the other; for parallel ones, give each sibling (open_sibling) a part of the
 * orders. This calls depot_catch_up itself.
 *
 * Returns 0 once `done` has been called for every order, and otherwise its nonzero result, or ERR_NOMEM. */
MUST_CHECK int open_many(struct enf *e, const struct open_order *orders, size_t count, open_done done, void *arg);

#endif
