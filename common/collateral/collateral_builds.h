/* collateral_builds: decides which build statements a collateral set holds, and finds them for evidence factors.
 *
 * Anybody can sign a statement. A set therefore takes only the series that a current policy names, and keeps only
 * their BUILD_SERIES_MAX highest versions, so that no signer can use up the space of others. */
#ifndef ENFILADE_COMMON_COLLATERAL_COLLATERAL_BUILDS_H
#define ENFILADE_COMMON_COLLATERAL_COLLATERAL_BUILDS_H

#include "common/collateral/collateral_set.h"
#include "common/documents/shelf.h"
#include "common/factors/evidence_builds.h"

/* Returns a signer of builds in a policy that the status names, or NULL if there is none with this key or the status
 * revokes it. With a name, only the signers of that build count. */
const struct note_key *collateral_builds_signer(const struct shelf *s, const char *name,
                                                const uint8_t key[ED25519_PUBLIC_LEN]);
/* Calls `visit` for each evidence factor with `builds` or `pcr11_keys` in the policies that the status names. */
void collateral_builds_each(const struct shelf *s, void (*visit)(void *arg, const struct reference *want), void *arg);

/* Returns 0 if the set may take an item with this name, which is always so for vendors' items. Otherwise it returns
 * ERR_POLICY, or ERR_STALE if the series is full of higher versions. */
MUST_CHECK int collateral_builds_check(const struct shelf *s, const struct collateral_set *set, const char *item_name,
                                       struct err *err);
/* Like collateral_set_put, with the check above. It returns ERR_EQUIVOCATION if the set has the
 * version with other values, and drops the lowest version of a series that has grown too long. */
MUST_CHECK int collateral_builds_put(const struct shelf *s, struct collateral_set *set, struct collateral_item *item,
                                     uint64_t now_ms, bool *ret_is_new, struct err *err);

/* The result borrows all arguments. */
struct build_facts collateral_builds_facts(const struct collateral_set *set, const struct document *status,
                                           struct bytes pcr_signatures);

#endif
