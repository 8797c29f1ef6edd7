/* signature_cache: remembers which vendor certificate chains, CRLs and TCB documents had valid signatures.
 *
 * The cache is safe because an id is the hash of all inputs of the check, including the signer's key or the trusted
 * roots, and only successes are stored. It holds nothing that can change over time: callers check dates, revocations
 * and whether the root is trusted on every use. The size is fixed, and a new entry replaces an older one. Any thread
 * may use it. */
#ifndef ENFILADE_COMMON_EVIDENCE_KIT_SIGNATURE_CACHE_H
#define ENFILADE_COMMON_EVIDENCE_KIT_SIGNATURE_CACHE_H

#include "common/crypto/hash.h"
#include <openssl/x509.h>

/* `chain` may be NULL. The cache takes its own references. */
void signature_cache_put(const uint8_t id[HASH_LEN], STACK_OF(X509) * chain);
/* Returns whether the id is cached. The caller frees *ret_chain. ret_chain may be NULL. */
bool signature_cache_get(const uint8_t id[HASH_LEN], STACK_OF(X509) * *ret_chain);

#endif
