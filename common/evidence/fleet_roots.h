/* fleet_roots: recognises the reference values with which a provisioning key admits machines.
 *
 * They are of the format `tpm2`, with FLEET_MARK among their `ak_roots`. A policy has only a root's hash, so without
 * that mark the root may be a cloud's, which certifies anybody's machine. No certificate has this hash, so the mark
 * admits nobody. It also keeps the list from becoming empty, and the factor from then accepting enrolled TPMs. */
#ifndef ENFILADE_EVIDENCE_FLEET_ROOTS_H
#define ENFILADE_EVIDENCE_FLEET_ROOTS_H

#include "common/evidence/reference.h"

#define FLEET_MARK "f1ee700000000000000000000000000000000000000000000000000000000000"

bool fleet_roots_are_marked(const struct reference *want); /* false if they also have a cloud's root */
bool fleet_roots_include(const struct reference *want, const char *fingerprint); /* with or without the mark */

#endif
