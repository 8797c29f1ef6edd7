/* signature_cache: signatures that have verified before, by the hash of all bytes that went into them.
 *
 * Only arithmetic is kept: dates, revocations and trust in a root are judged each time. Any thread.
 * Bounded: a newer entry takes the place of an older one. */
#ifndef ENFILADE_COMMON_EVIDENCE_KIT_SIGNATURE_CACHE_H
#define ENFILADE_COMMON_EVIDENCE_KIT_SIGNATURE_CACHE_H

#include "common/crypto/hash.h"
#include <openssl/x509.h>

/* chain may be NULL; the memo takes references of its own. */
void signature_cache_put(const uint8_t id[HASH_LEN], STACK_OF(X509) * chain);
/* *ret_chain, unless ret_chain is NULL, is the caller's. */
bool signature_cache_get(const uint8_t id[HASH_LEN], STACK_OF(X509) * *ret_chain);

#endif
