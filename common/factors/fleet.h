/* fleet: recognises the factors with which a provisioning key admits machines.
 *
 * Such a factor is `tpm2` with FLEET_MARK among its `ak_roots`. A policy has only a root's hash, so without that
 * mark the root may be a cloud's, which certifies anybody's machine. No certificate has this hash, so the mark admits
 * nobody. It also keeps the list from becoming empty, and the factor from then accepting enrolled TPMs. */
#ifndef ENFILADE_FACTORS_FLEET_H
#define ENFILADE_FACTORS_FLEET_H

#include "common/factors/factor.h"

#define FLEET_MARK "f1ee700000000000000000000000000000000000000000000000000000000000"

bool fleet_is_factor(const struct factor *f); /* false if it also lists a cloud's root */
bool fleet_is_reference(const struct reference *want);
/* Returns the hex fingerprint of the key with this index (from 0), or NULL after the last and for any other factor. */
const char *fleet_key(const struct factor *f, size_t index);
bool fleet_lists_root(const struct reference *want, const char *fingerprint); /* also without the mark */

#endif
