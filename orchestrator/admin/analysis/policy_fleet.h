/* policy_fleet: recognises the factors with which a provisioning key admits machines.
 *
 * Such a factor is `tpm2` with POLICY_FLEET_MARK among its `ak_roots`. A policy has only a root's hash, so without that
 * mark the root may be a cloud's, which certifies anybody's machine. No certificate has this hash, so the mark admits
 * nobody. It also keeps the list from becoming empty, and the factor from then accepting enrolled TPMs. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_FLEET_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_FLEET_H

#include "common/documents/document.h"

#define POLICY_FLEET_MARK "f1ee700000000000000000000000000000000000000000000000000000000000"

bool policy_fleet_is_factor(const struct factor *f); /* false if it also lists a cloud's root */
/* Visits the hex fingerprints of its keys' certificates, unless `visit` is NULL. Returns their number, which is 0 for
 * any other factor. */
size_t policy_fleet_each_key(const struct factor *f, void (*visit)(void *arg, const char *fingerprint), void *arg);
bool policy_fleet_has_key(const struct factor *f, const char *fingerprint);

bool policy_fleet_is_in(const struct policy *p);
/* Does it have a fleet, and also a factor that only an enrolled workload can meet? */
bool policy_fleet_is_mixed(const struct document *policy);

#endif
