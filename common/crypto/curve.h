/* curve: creates public keys on the NIST curves from their points. */
#ifndef ENFILADE_CRYPTO_CURVE_H
#define ENFILADE_CRYPTO_CURVE_H

#include "common/base/bytes.h"

/* The OID of "EC". Given the name, OpenSSL would use any engine that the host program has loaded, and engines cannot
 * create keys from parameters. */
#define CURVE_ALGORITHM "1.2.840.10045.2.1"

/* Takes 0x04 ‖ X ‖ Y, whose length selects P-256, P-384 or P-521. Returns an EVP_PKEY *, or NULL if the point is not on
 * the curve or memory runs out. Any thread may call it. */
void *curve_key(struct bytes point);

#endif
