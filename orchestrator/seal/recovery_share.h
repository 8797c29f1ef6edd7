/* recovery_share: seals Shamir shares of an envelope's data key to recovery keys, and opens and combines them.
 *
 *   ctx        = TH("recovery-share", network, owner, policy name, id, generation, operation, secret name, need, slot,
 *                   holder's name, holder's key, R)
 *   sealed     = AES-KW(HKDF-SHA256(ECDH(r, holder's key), info = hybrid(ctx)), share)
 *   commitment = TH("recovery-commitment", ctx, share)
 *
 * The context has everything that a holder is shown about an envelope, so a share opens only under its true
 * description. `index` is the share's position in the envelope, from 0. */
#ifndef ENFILADE_ORCHESTRATOR_SEAL_RECOVERY_SHARE_H
#define ENFILADE_ORCHESTRATOR_SEAL_RECOVERY_SHARE_H

#include "common/crypto/recovery_private.h"
#include "common/documents/recovery.h"

/* These derive the wrapping key for one message, at its sender and at its recipient. `mlkem` and `ciphertext` may be
 * empty. Errors: ERR_FORMAT for a bad point, those of hybrid.h and those of own->ecdh. */
MUST_CHECK int recovery_share_sender_key(const struct ec_key *r, const uint8_t to[EC_POINT_LEN], struct bytes mlkem,
                                         const uint8_t ctx[HASH_LEN], struct hybrid_ciphertext *ret_ciphertext,
                                         struct secret **ret_key, struct err *err);
MUST_CHECK int recovery_share_recipient_key(const struct recovery_private *own, const uint8_t from[EC_POINT_LEN],
                                            struct bytes ciphertext, const uint8_t ctx[HASH_LEN],
                                            struct secret **ret_key, struct err *err);

/* Fills d->envelope.recovery, in d->memory, if the policy names recovery keys and the envelope is not a token key's.
 * The fields of the context and is_hybrid must be set. ERR_POLICY: the envelope's owner has not signed the policy. */
MUST_CHECK int recovery_share_seal_all(const struct document *policy, const struct secret *dek, struct document *d,
                                       struct err *err);

/* Unwraps a share, and checks it against the owner's commitment. ERR_COMMITMENT if either fails. */
MUST_CHECK int recovery_share_unwrap(const struct document *d, size_t index, const struct secret *key,
                                     const uint8_t wrapped[RECOVERY_SEALED_LEN], struct secret **ret_share);
/* The same for the share in the envelope. Also the errors of recovery_share_recipient_key. */
MUST_CHECK int recovery_share_open(const struct document *d, size_t index, const struct recovery_private *own,
                                   struct secret **ret_share, struct err *err);

/* Combines the shares, and returns the payload key. shares[index] is NULL for an absent share. Errors: ERR_QUORUM if
 * too few are there, ERR_SHARES if they do not give the data key that the envelope commits to. */
MUST_CHECK int recovery_share_combine(const struct envelope *e, struct secret *const shares[RECOVERY_KEYS_MAX],
                                      struct secret **ret_payload_key, struct err *err);

#endif
