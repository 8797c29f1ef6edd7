/* jwe: a compact JWE to a P-256 key whose ECDH is done elsewhere, which JOSE libraries have no place for.
 *
 * alg ECDH-ES or ECDH-ES+A256KW; enc A128GCM or A256GCM. Source: RFC 7516 §5.2; RFC 7518 §4.6, §5.3. */
#ifndef ENFILADE_ORCHESTRATOR_JWE_H
#define ENFILADE_ORCHESTRATOR_JWE_H

#include "common/crypto/ec.h"

struct jwe {
    uint8_t sender[EC_POINT_LEN]; /* epk */
    struct bytes header;          /* as it stands in the text, which must outlive this */
    size_t key_len;               /* of the content's key */
    struct buf info;              /* OtherInfo of the KDF */
    struct buf wrapped, iv, ciphertext, tag;
};

/* A byte-order mark and white space around the text are passed over. The plaintext has at most SECRET_MAX bytes.
 * ERR_USAGE says what is wrong with it; nothing is left to jwe_done then. */
MUST_CHECK int jwe_read(struct bytes text, struct jwe *ret, struct err *err);
void jwe_done(struct jwe *j);
/* z: the x of ECDH(key, sender). The plaintext is the first ciphertext.len bytes of *ret. ERR_PAYLOAD, ERR_NOMEM. */
MUST_CHECK int jwe_open(const struct jwe *j, const struct secret *z, struct secret **ret, struct err *err);

#endif
