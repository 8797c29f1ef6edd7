/* owner_sign: signs with an owner's key, using the PKCS#11 mechanism of each scheme.
 *
 * tokend builds the padding parameters and the DigestInfo itself, so no request reaches raw RSA. */
#ifndef ENFILADE_NODE_TOKEND_OWNER_SIGN_H
#define ENFILADE_NODE_TOKEND_OWNER_SIGN_H

#include "common/crypto/sign_scheme.h"
#include "node/tokend/vault.h"

/* Writes key_type_signature_len bytes. ERR_KEYS: the key does not fit the scheme, or its signature is not valid;
 * ERR_FORMAT: the data does not fit the scheme; and the errors of pkcs11_ok. */
MUST_CHECK int owner_sign(struct vault *v, const struct owner_key *key, enum sign_scheme scheme, struct bytes data,
                          uint8_t ret[KEY_TYPE_SIGNATURE_MAX], struct err *err);

#endif
