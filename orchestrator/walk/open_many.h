/* open_many: opens any number of secrets in as few walks as possible.
 *
 * Up to CHAIN_ENVELOPES_MAX secrets with the same owner, policy, operation, needs and members share one walk. Any other
 * secret is opened as by open_unseal, and so is one that has caused a refusal. So each secret has the result that it
 * would have had alone. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_OPEN_MANY_H
#define ENFILADE_ORCHESTRATOR_WALK_OPEN_MANY_H

#include "orchestrator/walk/open.h"

#define OPEN_MANY_DEADLINES 5
#define OPEN_MANY_SPLIT 1

enum open_many_lookup {
    OPEN_MANY_LOOK_UP_EACH,  /* a secret's documents are fetched just before its walk */
    OPEN_MANY_LOOK_UP_FIRST, /* no walk starts unless the documents of all secrets were found */
    OPEN_MANY_LOOK_UP_ONLY,  /* no walk starts at all */
};

/* Reports the result for orders[index], right after its walk and in no fixed order. With err->code 0, its sink has
 * received the whole secret. `envelope` is borrowed, and NULL if none was found. A nonzero result stops the call. */
typedef int (*open_done)(void *arg, size_t index, const struct err *err, const struct document *envelope);

/* Each order is as for open_unseal, with its own `begin`, `sink` and `arg`. A name may occur twice. A shared walk takes
 * deadline_ms, reason, approval_wait_ms, explanation and observer from its first order. The deadline starts again after
 * each call of `done`. Tokens need time for each share, so the next call may come after up to OPEN_MANY_DEADLINES times
 * the deadline. The strings of a walk's visits are valid until the next walk begins. Walks run one after the other; for
 * parallel ones, give each sibling (open_sibling) a part of the orders. This calls depot_catch_up itself.
 *
 * If ret_groups is not NULL and the orders need more than one walk, nothing is walked and `done` is not called. The
 * result is then OPEN_MANY_SPLIT, and ret_groups has a number from 0 to count for each order. Orders with equal numbers
 * would share a walk, except that 0 is for all whose documents are missing.
 *
 * A lookup before the walks calls `done` only for failures. It continues after a secret that does not exist, so that
 * all of these are reported. If nothing is walked for that reason, or because of OPEN_MANY_LOOK_UP_ONLY, the result is
 * ERR_NOT_FOUND.
 *
 * Returns 0 once `done` has been called for every order, and otherwise its nonzero result, or ERR_NOMEM. */
MUST_CHECK int open_many(struct enf *e, const struct open_order *orders, size_t count, enum open_many_lookup lookup,
                         open_done done, void *arg, size_t *ret_groups);

#endif
