/* fleet: recognises the factors with which a provisioning key admits machines. */
#ifndef ENFILADE_FACTORS_FLEET_H
#define ENFILADE_FACTORS_FLEET_H

#include "common/evidence/fleet_roots.h"
#include "common/factors/factor.h"

bool fleet_is_factor(const struct factor *f); /* false if it also lists a cloud's root */
/* Returns the hex fingerprint of the key with this index (from 0), or NULL after the last and for any other factor. */
const char *fleet_key(const struct factor *f, size_t index);

#endif
