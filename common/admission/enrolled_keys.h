/* enrolled_keys: decides whether the inventory alone admits a workload's key, without a device CA. */
#ifndef ENFILADE_ADMISSION_ENROLLED_KEYS_H
#define ENFILADE_ADMISSION_ENROLLED_KEYS_H

#include "common/documents/shelf.h"

/* Returns true if the root has that rule. */
bool enrolled_keys_are_admitted(const struct shelf *s);

/* Returns true if the policy has a factor that only a CA's certificate meets: `device_ca`, or SPIFFE ids. */
bool enrolled_keys_policy_reads_certificate(const struct document *policy);

#endif
