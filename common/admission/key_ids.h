/* key_ids: finds an envelope's token key among the keys that an HSM holds. */
#ifndef ENFILADE_ADMISSION_KEY_IDS_H
#define ENFILADE_ADMISSION_KEY_IDS_H

#include "common/documents/document.h"

/* Computes the id under which an HSM stores the envelope's token key. The id does not depend on the public key. */
void key_ids_compute(const struct document *envelope, uint8_t ret[HASH_LEN]);
void key_ids_fingerprint(const struct document *envelope, uint8_t ret[HASH_LEN]); /* covers the public key too */
/* Should this node hold the envelope's token key? False if the envelope has none. */
bool key_ids_is_due(const struct document *envelope, const char *node);
/* `fingerprints` are concatenated, as in Health.signing_keys. */
bool key_ids_include(struct bytes fingerprints, const struct document *envelope);

#endif
