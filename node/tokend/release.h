/* release: the one composite operation: from a sealed share to the bytes of an Answer. In profile 1:
 *
 *   Z    = ECDH(seal, R)     K   = CBC(Z, ctx_share)     share  = unwrap(K, sealed)
 *   L_ab = ECDH(peer, P_b)   tag = CBC(L_ab, ctx_tag)    lock   = AES-CBC(tag, TH("lock", a, node))   members before
 *   Z    = ECDH(kem, E)      KEK = CBC(Z, ctx_session)   answer = wrap(KEK, share), wrap(KEK, tag)…   members after
 *
 * Keys have exactly one use each, and none can leave but the share and the tags, wrapped under KEK. Locks are secret:
 * they live in wiped memory and enter ctx_session only. Deterministic: the same release gives the same bytes, but for
 * the signature that a chain with an input may ask of an owner's key (common/walk/key_result.h). Source:
 * proto/PROTOCOL.md; PKCS#11 2.40 §2.3, §2.8. */
#ifndef ENFILADE_NODE_TOKEND_RELEASE_H
#define ENFILADE_NODE_TOKEND_RELEASE_H

#include "node/tokend/parts.h"
#include "node/tokend/release_ops.h"

const struct release_ops *release_ops_for(const struct vault *v); /* those of its profile */

/* r: from request_check. ret_answer gets the bytes of an Answer. ERR_TOKEN says which step the token refused: SoftHSM
 * answers a sealed share that does not open with CKR_GENERAL_ERROR, so the code says nothing about the token's health.
 * ERR_KEYS: it has no key for the input.
 */
MUST_CHECK int release_make(struct vault *v, const struct release *r, const struct parts *offered,
                            struct buf *ret_answer, struct err *err);
/* Reduces r to the shares of a part. The answer of release_make is then only those shares, wrapped and concatenated. */
void release_keep_part(struct release *r, const struct part *part);

#endif
