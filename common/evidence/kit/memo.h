/* memo: signatures that have verified before, by the hash of all bytes that went into them.
 *
 * Only arithmetic is kept: dates, revocations and trust in a root are judged each time. Any thread.
 * Bounded: a newer entry takes the place of an older one. */
#ifndef ENFILADE_EVIDENCE_MEMO_H
#define ENFILADE_EVIDENCE_MEMO_H

#include "common/crypto/hash.h"
#include <openssl/x509.h>

/* chain may be NULL; the memo takes references of its own. */
void memo_put(const uint8_t id[HASH_LEN], STACK_OF(X509) * chain);
/* *ret_chain, unless ret_chain is NULL, is the caller's. */
bool memo_get(const uint8_t id[HASH_LEN], STACK_OF(X509) * *ret_chain);

#endif
