/* jwe: decrypts a compact JWE for a P-256 key whose ECDH step runs in an HSM. JOSE libraries need the private key
 * itself.
 *
 * alg ECDH-ES or ECDH-ES+A256KW; enc A128GCM or A256GCM. Source: RFC 7516 §5.2; RFC 7518 §4.6, §5.3. */
#ifndef ENFILADE_ORCHESTRATOR_JWE_H
#define ENFILADE_ORCHESTRATOR_JWE_H

#include "common/crypto/ec.h"

struct jwe {
    uint8_t sender[EC_POINT_LEN]; /* epk */
    struct bytes header;          /* the encoded header; points into the input, which must outlive this */
    size_t key_len;               /* of the content encryption key */
    struct buf info;              /* OtherInfo of the KDF */
    struct buf wrapped, iv, ciphertext, tag;
};

/* Parses a JWE. A byte-order mark and surrounding white space are ignored. The plaintext may have up to SECRET_MAX
 * bytes. ERR_USAGE says what is wrong with the input, and jwe_done is not needed then. */
MUST_CHECK int jwe_read(struct bytes text, struct jwe *ret, struct err *err);
void jwe_done(struct jwe *j);
/* `z` is the x coordinate of ECDH(key, sender). The plaintext is the first ciphertext.len bytes of *ret. Errors:
 * ERR_PAYLOAD, ERR_NOMEM. */
MUST_CHECK int jwe_open(const struct jwe *j, const struct secret *z, struct secret **ret, struct err *err);

#endif
