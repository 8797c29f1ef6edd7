/* machine_name: names a machine after the certificate of its attestation key, like "web-7.525544ad73df".
 *
 * The status revokes such a name like a workload's, although no inventory lists it. */
#ifndef ENFILADE_EVIDENCE_MACHINE_NAME_H
#define ENFILADE_EVIDENCE_MACHINE_NAME_H

#include "common/crypto/hash.h"
#include "common/reader/reader.h"

#define MACHINE_NAME_CLAIM "machine_name" /* absent without a certificate, and under a cloud's root */

/* The fingerprints of the clouds' roots that are built in, in hex. The list ends with NULL. */
extern const char *const machine_name_cloud_roots[];
bool machine_name_is_cloud_root(struct bytes fingerprint);

/* The result is a valid name, whatever the certificate's common name is. */
void machine_name_make(struct bytes common_name, const uint8_t key_hash[HASH_LEN], name_text ret);
bool machine_name_is_valid(const char *name);
bool machine_name_has_same_key(const char *a, const char *b); /* both are valid, and have the same digits */

#endif
