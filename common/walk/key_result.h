/* key_result: encrypts the result of a token key's operation on its way from the token to the workload.
 *
 *   decrypt   AES-KW(KEK, x of ECDH(key, point)), computed in the token like a wrapped tag
 *   sign      AES-KW(cover, signature)
 *             cover = AES-256-CBC(derive(kem, E, ctx_signature), IV 0, TH("lock", node, node))
 *
 * A token returns a signature to its host, and many tokens refuse to import a plain value in order to wrap it. The
 * token therefore computes the key `cover` in the same way as a lock, and tokend wraps the signature. To compute either
 * key, the workload needs E and the tags from the previous stage. */
#ifndef ENFILADE_COMMON_WALK_KEY_RESULT_H
#define ENFILADE_COMMON_WALK_KEY_RESULT_H

#include "common/crypto/key_type.h"
#include "common/crypto/keywrap.h"
#include "common/walk/derive.h"

#define KEY_RESULT_Z_LEN 32
#define KEY_RESULT_WRAPPED_MAX (KEY_TYPE_SIGNATURE_MAX + KEYWRAP_OVERHEAD)

size_t key_result_wrapped_len(enum key_use use, enum key_type type);
MUST_CHECK int key_result_wrap_signature(const uint8_t cover[32], struct bytes sig,
                                         uint8_t ret[KEY_RESULT_WRAPPED_MAX]);

struct key_result_session { /* the workload's side of the last visit */
    const struct ec_key *e;
    const uint8_t *kem; /* [EC_POINT_LEN] */
    const struct session_fields *fields;
    const struct secret *kek;
};
/* Returns the signature, which the caller must still verify, or x. Fails with ERR_FORMAT for a wrong length, or
 * ERR_SIGNATURE if unwrapping fails. */
MUST_CHECK int key_result_open(const struct key_result_session *s, enum key_use use, enum key_type type,
                               struct bytes wrapped, struct secret **ret);

#endif
